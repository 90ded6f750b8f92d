import { describe, expect, it } from 'vitest';
import type { Replica } from '../lib/api';
import { layOutReplicas, roleOf } from './replicas';

function replica(start: string | null, end: string | null, more: Partial<Replica> = {}): Replica {
  const flags = { is_leader: false, in_sync: false, eligible: false, adding: false, removing: false, fenced: false };
  const unknown = { lag: null, last_fetch_ms: null, caught_up_ms: null, fetcher: null, problem: null };
  const rest = { broker: 1, source: 'log', truncation: null, inspector_url: null, integrity: null } as const;
  return { ...flags, ...unknown, ...rest, log_start: start, log_end: end, ...more };
}
const leader = (start: string, end: string): Replica => replica(start, end, { is_leader: true, in_sync: true });

describe('the replicas of a partition', () => {
  it('split at the high watermark, and show what a follower lacks', () => {
    const replicas = [leader('0', '100'), replica('0', '80'), replica('20', '50')];
    const layout = layOutReplicas({ replicas, high_watermark: '80' });
    expect(layout).toMatchObject({ first: 0n, end: 100n, highWatermark: 0.8 });
    expect(layout?.bars).toMatchObject([
      { committed: { from: 0, to: 0.8 }, uncommitted: { from: 0.8, to: 1 }, missing: null },
      { committed: { from: 0, to: 0.8 }, uncommitted: null, missing: { from: 0.8, to: 1 } },
      { committed: { from: 0.2, to: 0.5 }, uncommitted: null, missing: { from: 0.5, to: 1 } },
    ]);
  });

  it('keep a small lag visible in a long log, also beyond 2^53', () => {
    const replicas = [leader('0', '9007199254741093'), replica('0', '9007199254741092')];
    const layout = layOutReplicas({ replicas, high_watermark: '9007199254741092' });
    expect(layout?.first).toBe(9007199254740993n);
    expect(layout?.bars[1]).toMatchObject({ missing: { from: 0.99, to: 1 }, startsEarlier: true });
  });

  it('show a former leader that is ahead of the new one', () => {
    const layout = layOutReplicas({ replicas: [leader('0', '5'), replica('0', '10')], high_watermark: '5' });
    expect(layout?.bars[1]).toMatchObject({ uncommitted: { from: 0.5, to: 1 }, missing: null });
  });

  it('draw nothing for unknown offsets and empty logs', () => {
    expect(layOutReplicas({ replicas: [replica(null, null)], high_watermark: null })).toBeNull();
    const layout = layOutReplicas({ replicas: [leader('7', '7'), replica(null, null)], high_watermark: '7' });
    expect(layout?.highWatermark).toBe(0);
    expect(layout?.bars).toEqual([{ committed: null, uncommitted: null, missing: null, startsEarlier: false }, null]);
  });

  it('have one role each', () => {
    const flags = [{ is_leader: true, in_sync: true }, { in_sync: true }, { adding: true }, { eligible: true }, {}];
    const roles = flags.map((more) => roleOf(replica('0', '0', more)));
    expect(roles).toEqual(['leader', 'in sync', 'catching up', 'eligible', 'out of sync']);
  });
});
