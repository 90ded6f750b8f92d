// Decides how a record's key, value or header is shown, so that nothing in it is invisible or reorders other text.
import type { Bytes } from './api';

const kControl = /(?![\t\r\n])\p{Cc}/u;
const kHidden = /(?![\t\r\n])[\p{Cc}\p{Bidi_Control}]/gu;

/** Replaces bidirectional controls, and control characters other than tab, CR and LF, with their codes: "⟨U+202E⟩". */
export const visible = (text: string): string =>
  text.replace(kHidden, (one) => `⟨U+${one.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}⟩`);

/** The text to show, or null for binary data. A small integer is valid UTF-8, so control characters also mean binary. */
export const textOf = (bytes: Pick<Bytes, 'text'>): string | null =>
  bytes.text === null || kControl.test(bytes.text) ? null : visible(bytes.text);

/** The text, or "0x0000002a" for binary data. */
export const textOrHex = (bytes: Pick<Bytes, 'text' | 'hex'>): string => textOf(bytes) ?? `0x${bytes.hex}`;

/** Whether the partition that a key hashes to is worth showing. Brokers place internal records by other rules. */
export const keysChoosePartition = (internal: boolean, partitions: number): boolean => !internal && partitions > 1;
