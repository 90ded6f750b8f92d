// Loads all of a key or a value. A list of records has only their beginnings.
import { send } from '../../lib/http';

/** The addresses of the stored bytes and of the decoded JSON. */
export interface Addresses {
  stored: string;
  decoded: string;
}

/** Larger contents would freeze the page. */
const kMaxShownBytes = { text: 4 << 20, hex: 256 << 10 };

/** Returns the contents as text or in hexadecimal. Text that turns out not to be UTF-8 is an error. */
export async function loadWhole(address: string, as: 'text' | 'hex'): Promise<string> {
  const bytes = new Uint8Array(await (await send(address, {})).arrayBuffer());
  if (bytes.length > kMaxShownBytes[as]) throw new Error('It is too large for this page. Download it instead.');
  if (as === 'hex') return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new Error('The rest is not text. Show the stored bytes, or download it.');
  }
}
