// Divides a batch of a demo into the cells that are drawn for it. Together they cover every byte of the batch.

import type { DemoBatch, DemoRecord } from '../lib/api';
import { visible } from '../lib/contents';
import { count, exactBytes, offset, plural, time } from '../lib/format';

/** A range of a .log file. The records of a compressed batch have no positions there, so they share one cell. */
export type Cell = { position: number; bytes: number } & (
  { kind: 'header' } | { kind: 'record'; record: DemoRecord } | { kind: 'compressed' }
);

/** The width of one character of a cell's label, and the padding around the label, in pixels. */
export const kLabelLetter = 6.6;
export const kLabelPadding = 5;
/** A longer key or value does not widen its cell. It is cut off. */
const kMaxWholeLabel = 16;
const kMaxTipText = 80;

export function cellsOf(batch: DemoBatch): Cell[] {
  const cells: Cell[] = [{ kind: 'header', position: batch.position, bytes: batch.header_bytes }];
  for (const record of batch.records) {
    if (record.position === null || record.size_bytes === null) {
      const bytes = batch.size_bytes - batch.header_bytes;
      return [...cells, { kind: 'compressed', position: batch.position + batch.header_bytes, bytes }];
    }
    cells.push({ kind: 'record', position: record.position, bytes: record.size_bytes, record });
  }
  return cells;
}

/** The offset or offsets at the top of a cell. A header has none. */
export function cellOffsets(cell: Cell, batch: DemoBatch): string {
  if (cell.kind === 'header') return '';
  if (cell.kind === 'record') return offset(cell.record.offset);
  return batch.base === batch.last ? offset(batch.base) : `${offset(batch.base)}–${offset(batch.last)}`;
}

/** The two lines of text below the offset. */
export function cellLabels(cell: Cell, batch: DemoBatch): string[] {
  if (cell.kind === 'header') return ['batch', 'header'];
  if (cell.kind === 'compressed') return [batch.codec, ''];
  const { kind, key, value } = cell.record;
  if (kind !== 'data' && kind !== 'tombstone') return [kind, ''];
  return [key ?? '', value ?? 'null'].map((text) => visible(text.slice(0, kMaxTipText)));
}

export const cellSize = (cell: Cell): string => `${count(cell.bytes)} B`;

export const labelWidth = (text: string): number => Math.ceil(text.length * kLabelLetter + kLabelPadding);

/** The width, in pixels, at which a cell shows its offset, key, value, size and position. */
export function readableWidth(cell: Cell, batch: DemoBatch): number {
  const labels = cellLabels(cell, batch).filter((text) => text.length <= kMaxWholeLabel);
  // The offset is bold, and shares its line with the sign of a new batch.
  const texts = [`${cellOffsets(cell, batch)} + `, ...labels, cellSize(cell), count(cell.position)];
  return Math.max(...texts.map(labelWidth)) + 1;
}

function tipText(text: string | null): string {
  if (text === null) return 'null';
  return visible(text.length > kMaxTipText ? `${text.slice(0, kMaxTipText)}…` : text);
}

export function describeCell(cell: Cell, batch: DemoBatch): string {
  const place = `${exactBytes(cell.bytes)} at byte ${count(cell.position)}`;
  const lines: string[] = [];
  if (cell.kind === 'header') {
    lines.push(
      `Batch header: ${place}.`,
      `The batch has ${plural(batch.records.length, 'record')} in ${exactBytes(batch.size_bytes)}.`,
    );
    if (batch.records.length === 0) lines.push('Compaction keeps the header so that no offset is reused.');
  } else if (cell.kind === 'compressed') {
    lines.push(
      `${plural(batch.records.length, 'record')} compressed with ${batch.codec}: ${place}.`,
      'They are compressed together, so none has a position or size of its own in the file.',
    );
  } else {
    const { record } = cell;
    const kind = `${record.kind === 'data' ? 'record' : record.kind}${record.aborted ? ' in an aborted transaction' : ''}`;
    lines.push(
      `Offset ${offset(record.offset)}: ${kind}, ${time(record.timestamp_ms)}.`,
      `Key ${tipText(record.key)}, value ${tipText(record.value)}.`,
      `${place}, in the batch at byte ${count(batch.position)}.`,
    );
  }
  if (batch.corrupt) lines.push("The batch's checksum does not match its bytes.");
  return lines.join('\n');
}
