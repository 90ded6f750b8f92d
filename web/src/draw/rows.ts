// Wraps a demo log into rows, so that it fits a narrow screen without scrolling sideways.

import type { DrawnLog, DrawnSegment } from './demo';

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

/** Splits a segment between batches into parts of at most `pixels`. A batch is never split. */
function splitSegment(segment: DrawnSegment, pixels: number): SegmentPart[] {
  const starts = [segment.x];
  let start = segment.x;
  for (const { x, width } of [...segment.batches, ...(segment.torn === null ? [] : [segment.torn])]) {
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
      batches: segment.batches.filter((batch) => batch.x >= x && batch.x < end),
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
