import { expect, it } from 'vitest';
import { nextRunOf } from './cleaner';

const card = { due: false, retry_at_ms: null, clean_bytes: 900, cleanable_bytes: 100, wanted_ratio: 0.5 };

it.each([
  [{}, true, 'after 800 B more dirty data'],
  [{ wanted_ratio: 0.25 }, true, 'after 200 B more dirty data'],
  [{ wanted_ratio: 1 }, true, 'never triggered by the ratio'],
  [{ clean_bytes: 0, cleanable_bytes: 0 }, true, 'once another segment can be compacted'],
  [{ due: true }, true, 'at the next check'],
  [{ due: true }, false, 'when a broker starts'],
  [{ retry_at_ms: 30_000 }, true, 'in 30 s'],
])('the next run of %o, broker %s, is %s', (changes, brokerRuns, words) => {
  expect(nextRunOf({ ...card, ...changes }, brokerRuns, 0)).toBe(words);
});
