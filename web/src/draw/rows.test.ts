import { describe, expect, it } from 'vitest';
import { answerDemos } from '../../fixtures/demos';
import type { Demo } from '../lib/api';
import { layoutLog, placeOf, scaleFor, sourceOf } from './demo';
import { joinNames, positionLabels, rowAt, wrapLog, type LogRow } from './rows';

const log = (answerDemos('/api/v1/demos/append_and_roll') as Demo).steps[5]?.logs[0];
if (log === undefined) throw new Error('the fixture has no sixth step');
const source = sourceOf(log, null);
const offsetsIn = (row: LogRow | undefined): string[] =>
  (row?.segments ?? []).flatMap((part) => part.batches.map((one) => one.batch.base));
const allOffsets = log.segments.flatMap((segment) => segment.batches.map((batch) => batch.base));

describe('wrapLog', () => {
  it('keeps a log in one row on a wide screen', () => {
    expect(wrapLog(layoutLog(source, scaleFor([source], 2400)), 2400)).toHaveLength(1);
  });

  it.each([240, 326, 500, 699])('shows every batch once, in order, within %i pixels', (pixels) => {
    const drawn = layoutLog(source, scaleFor([source], pixels));
    const rows = wrapLog(drawn, pixels);
    expect(rows.flatMap(offsetsIn)).toEqual(allOffsets);
    for (const row of rows)
      for (const part of row.segments) expect(part.x + part.width - row.from).toBeLessThanOrEqual(pixels + 0.5);
    for (const offset of allOffsets) expect(offsetsIn(rowAt(rows, placeOf(drawn, offset)))).toContain(offset);
    expect(rowAt(rows, placeOf(drawn, log.log_end))).toBe(rows.at(-1));
  });

  it('splits a segment that is wider than a row', () => {
    const parts = wrapLog(layoutLog(source, 0.2), 300)
      .flatMap((row) => row.segments)
      .filter((part) => part.segment.base === '0');
    expect(parts.map((part) => [part.origin, part.continued, part.continues])).toEqual([
      [0, false, true],
      [0, true, false],
    ]);
  });

  it('splits a batch that is wider than a row between its cells', () => {
    const [first, second] = wrapLog(layoutLog(source, 1), 350);
    expect(first?.segments[0]?.batches).toMatchObject([{ width: 61, cells: [{ kind: 'header' }] }]);
    expect(second?.segments[0]?.batches).toMatchObject([{ x: 61, width: 339, cells: [{ kind: 'record' }] }]);
  });
});

it('leaves out positions that would cover each other', () => {
  const positions = (scale: number): string[] =>
    wrapLog(layoutLog(source, scale), 2000)
      .flatMap((row) => positionLabels(row, 2000, (cell) => cell.kind === 'record'))
      .map((label) => label.text);
  expect(positions(0.2).slice(0, 4)).toEqual(['61', '461', '961', '1,311']);
  expect(positions(0.03).slice(0, 2)).toEqual(['61', '961']);
});

it('joins names as far as they fit', () => {
  const names = ['log start', 'last stable', 'log end'];
  expect(joinNames(names, '7', 80)).toEqual(['log start = last stable = log end 7']);
  expect(joinNames(names, '7', 25)).toEqual(['log start = last stable 7', 'log end 7']);
  expect(joinNames(names, '7', 24)).toEqual(['log start 7', 'last stable = log end 7']);
});
