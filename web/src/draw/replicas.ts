// The geometry of a partition's replicas, drawn as bars on one offset axis.
import type { Replica, Replication } from '../lib/api';

/** A stretch of the axis, in shares of its width from 0 to 1. */
export interface Stretch {
  from: number;
  to: number;
}

export interface ReplicaBar {
  /** The replica's records below the high watermark. */
  committed: Stretch | null;
  /** Its records at or above the high watermark. */
  uncommitted: Stretch | null;
  /** The leader's records that it has not fetched. */
  missing: Stretch | null;
  /** Whether its log starts before the axis does. */
  startsEarlier: boolean;
}

export interface ReplicaLayout {
  first: bigint;
  end: bigint;
  highWatermark: number | null;
  /** One for each replica; null if its log end is unknown. */
  bars: (ReplicaBar | null)[];
}

/** The axis is at most this many times as long as the range in which the replicas differ, so that a small lag stays visible. */
const kMaxAxisPerSpread = 8n;
/** The axis is never cut shorter than this, so that it does not jump with every record in flight. */
const kMinCutAxis = 100n;

const min = (a: bigint, b: bigint): bigint => (a < b ? a : b);
const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);

/** Returns null if no replica's offsets are known. */
export function layOutReplicas({
  replicas,
  high_watermark: watermarkText,
}: Pick<Replication, 'replicas' | 'high_watermark'>): ReplicaLayout | null {
  const logs = replicas.map(({ log_start: start, log_end: end }) =>
    end === null ? null : { start: min(BigInt(start ?? '0'), BigInt(end)), end: BigInt(end) },
  );
  const known = logs.filter((log) => log !== null);
  if (known.length === 0) return null;
  const watermark = watermarkText === null ? null : BigInt(watermarkText);
  const marks = [...known.map((log) => log.end), ...(watermark === null ? [] : [watermark])];
  const end = marks.reduce(max);
  const spread = end - marks.reduce(min);
  const first = max(known.map((log) => log.start).reduce(min), end - max(spread * kMaxAxisPerSpread, kMinCutAxis));

  const place = (offset: bigint): number =>
    end === first ? 0 : Number(max(offset, first) - first) / Number(end - first);
  const stretch = (from: bigint, to: bigint): Stretch | null =>
    to > max(from, first) ? { from: place(from), to: place(to) } : null;
  const leaderEnd = logs[replicas.findIndex((replica) => replica.is_leader)]?.end ?? watermark;
  const bars = logs.map((log) => {
    if (log === null) return null;
    const split = max(log.start, min(log.end, watermark ?? log.start));
    return {
      committed: stretch(log.start, split),
      uncommitted: stretch(split, log.end),
      missing: leaderEnd === null ? null : stretch(log.end, leaderEnd),
      startsEarlier: log.start < first,
    };
  });
  return { first, end, highWatermark: watermark === null ? null : place(watermark), bars };
}

/** The replica's role in one or two words. */
export function roleOf(replica: Replica): 'leader' | 'in sync' | 'catching up' | 'eligible' | 'out of sync' {
  if (replica.is_leader) return 'leader';
  if (replica.in_sync) return 'in sync';
  if (replica.adding) return 'catching up';
  return replica.eligible ? 'eligible' : 'out of sync';
}
