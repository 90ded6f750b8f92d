// What retention takes of what a group has still to read, by the verdicts of the segments: those that hold now, or of a "what if".
import type { GroupPosition, SegmentVerdict, TieredRetention } from '../../lib/api';
import { count, plural } from '../../lib/format';

export interface Loss {
  group: string;
  committed: string;
  /** Offsets that it has not read and that go at the next check. */
  lost: bigint;
  /** When what it wants next goes, should it stand still. Null: not foreseen, or it goes now. */
  goesAtMs: number | null;
  says: string;
}

/** Those that lose most come first. A tiered partition loses no record with a local segment. */
export function lossesOf(
  groups: readonly GroupPosition[],
  verdicts: readonly SegmentVerdict[],
  tiered: TieredRetention | null = null,
): Loss[] {
  const start = BigInt(tiered?.new_log_start ?? verdicts.findLast((one) => one.goes)?.next ?? '0');
  const found = groups.map((one): Loss => {
    const committed = BigInt(one.committed);
    const lost = start > committed ? start - committed : 0n;
    const itsSegment = verdicts.find(
      (verdict) => BigInt(verdict.base) <= committed && committed < BigInt(verdict.next),
    );
    const goesAtMs = lost > 0n || tiered !== null ? null : (itsSegment?.goes_at_ms ?? null);
    const says =
      lost > 0n
        ? `The group is at offset ${count(committed)}, but the log would start at ${count(start)}. It would lose ${plural(lost, 'unread offset')}.`
        : tiered !== null
          ? `The group is at offset ${count(committed)}, and the records from there on are kept.`
          : itsSegment === undefined
            ? `The group is at offset ${count(committed)} and has read every record.`
            : `The group is at offset ${count(committed)}, in segment ${count(itsSegment.base)}, which is kept.`;
    return { group: one.group, committed: one.committed, lost, goesAtMs, says };
  });
  return found.sort((a, b) => (b.lost > a.lost ? 1 : b.lost < a.lost ? -1 : 0));
}
