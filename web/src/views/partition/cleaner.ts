// When the cleaner comes next. It has no timetable, so that is mostly a condition.
import type { Compaction } from '../../lib/api';
import { ago, bytes } from '../../lib/format';

type Card = Pick<Compaction, 'due' | 'retry_at_ms' | 'clean_bytes' | 'cleanable_bytes' | 'wanted_ratio'>;

export function nextRunOf(card: Card, brokerRuns: boolean, nowMs: number): string {
  if (card.retry_at_ms !== null) return ago(Math.max(card.retry_at_ms, nowMs), nowMs);
  if (card.due) return brokerRuns ? 'at the next check' : 'when a broker starts';
  if (card.wanted_ratio >= 1) return 'never triggered by the ratio';
  const lacking = (card.clean_bytes * card.wanted_ratio) / (1 - card.wanted_ratio) - card.cleanable_bytes;
  return lacking < 1 ? 'once another segment can be compacted' : `after ${bytes(Math.ceil(lacking))} more dirty data`;
}
