import { expect, test } from 'vitest';
import { effectOf, resetTarget } from './reset';

const kNowMs = Date.parse('2026-01-31T14:00:00Z');

test('a time or an age is sent in UTC', () => {
  expect(resetTarget('time', '2026-01-31T15:00+01:00', kNowMs)).toBe('2026-01-31T14:00:00.000Z');
  expect(resetTarget('time', '15m', kNowMs)).toBe('2026-01-31T13:45:00.000Z');
  expect(resetTarget('time', String(kNowMs), kNowMs)).toBe('2026-01-31T14:00:00.000Z');
});

test.each(['', 'noon', '20260131', '1769868000', '9999999999999999'])('%j is no time', (typed) => {
  expect(resetTarget('time', typed, kNowMs)).toBeNull();
});

test('the effect is exact beyond 2^53', () => {
  const change = { partition: 0, log_start: '0', log_end: '9007199254740995', new_offset: '9007199254740993' };
  expect(effectOf({ ...change, old_offset: '9007199254740992' })).toBe('skips 1 offset');
  expect(effectOf({ ...change, old_offset: '9007199254740995' })).toBe('rereads 2 offsets');
  expect(effectOf({ ...change, old_offset: change.new_offset })).toBe('no change');
  expect(effectOf({ ...change, old_offset: null })).toBe('first commit');
});
