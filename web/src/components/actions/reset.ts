// The rules of the dialog that resets offsets.
import type { OffsetChange } from '../../lib/api';
import { doubtfulTime, parseOffset, plural } from '../../lib/format';
import { parseTimeOrAge } from '../../views/topic/filters';

export type ResetKind = 'earliest' | 'latest' | 'offset' | 'time';

const kEndOfYear9999Ms = 253_402_300_800_000;

/** The API's `to`, or null if `typed` is not valid. A time is sent in UTC, because the broker does not know the zone. */
export function resetTarget(kind: ResetKind, typed: string, nowMs: number): string | null {
  if (kind === 'offset') return parseOffset(typed);
  if (kind !== 'time') return kind;
  const ms = doubtfulTime(typed) === null ? parseTimeOrAge(typed, nowMs) : null;
  return ms === null || ms >= kEndOfYear9999Ms ? null : new Date(ms).toISOString();
}

/** What the group will notice. It counts offsets, because compaction and transactions leave gaps between records. */
export function effectOf(change: OffsetChange): string {
  if (change.old_offset === null) return 'first commit';
  const moved = BigInt(change.new_offset) - BigInt(change.old_offset);
  if (moved === 0n) return 'no change';
  return moved > 0n ? `skips ${plural(String(moved), 'offset')}` : `rereads ${plural(String(-moved), 'offset')}`;
}
