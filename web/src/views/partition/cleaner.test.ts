import { expect, it } from 'vitest';
import { nextRunOf } from './cleaner';

const card = { due: false, retry_at_ms: null, clean_bytes: 900, cleanable_bytes: 100, wanted_ratio: 0.5 };

it.each([
  [{}, true, 'once 800 B more are dirty'],
  [{ wanted_ratio: 0.25 }, true, 'once 200 B more are dirty'],
  [{ wanted_ratio: 1 }, true, 'never by the ratio'],
  [{ clean_bytes: 0, cleanable_bytes: 0 }, true, 'once another segment may be cleaned'],
  [{ due: true }, true, 'at its next look'],
  [{ due: true }, false, 'when a broker starts'],
  [{ retry_at_ms: 30_000 }, true, 'in 30 s'],
])('the next run of %o, broker %s, is %s', (changes, brokerRuns, words) => {
  expect(nextRunOf({ ...card, ...changes }, brokerRuns, 0)).toBe(words);
});
