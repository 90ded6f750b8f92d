import { expect, it } from 'vitest';
import { inspectorHref, isUnderReplicated, lagBound } from './cluster';

it('links to the same view of another broker, on the host of the page and with its token', () => {
  expect(inspectorHref('http://0.0.0.0:9193/?token=abc', '/topics/a/0?tab=replicas', 'localhost')).toBe(
    'http://localhost:9193/topics/a/0?tab=replicas&token=abc',
  );
});

it('does not call a partition under-replicated for a replica that is being added', () => {
  const row = { leader: 1, replicas: [1, 2, 3], isr: [1, 2], adding: [] };
  expect(isUnderReplicated(row)).toBe(true);
  expect(isUnderReplicated({ ...row, adding: [3] })).toBe(false);
  expect(isUnderReplicated({ ...row, leader: null })).toBe(false);
});

it('marks a partial lag', () => {
  expect([lagBound('1,200', 0), lagBound('1,200', 2), lagBound('–', 2)]).toEqual(['1,200', '≥ 1,200', '–']);
});
