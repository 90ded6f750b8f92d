import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Match, MatchPage } from './api';
import { ApiError } from './http';
import { kFollowIntervalMs, kMatchesPerRound, kMaxMatches, kReconnectMs, Scan, type Step } from './scan.svelte';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** An endless topic whose cursor is the next offset. Each step takes 10 ms and has `perStep` matches. */
function topic(perStep: number, asked: (string | undefined)[] = []): Step {
  return async ({ cursor, limit }) => {
    asked.push(cursor);
    await new Promise((done) => setTimeout(done, 10));
    const from = Number(cursor ?? 0);
    const rows = Array.from(
      { length: Math.min(perStep, limit) },
      (_, at) => ({ partition: 0, record: { offset: String(from + at), timestamp_ms: from + at } }) as Match,
    );
    const counts = { scanned_offsets: '0', total_offsets: '0', deleted_offsets: '0', waiting_offsets: '0' };
    const cursorAfter = String(from + Math.max(1, rows.length));
    const page: MatchPage = {
      ...counts,
      rows,
      cursor: cursorAfter,
      caught_up: true,
      scanned_bytes: 1,
      skipped_offsets: '2',
      warnings: [],
      incomplete: false,
      unread: [],
      unread_total: 0,
      retrying: [],
      undecoded_total: 0,
      undecoded: [],
    };
    return page;
  };
}

it('a search stops after a round of matches and continues without a gap', async () => {
  const scan = new Scan('search', topic(7));
  for (let round = 1; round <= 12; round += 1) {
    scan.run();
    await vi.advanceTimersByTimeAsync(1000);
    expect([scan.state, scan.found]).toEqual(['more', round * kMatchesPerRound]);
  }
  const first = scan.found - kMaxMatches.search;
  expect(scan.matches.map((match) => Number(match.record.offset))).toEqual(
    Array.from({ length: kMaxMatches.search }, (_, at) => first + at),
  );
});

it('a search for the newest records lists them first', async () => {
  const scan = new Scan('search', topic(7), 'newest');
  scan.run();
  await vi.advanceTimersByTimeAsync(1000);
  expect(scan.matches.map((match) => match.record.timestamp_ms).slice(0, 2)).toEqual([49, 48]);
});

it('a cancelled search sends nothing more, and repeats the step that it abandoned', async () => {
  const asked: (string | undefined)[] = [];
  const scan = new Scan('search', topic(0, asked));
  scan.run();
  await vi.advanceTimersByTimeAsync(25);
  scan.stop();
  await vi.advanceTimersByTimeAsync(1000);
  expect([scan.state, asked]).toEqual(['stopped', [undefined, '1', '2']]);
  scan.run();
  expect(asked.at(-1)).toBe('2');
  scan.stop();
});

it('a follow keeps only the newest records', async () => {
  const scan = new Scan('follow', topic(50));
  scan.run();
  await vi.advanceTimersByTimeAsync(20 * kFollowIntervalMs);
  scan.stop();
  expect(scan.matches).toHaveLength(kMaxMatches.follow);
  expect(scan.matches[0]?.record.offset).toBe(String(scan.found - 1));
  expect(scan.skipped).toBe(BigInt((2 * scan.found) / 50));
});

it('keeps the error of a failed step', async () => {
  const scan = new Scan('follow', () => Promise.reject(new ApiError(404, 'deleted')));
  scan.run();
  await vi.advanceTimersByTimeAsync(0);
  expect([scan.state, scan.error?.status]).toEqual(['failed', 404]);
});

it.each([
  { failures: [0, 503], interrupted: false },
  { failures: [0, 503, 409], interrupted: true },
])('a follow continues after $failures without repeating a record', async ({ failures, interrupted }) => {
  const working = topic(3);
  const pending: number[] = [];
  const scan = new Scan('follow', (position, signal) => {
    const status = pending.shift();
    return status === undefined ? working(position, signal) : Promise.reject(new ApiError(status, 'failed'));
  });
  scan.run();
  await vi.advanceTimersByTimeAsync(20);
  pending.push(...failures);
  await vi.advanceTimersByTimeAsync(kFollowIntervalMs);
  expect([scan.state, scan.reconnecting, scan.found]).toEqual(['running', true, 3]);
  await vi.advanceTimersByTimeAsync(2 * kReconnectMs + 2 * kFollowIntervalMs);
  scan.stop();
  expect([scan.reconnecting, scan.interrupted]).toEqual([false, interrupted]);
  expect(scan.found).toBeGreaterThan(3);
  expect(scan.matches.map((match) => Number(match.record.offset)).reverse()).toEqual([...Array(scan.found).keys()]);
});
