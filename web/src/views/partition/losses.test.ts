import { describe, expect, it } from 'vitest';
import type { GroupPosition, SegmentVerdict } from '../../lib/api';
import { lossesOf } from './losses';

const verdict = (base: number, next: number, goes: boolean): SegmentVerdict => ({
  base: String(base),
  next: String(next),
  size_bytes: 100,
  active: false,
  goes,
  rule: goes ? 'time' : 'none',
  hold: '',
  goes_at_ms: goes ? null : 5000,
  goes_after_bytes: null,
  says: '',
});
const at = (group: string, committed: number): GroupPosition => ({
  group,
  committed: String(committed),
  lag: '0',
  says: '',
});

describe('what groups lose to retention', () => {
  const verdicts = [verdict(0, 10, true), verdict(10, 20, true), verdict(20, 30, false)];
  it('is what lies between their position and the new log start, most first', () => {
    const found = lossesOf([at('end', 30), at('within', 25), at('last', 19), at('slow', 4)], verdicts);
    expect(found.map((one) => [one.group, one.lost])).toEqual([
      ['slow', 16n],
      ['last', 1n],
      ['end', 0n],
      ['within', 0n],
    ]);
    expect(found[0]?.says).toContain('It would lose 16 unread offsets.');
    expect(found[1]?.says).toContain('It would lose 1 unread offset.');
    expect(found[3]?.goesAtMs).toBe(5000);
    expect(found[2]?.goesAtMs).toBeNull();
  });
  it('is what remote retention deletes in a tiered partition, and no local segment', () => {
    const limits = { local_retention_ms: '1', local_retention_bytes: '-1', remote_bytes: 0, says: '' };
    const tiered = { ...limits, goes_segments: 1, goes_bytes: 100, new_log_start: '6' };
    const found = lossesOf([at('slow', 4), at('local', 15), at('within', 25)], verdicts, tiered);
    expect(found.map((one) => [one.lost, one.goesAtMs])).toEqual([
      [2n, null],
      [0n, null],
      [0n, null],
    ]);
  });
  it('is nothing where all stays', () => {
    expect(lossesOf([at('slow', 4)], [verdict(0, 10, false)])[0]?.lost).toBe(0n);
    expect(lossesOf([at('slow', 4)], [])[0]?.lost).toBe(0n);
  });
});
