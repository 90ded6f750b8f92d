import { render, screen } from '@testing-library/svelte';
import { afterEach, expect, it, vi } from 'vitest';
import { integrity, intact, repair, waiting } from '../../../fixtures/integrity';
import { subject } from '../../lib/about.svelte';
import type { About, Replica, ReplicaIntegrity, Replication } from '../../lib/api';
import Partition from '../../views/partition/Partition.svelte';
import FaultNote from './FaultNote.svelte';
import IntegritySection from './IntegritySection.svelte';
import RepairList from './RepairList.svelte';

vi.mock('../../lib/live.svelte', () => ({ live: { watch: () => () => undefined, tick: null, state: 'paused' } }));

function respond(responseTo: (url: string) => [status: number, body: unknown]): void {
  vi.stubGlobal('fetch', (url: string) => {
    const [status, body] = responseTo(url);
    return Promise.resolve(Response.json(body, { status }));
  });
}

afterEach(() => {
  vi.unstubAllGlobals();
  subject.value = null;
});

it('shows causes and repairs as text', () => {
  const text = '<img src=x>\u202e';
  const fault = render(FaultNote, { integrity: { ...waiting, says: text } });
  const list = render(RepairList, { repairs: [{ ...repair, text }] });
  for (const { container } of [fault, list]) {
    expect(container.textContent).toContain('<img src=x>⟨U+202E⟩');
    expect(container.querySelector('img')).toBeNull();
  }
});

it('has no note for an intact replica', () => {
  expect(render(FaultNote, { integrity: intact }).container.textContent).toBe('');
});

it('lists the newest repair first, and marks a loss', () => {
  render(RepairList, { repairs: [repair, { ...repair, at_ms: repair.at_ms + 1, lost_records: true }] });
  const marked = screen.getAllByRole('listitem').map((item) => item.textContent?.includes('records lost'));
  expect(marked).toEqual([true, false]);
});

it('counts the faulty replicas that it does not list, and says when the scrubber is off', async () => {
  const brokers = integrity.brokers.map((one) => ({ ...one, scrub_bytes_per_second: 0, last_pass_ms: null }));
  const rows = [{ broker: 1, topic: 'orders', partition: 0, integrity: waiting }];
  respond(() => [200, { ...integrity, brokers, rows, total: 31 }]);
  const { container } = render(IntegritySection);
  await screen.findByText('30 more replicas are not intact.');
  await screen.findByText('turned off');
  expect(container.textContent).toContain(waiting.says);
});

it('explains a held replica and shows the others, whichever tab was asked for', async () => {
  const replica = (broker: number, state: ReplicaIntegrity): Replica => ({
    ...{ is_leader: false, in_sync: false, eligible: false, adding: false, removing: false, fenced: false },
    ...{ log_start: null, log_end: null, lag: null, last_fetch_ms: null, caught_up_ms: null, source: 'unknown' },
    ...{ fetcher: null, problem: null, truncation: null, inspector_url: null, broker, integrity: state },
  });
  const replication: Replication = {
    ...{ leader: null, leader_epoch: 1, high_watermark: null, min_insync_replicas: 1, says: '', limits: null },
    replicas: [replica(1, waiting), replica(2, { ...intact, repairs: [repair] })],
  };
  subject.value = { mode: 'broker', in_cluster: true, node_id: 1 } as About;
  respond((url) =>
    url.includes('/replicas') ? [200, replication] : [409, { error: 'orders-0: this replica is closed', field: null }],
  );
  const { container } = render(Partition, { topic: 'orders', partition: 0, tab: 'records', query: {} });
  await screen.findByText('repair waits');
  for (const text of ['orders-0: this replica is closed.', waiting.says, 'scrubbed', repair.text])
    expect(container.textContent).toContain(text);
  expect(container.textContent).not.toMatch(/Not found|Loading|Cannot load/);
});
