// The filters of a search or a follow. They are kept in the address, so that a search can be bookmarked and shared.
import { formatsOf } from '../../components/records/formats';
import type { SearchQuery } from '../../lib/api';
import { doubtfulTime, parseTime } from '../../lib/format';
import type { Query } from '../../lib/router';

export type Filters = Omit<SearchQuery, 'topic' | 'cursor' | 'limit'>;

const kUnitMs: Readonly<Record<string, number>> = { s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** A time as parseTime() reads it, or an age such as "15m" or "2 h ago". Null if it is neither. */
export function parseTimeOrAge(text: string, nowMs: number): number | null {
  const age = /^(\d{1,6})\s*(s|min|m|h|d)(\s+ago)?$/i.exec(text.trim());
  if (age === null) return parseTime(text);
  return Math.max(0, nowMs - Number(age[1]) * (kUnitMs[(age[2] ?? '').toLowerCase()] ?? 0));
}

/** Splits conditions at each && that is not in double quotes. */
const conditionsOf = (text: string): string[] =>
  (text.match(/(?:"(?:\\.|[^"\\])*"|[^&]|&(?!&))+/g) ?? [])
    .map((one) => one.replace(/^&/, '').trim())
    .filter((one) => one !== '');

/** Returns the API's parameters, or a sentence that says which field is invalid. */
export function filtersOf(query: Query, nowMs: number): Filters | string {
  const { key = '', text = '', regex = '', partition = '', from = '', until = '' } = query;
  const filters: Filters = formatsOf(query);
  const conditions = conditionsOf(query['field'] ?? '');
  if (conditions.length > 0) filters.field = conditions;
  if (query['start'] === 'newest') filters.order = 'newest';
  if (key !== '') filters.key = key;
  if (text !== '') filters.text = text;
  if (text !== '' && regex === 'true') filters.regex = true;
  if (partition.trim() !== '') {
    if (!/^\d{1,9}$/.test(partition.trim())) return 'The partition must be a number.';
    filters.partition = Number(partition);
  }
  for (const [name, typed] of [
    ['from_ms', from],
    ['end_ms', until],
  ] as const) {
    if (typed.trim() === '') continue;
    const doubt = doubtfulTime(typed);
    if (doubt !== null) return doubt;
    const ms = parseTimeOrAge(typed, nowMs);
    if (ms === null) return `“${typed}” is not a time. Enter a date such as 2026-01-31 14:30, or an age such as 15m.`;
    filters[name] = ms;
  }
  if (filters.end_ms !== undefined && filters.end_ms <= (filters.from_ms ?? 0))
    return '“Until” must be later than “From”.';
  return filters;
}
