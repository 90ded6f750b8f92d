// Which segment, batch and offset a look is about: what the address says, as far as it fits, or the newest.
import type { Partition, Segment } from '../../lib/api';
import { count, parseOffset } from '../../lib/format';
import type { Query } from '../../lib/router';

/** Of a longer log so many segments are shown at a time: each is still wide enough to be clicked. */
export const kWindowSegments = 150;

/** The segment with that base, or the newest one with bytes in it. Null: there is none. */
export function segmentOf(shown: Partition, query: Query): Segment | null {
  const wanted = query['segment'];
  const named = wanted === undefined ? undefined : shown.segments.find((one) => one.base === wanted);
  return named ?? shown.segments.findLast((one) => one.size_bytes > 0) ?? shown.segments.at(-1) ?? null;
}

const kNumbers: Readonly<Record<string, readonly string[]>> = {
  map: ['position', 'from', 'to'],
  batch: ['position', 'skip'],
  index: ['entry'],
  records: ['offset'],
  lookup: ['offset', 'time'],
  life: ['offset'],
  retention: ['retention_ms', 'retention_bytes', 'later_ms'],
};

/** What of the address a look cannot follow, in a sentence each: it may be of another day. */
export function staleIn(shown: Partition, tab: string, query: Query): string[] {
  const found: string[] = [];
  const wanted = query['segment'];
  const looksIntoOne = tab === 'map' || tab === 'batch' || tab === 'index';
  if (looksIntoOne && wanted !== undefined && segmentOf(shown, query)?.base !== wanted) {
    const instead =
      shown.segments_before + shown.segments.length < shown.segments_total ? 'a nearby segment' : 'the newest segment';
    found.push(
      /^\d+$/.test(wanted)
        ? `Segment ${count(wanted)} does not exist or was deleted, so ${instead} is shown.`
        : `“${wanted}” is not a base offset, so the newest segment is shown.`,
    );
  }
  for (const name of kNumbers[tab] ?? []) {
    const text = query[name];
    if (text !== undefined && !/^-?\d+$/.test(text))
      found.push(`The URL parameter ${name} was ignored, because “${text}” is not a number.`);
  }
  return found;
}

/** A whole number of the address, 0 or more. */
export function numberOf(query: Query, name: string): number | null {
  const text = query[name];
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : null;
}

export const offsetOf = (query: Query, name = 'offset'): string | null => {
  const text = query[name];
  return text === undefined ? null : parseOffset(text);
};
