// Lays out the window of a share partition on its offset axis.
import type { DeliveryState, SharePartition, ShareRange } from '../lib/api';

export interface Piece {
  range: ShareRange;
  /** In percent of the axis. */
  left: number;
  width: number;
}

export interface ShareWindow {
  start: bigint;
  /** Exclusive. It equals `start` if the partition has no ranges. */
  end: bigint;
  pieces: Piece[];
  /** The number of offsets in each state. */
  totals: Record<DeliveryState, bigint>;
}

export const sizeOf = (range: ShareRange): bigint => BigInt(range.last_offset) - BigInt(range.first_offset) + 1n;

/** Returns null for a partition that the group has not fetched from yet. */
export function layOutWindow(partition: SharePartition): ShareWindow | null {
  if (partition.start_offset === null) return null;
  const start = BigInt(partition.start_offset);
  const last = partition.ranges.at(-1);
  const end = last === undefined ? start : BigInt(last.last_offset) + 1n;
  const span = end > start ? end - start : 1n;
  const percent = (offsets: bigint): number => Math.max(0, Math.min(100, Number((offsets * 100_000n) / span) / 1000));
  const totals = { available: 0n, acquired: 0n, acknowledged: 0n, archiving: 0n, archived: 0n };
  const pieces = partition.ranges.map((range) => {
    totals[range.state] += sizeOf(range);
    return { range, left: percent(BigInt(range.first_offset) - start), width: percent(sizeOf(range)) };
  });
  return { start, end, pieces, totals };
}
