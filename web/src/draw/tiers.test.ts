import { describe, expect, it } from 'vitest';
import type { RemoteSpan, RemoteTierState, Tiers } from '../lib/api';
import { tierPoints, tierRows, tierSigns } from './tiers';

const span = (base: number, next: number, state: RemoteTierState, overlaps = false): RemoteSpan => ({
  base: String(base),
  next: String(next),
  segments: 1,
  size_bytes: 100,
  state,
  overlaps,
});
const tiers: Tiers = {
  store: 'file:///archive',
  problem: null,
  log_start: '5',
  local_start: '20',
  highest_remote: '19',
  log_end: '35',
  local_segments: 2,
  local_bytes: 150,
  remote_segments: 1000,
  remote_bytes: 100_000,
  lag_segments: 1,
  lag_bytes: 100,
  last_error: null,
  last_error_ms: null,
  local: [
    { base: '20', next: '30', segments: 1, size_bytes: 100, state: 'waiting', says: 'Its upload is running.' },
    { base: '30', next: '35', segments: 1, size_bytes: 50, state: 'active', says: '' },
  ],
  remote: [{ ...span(0, 20, 'copied'), segments: 1000 }, span(20, 30, 'uploading')],
  omitted_segments: 0,
  says: '',
};
const texts = (shown: Tiers): string[] =>
  tierRows(shown).map((row) => `${row.name}: ${row.spans.map((one) => one.text).join(', ')}`);
const names = (shown: Tiers): string[] => tierPoints(shown).map((one) => `${one.name} ${one.value}`);

describe('the drawing of a tiered partition', () => {
  it('has a row for each tier, and says why a segment is still local', () => {
    expect(texts(tiers)).toEqual(['local: not copied yet, active', 'remote: 1,000 segments, uploading']);
    expect(tierRows(tiers)[0]?.spans[0]?.from).toContain('Its upload is running.');
    expect(tierSigns(tiers).map((one) => one.label)).toEqual(['active', 'not copied yet', 'uploading', 'copied']);
  });
  it('puts overlapping segments into a row of their own', () => {
    const remote = [span(0, 20, 'copied'), span(5, 25, 'abandoned', true)];
    expect(texts({ ...tiers, remote }).slice(1)).toEqual(['remote: copied', 'remote overlaps: abandoned']);
  });
  it('names the positions that are known and in sight', () => {
    expect(names(tiers)).toEqual(['log start 5', 'local start 20', 'highest remote 19', 'log end 35']);
    expect(names({ ...tiers, highest_remote: null, omitted_segments: 9 })).toEqual(['local start 20', 'log end 35']);
  });
});
