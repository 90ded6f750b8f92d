import { expect, it } from 'vitest';
import { appendStep, digitsOf, parseSpan, requestOf, stepsOf } from './playground';

it('reads spans of time, in seconds unless a unit is given', () => {
  expect(['90', '1.5 s', '250ms', '5 min', '2H', '7d', '1,000'].map(parseSpan)).toEqual([
    90_000, 1500, 250, 300_000, 7_200_000, 604_800_000, 1_000_000,
  ]);
  for (const text of ['', '-1', 'soon', '1,5', '3 weeks']) expect(parseSpan(text)).toBeNull();
});

it('removes thousands separators, but not a decimal comma', () => {
  expect(['1,048,576', ' 10 000', '1,5'].map(digitsOf)).toEqual(['1048576', '10000', '1,5']);
});

it('puts the text last, because it takes the rest of the line', () => {
  const fields = { count: '3', batch: '2', size: '1,000', text: '', codec: 'lz4' };
  expect(appendStep(fields, 0)).toBe('append count=3 batch=2 every=0 codec=lz4 size=1000');
  expect(appendStep({ ...fields, text: 'a count=9' }, 0)).toMatch(/codec=lz4 text=a count=9$/);
});

it('sends only the settings and steps of an address', () => {
  const query = { steps: 'append\n\nwait ms=1', segment_ms: '5', token: 'secret' };
  expect(requestOf(query)).toEqual({ steps: query.steps, segment_ms: '5' });
  expect(stepsOf(query)).toEqual(['append', 'wait ms=1']);
});
