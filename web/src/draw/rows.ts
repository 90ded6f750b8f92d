// Wraps a demo log into rows, so that it fits a narrow screen without scrolling sideways.

import { count } from '../lib/format';
import type { DrawnBatch, DrawnCell, DrawnLog, DrawnSegment } from './demo';
import { labelWidth } from './demoCells';

/** A segment, or the part of it that is in one row. Coordinates are those of the unwrapped log. */
export interface SegmentPart extends DrawnSegment {
  /** The x coordinate of the segment's first byte. */
  origin: number;
  /** An earlier row has the start of the segment. */
  continued: boolean;
  /** A later row has the rest of the segment. */
  continues: boolean;
}

export interface LogRow {
  /** The x coordinate, in the unwrapped log, of the row's left edge. */
  from: number;
  segments: SegmentPart[];
}

// A log that was scaled to fill a row exactly must not wrap because of rounding.
const kTolerance = 0.5;

/** The cells of a batch that start in the range from `from` up to `end`, if there are any. */
function clipBatch(batch: DrawnBatch, from: number, end: number): DrawnBatch[] {
  const cells = batch.cells.filter((cell) => cell.x >= from && cell.x < end);
  const [first, last] = [cells[0], cells.at(-1)];
  if (first === undefined || last === undefined) return [];
  return [{ batch: batch.batch, x: first.x, width: last.x + last.width - first.x, cells }];
}

/** Splits a segment into parts of at most `pixels`. A batch is split, between cells, only if it is wider than that. */
function splitSegment(segment: DrawnSegment, pixels: number): SegmentPart[] {
  const starts = [segment.x];
  let start = segment.x;
  const pieces = segment.batches.flatMap<{ x: number; width: number }>((batch) =>
    batch.width > pixels ? batch.cells : [batch],
  );
  for (const { x, width } of [...pieces, ...(segment.torn === null ? [] : [segment.torn])]) {
    if (x > start && x + width - start > pixels + kTolerance) {
      start = x;
      starts.push(x);
    }
  }
  return starts.map((x, i) => {
    const end = starts[i + 1] ?? segment.x + segment.width;
    const continues = i + 1 < starts.length;
    return {
      ...segment,
      x,
      width: end - x,
      batches: segment.batches.flatMap((batch) => clipBatch(batch, x, end)),
      torn: continues ? null : segment.torn,
      origin: segment.x,
      continued: i > 0,
      continues,
    };
  });
}

/** Fills rows of `pixels` from left to right. A segment is split only if it is wider than a whole row. */
export function wrapLog(log: DrawnLog, pixels: number): LogRow[] {
  const rows: LogRow[] = [];
  for (const part of log.segments.flatMap((segment) => splitSegment(segment, pixels))) {
    const row = rows.at(-1);
    if (row !== undefined && part.x + part.width - row.from <= pixels + kTolerance) row.segments.push(part);
    else rows.push({ from: part.x, segments: [part] });
  }
  return rows;
}

export interface PositionLabel {
  /** The left edge of the cell. */
  x: number;
  text: string;
}

/** The byte positions of those cells of a row that are wanted. A label that would cover another or leave the row is left out. */
export function positionLabels(row: LogRow, pixels: number, isWanted: (cell: DrawnCell) => boolean): PositionLabel[] {
  const labels: PositionLabel[] = [];
  let end = -Infinity;
  for (const cell of row.segments.flatMap((part) => part.batches.flatMap((batch) => batch.cells)).filter(isWanted)) {
    const text = count(cell.position);
    if (cell.x < end || cell.x + labelWidth(text) > row.from + pixels + kTolerance) continue;
    labels.push({ x: cell.x, text });
    end = cell.x + labelWidth(text);
  }
  return labels;
}

/** The row that shows the coordinate `x` of the unwrapped log. */
export const rowAt = (rows: readonly LogRow[], x: number): LogRow | undefined =>
  rows.findLast((row) => row.from <= x + kTolerance);

/** Labels such as "log start = log end 7" for names that share a value, as few as fit in `maxLetters` each. */
export function joinNames(names: readonly string[], value: string, maxLetters: number): string[] {
  const labels: string[] = [];
  for (const name of names) {
    const joined = `${labels.at(-1)} = ${name}`;
    if (labels.length > 0 && joined.length + 1 + value.length <= maxLetters) labels[labels.length - 1] = joined;
    else labels.push(name);
  }
  return labels.map((label) => `${label} ${value}`);
}
