// What OffsetRows draws.
import type { Kind } from '../lib/grammar';

export interface Point {
  name: string;
  value: string;
  from: string;
}
export interface RowSpan {
  first: string;
  /** Exclusive; null: open, up to the end of the axis. */
  end: string | null;
  look: Exclude<Kind, 'deleted' | 'tombstone'> | 'group';
  text: string;
  from: string;
}
