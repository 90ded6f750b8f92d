import { expect, test } from 'vitest';
import type { DeliveryState, SharePartition } from '../lib/api';
import { layOutWindow } from './share';

function partition(start: bigint | null, ranges: [bigint, bigint, DeliveryState][]): SharePartition {
  return {
    topic: 'jobs',
    partition: 0,
    live: true,
    start_offset: start === null ? null : String(start),
    finished: 0,
    log_start: null,
    log_end: null,
    lag: null,
    omitted_ranges: 0,
    ranges: ranges.map(([first, last, state]) => ({
      first_offset: String(first),
      last_offset: String(last),
      state,
      delivery_count: 1,
      member: null,
      lock_expires_ms: null,
    })),
  };
}

test('ranges keep their places beyond 2^53, and a gap stays empty', () => {
  const start = 2n ** 60n + 1n;
  const drawn = layOutWindow(
    partition(start, [
      [start, start + 1n, 'acquired'],
      [start + 5n, start + 8n, 'archived'],
      [start + 9n, start + 9n, 'acquired'],
    ]),
  );
  expect(drawn?.end).toBe(start + 10n);
  expect(drawn?.pieces.map((piece) => [piece.left, piece.width])).toEqual([
    [0, 20],
    [50, 40],
    [90, 10],
  ]);
  expect(drawn?.totals).toMatchObject({ acquired: 3n, archived: 4n, available: 0n });
});

test('a partition without ranges has an empty window, and one without a start has none', () => {
  expect(layOutWindow(partition(7n, []))).toMatchObject({ start: 7n, end: 7n, pieces: [] });
  expect(layOutWindow(partition(null, []))).toBeNull();
});
