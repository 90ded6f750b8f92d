<!-- The brokers, the controller, and the partitions that are offline, under-replicated or being reassigned. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import Table from '../../components/common/Table.svelte';
  import IntegritySection from '../../components/integrity/IntegritySection.svelte';
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { brokerList } from '../../lib/cluster';
  import { everyInCluster } from '../../lib/every.svelte';
  import { count, plural } from '../../lib/format';
  import type { Kind } from '../../lib/grammar';
  import { Paged } from '../../lib/paged.svelte';
  import { href } from '../../lib/router';
  import { session } from '../../lib/session.svelte';
  import BrokerCard from './BrokerCard.svelte';

  type Row = api.ClusterPartition;
  let cluster = $state.raw<api.Cluster | null>(null);
  let requests = 0;
  const list = new Paged<Row>(async (from, limit, signal) => {
    requests += 1;
    try {
      cluster = await api.cluster({ from, limit }, signal);
      return cluster;
    } finally {
      requests -= 1;
    }
  });
  $effect(() => {
    void session.round;
    untrack(() => list.refresh());
  });
  // A refresh abandons the running request, so a slow response would never arrive.
  everyInCluster(1000, () => {
    if (requests === 0) list.refresh();
  });
  onMount(() => () => {
    list.stop();
  });

  function summaryOf({ brokers, partitions }: api.Cluster): string {
    const running = brokers.filter((broker) => broker.state === 'running').length;
    const now = `${count(running)} of ${plural(brokers.length, 'broker')} ${running === 1 ? 'is' : 'are'} running, with ${plural(partitions, 'partition')}.`;
    return subject.isBroker || subject.isLocalCluster ? now : `As this directory last recorded it: ${now}`;
  }

  const factsOf = (shown: api.Cluster): { name: string; text: string; from: string }[] => [
    { name: 'offline', text: count(shown.offline), from: 'Partitions without a leader.' },
    {
      name: 'under minimum ISR',
      text: count(shown.under_min_isr),
      from: 'Partitions with fewer in-sync replicas than min.insync.replicas. They reject writes with acks=all.',
    },
    {
      name: 'under-replicated',
      text: count(shown.under_replicated),
      from: 'Partitions with a leader and a replica that is not in sync.',
    },
    { name: 'reassigning', text: count(shown.reassigning), from: 'Partitions that are moving to other brokers.' },
    {
      name: shown.controller.embedded ? 'controller, in this process' : 'active controller',
      text: shown.controller.id === null ? 'unknown' : `node ${shown.controller.id}`,
      from: `${shown.controller.address ?? 'No address is known'}, quorum epoch ${shown.controller.epoch}`,
    },
  ];

  function stateOf(row: Row): { kind: Kind | null; text: string } {
    if (row.leader === null) return { kind: 'damaged', text: 'offline' };
    if (row.under_min_isr) return { kind: 'damaged', text: 'under min ISR' };
    return row.under_replicated ? { kind: 'going', text: 'under-replicated' } : { kind: null, text: 'reassigning' };
  }

  const moveOf = ({ adding, removing }: Row): string =>
    [...adding.map((id) => `+${id}`), ...removing.map((id) => `−${id}`)].join(' ');
  const addressOf = (row: Row): string => href(['topics', row.topic, row.partition], { tab: 'replicas' });

  const columns = [
    { id: 'name', label: 'Partition' },
    { id: 'state', label: 'State', width: '160px', narrow: '140px' },
    { id: 'leader', label: 'Leader', width: '80px', wide: true },
    { id: 'replicas', label: 'Replicas', width: '130px', wide: true, from: 'The preferred leader is first.' },
    { id: 'isr', label: 'ISR', width: '130px', narrow: '64px', from: 'The in-sync replicas.' },
    { id: 'eligible', label: 'ELR', width: '100px', wide: true, from: 'The eligible leader replicas.' },
    { id: 'move', label: 'Reassignment', width: '140px', wide: true, from: 'The replicas to add (+) and remove (−).' },
  ];
</script>

<div class="view">
  <div class="view-head">
    <h1>Cluster</h1>
    {#if cluster !== null}<Sentence text={summaryOf(cluster)} />{/if}
  </div>
  {#if list.error !== null}
    <Problem error={list.error} title="Cannot load the cluster" stale={cluster !== null} retry={() => list.refresh()} />
  {/if}
  {#if cluster !== null}
    {#if cluster.controller.problem !== null}
      <Note kind="damaged"
        >This page may be out of date, because the controller is unreachable: {cluster.controller.problem}</Note
      >
    {/if}
    <dl class="facts">
      {#each factsOf(cluster) as fact (fact.name)}
        <div>
          <dt>{fact.name}</dt>
          <dd><From of={fact.from}>{fact.text}</From></dd>
        </div>
      {/each}
    </dl>
    <section class="section" aria-labelledby="brokers">
      <div class="section-head">
        <h2 id="brokers">Brokers</h2>
        {#if subject.isLocalCluster && !cluster.can_control}
          <Sentence text="Set cordwood.inspector.actions=true to stop and start them from here." />
        {/if}
      </div>
      <ul class="brokers">
        {#each cluster.brokers as broker (broker.id)}
          <BrokerCard {broker} canControl={cluster.can_control} ondone={() => list.refresh()} />
        {/each}
      </ul>
    </section>
    <section class="section" aria-labelledby="attention">
      <h2 id="attention">Partitions that need attention</h2>
      <Table
        label="Partitions that need attention"
        {columns}
        total={list.total ?? 0}
        row={(index) => list.row(index)}
        key={(_row: Row, index: number) => index}
        open={addressOf}
        onneed={(from, to) => list.need(from, to)}
        empty="Every partition has a leader, and all replicas are in sync."
      >
        {#snippet cell(row, id)}
          {#if id === 'name'}<a href={addressOf(row)} tabindex="-1">{row.topic}-{row.partition}</a>
          {:else if id === 'state'}<Badge {...stateOf(row)} from="" />
          {:else if id === 'leader'}{row.leader ?? 'none'}
          {:else if id === 'replicas'}{brokerList(row.replicas)}
          {:else if id === 'isr'}{brokerList(row.isr)}
          {:else if id === 'eligible'}{row.eligible.join(', ')}
          {:else}{moveOf(row)}
          {/if}
        {/snippet}
      </Table>
    </section>
    <IntegritySection />
  {/if}
</div>

<style>
  .brokers {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(320px, 100%), 1fr));
    gap: 12px;
  }
</style>
