import { expect, it } from 'vitest';
import type { Setting } from '../../lib/api';
import { changesOf, parseSettings } from './settings';

const setting = (name: string, source: string): Setting => ({ name, value: '1', source, says: '', given_as: null });

it('lists only what was changed, and resets an emptied override', () => {
  const settings = [setting('a', 'topic'), setting('b', 'topic'), setting('c', 'default'), setting('d', 'default')];
  expect(changesOf(settings, {})).toEqual([]);
  expect(changesOf(settings, { a: ' 1 ', b: '', c: '', d: '1' })).toEqual([
    { name: 'b', value: null },
    { name: 'd', value: '1' },
  ]);
});

it('reads pasted lines, and names a bad one', () => {
  expect(parseSettings('\ufeffa = b=c\r\n\r\nd=\r\n')).toEqual([
    { name: 'a', value: 'b=c' },
    { name: 'd', value: '' },
  ]);
  expect(parseSettings('a=1\nb')).toContain('Line 2');
});
