import { describe, expect, it } from 'vitest';
import { href, parse, transactionHref } from './router';

describe('addresses', () => {
  it.each([
    ['/', '', { view: 'topics', query: {} }],
    ['/topics', '?search=fl', { view: 'topics', query: { search: 'fl' } }],
    ['/topics/flights', '', { view: 'topic', topic: 'flights', query: {} }],
    ['/topics/flights/', '', { view: 'topic', topic: 'flights', query: {} }],
    [
      '/topics/flights/3',
      '?tab=segments&base=12',
      { view: 'partition', topic: 'flights', partition: 3, tab: 'segments', query: { tab: 'segments', base: '12' } },
    ],
    ['/groups/a%2Fb', '', { view: 'group', group: 'a/b', query: {} }],
    ['/playground', '?steps=append', { view: 'playground', query: { steps: 'append' } }],
    ['/demos/append', '?step=3', { view: 'demo', name: 'append', query: { step: '3' } }],
    ['/transactions', '?search=a', { view: 'transactions', query: { search: 'a' } }],
    ['/about', '', { view: 'about', query: {} }],
  ])('%s%s', (path, search, route) => {
    expect(parse(path, search)).toEqual(route);
  });
  it.each([
    '/topics/t/-1',
    '/topics/t/x',
    '/topics/t/1/2',
    '/groups/a/b',
    '/nowhere',
    '/topics/%',
    '/topics/t/99999999999',
  ])('%s means nothing', (path) => {
    expect(parse(path, '').view).toBe('unknown');
  });
  it.each(['a/b', '..', '50 % + 1', 'ü?&=#', '<script>'])('keep the transactional id %s', (id) => {
    const url = new URL(transactionHref(id), 'http://page');
    expect(parse(url.pathname, url.search)).toMatchObject({ view: 'transaction', id });
  });
  it('are made as they are read, whatever a name holds', () => {
    for (const name of ['a', 'a/b', '50 %', 'ü?&=#', '..', '<script>']) {
      const url = new URL(href(['groups', name], { topic: name, empty: '', none: null }), 'http://page');
      if (name === '..') continue; // a browser takes it for the folder above; Kafka allows no such topic
      expect(parse(url.pathname, url.search)).toEqual({ view: 'group', group: name, query: { topic: name } });
    }
  });
});
