import { expect, it } from 'vitest';
import { filtersOf } from './filters';

const kNow = 1_800_000_000_000;

it('leaves out empty fields and keeps spaces in a key', () => {
  expect(filtersOf({ key: ' a', text: '', regex: 'true', partition: '0' }, kNow)).toEqual({ key: ' a', partition: 0 });
});

it('reads ages and dates', () => {
  expect(filtersOf({ from: '2 h ago', until: '15m' }, kNow)).toEqual({
    from_ms: kNow - 7_200_000,
    end_ms: kNow - 900_000,
  });
  expect(filtersOf({ from: '1970-01-02T00:00Z' }, kNow)).toEqual({ from_ms: 86_400_000 });
});

it('says which field is invalid', () => {
  expect(filtersOf({ from: '1700000000' }, kNow)).toContain('Enter 1700000000000');
  expect(filtersOf({ until: '20261230' }, kNow)).toContain('Enter it as 2026-12-30');
  expect(filtersOf({ from: '1700000000000' }, kNow)).toEqual({ from_ms: 1700000000000 });
  expect(filtersOf({ from: 'soon' }, kNow)).toContain('“soon” is not a time');
  expect(filtersOf({ partition: '-1' }, kNow)).toContain('partition');
  expect(filtersOf({ from: '1m', until: '2m' }, kNow)).toContain('later');
});

it('splits conditions on fields, and passes the formats and the order on', () => {
  expect(filtersOf({ field: 'a.b=1 && c="x && y"&&d=R&D', keys: 'long', start: 'newest' }, kNow)).toEqual({
    field: ['a.b=1', 'c="x && y"', 'd=R&D'],
    key_format: 'long',
    order: 'newest',
  });
});
