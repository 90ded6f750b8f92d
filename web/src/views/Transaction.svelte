<!-- One transactional id: its coordinator's state, and the partitions in which its producer has records without a marker. -->
<script lang="ts">
  import { subject } from '../lib/about.svelte';
  import * as api from '../lib/api';
  import { every } from '../lib/every.svelte';
  import { count, duration, plural, time } from '../lib/format';
  import { loader } from '../lib/loader.svelte';
  import From from '../components/common/From.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import OpenTransactions from '../components/OpenTransactions.svelte';
  import PartitionList from '../components/PartitionList.svelte';

  const { id }: { id: string } = $props();

  const loaded = loader((signal) => api.transaction({ id }, signal));
  const value = $derived(loaded.value);
  every(2000, () => loaded.refresh());

  const factsOf = (row: api.TransactionRow): { name: string; text: string; from: string }[] => [
    { name: 'state', text: row.state, from: 'the transaction coordinator' },
    { name: 'age', text: duration(row.age_ms), from: 'the time since the open transaction began' },
    { name: 'timeout', text: duration(row.timeout_ms), from: 'the producer’s transaction.timeout.ms' },
    { name: 'producer id', text: row.producer_id, from: 'InitProducerId' },
    { name: 'epoch', text: count(row.producer_epoch), from: 'producers with an older epoch are fenced' },
    { name: 'updated', text: time(row.updated_ms), from: 'the time of the last state change' },
    ...(row.coordinator === null
      ? []
      : [
          {
            name: 'coordinator',
            text: `broker ${row.coordinator}`,
            from: 'the leader of the id’s partition of __transaction_state',
          },
        ]),
  ];
</script>

<div class="view">
  <div class="view-head">
    <nav class="crumbs" aria-label="Breadcrumb"><a href="/transactions">Transactions</a> /</nav>
    <h1>{id}</h1>
    {#if value !== null}<Sentence text={value.says} />{/if}
  </div>
  {#if loaded.error !== null}
    <Problem
      error={loaded.error}
      title={loaded.error.status === 404
        ? `There is no such transactional id${subject.inCluster ? ' here' : ''}`
        : 'The transaction cannot be read'}
      stale={value !== null}
      retry={() => loaded.reload()}
    />
  {/if}
  {#if value !== null}
    <dl class="facts">
      {#each factsOf(value.summary) as fact (fact.name)}
        <div>
          <dt>{fact.name}</dt>
          <dd><From of={fact.from}>{fact.text}</From></dd>
        </div>
      {/each}
    </dl>

    <section class="section" aria-labelledby="partitions">
      <div class="section-head">
        <h2 id="partitions">Partitions</h2>
        <Sentence text="The coordinator writes a marker to each of these partitions when the transaction ends." />
      </div>
      <div><PartitionList topics={value.partitions} /></div>
    </section>

    <section class="section" aria-labelledby="open">
      <div class="section-head">
        <h2 id="open">Records without a marker</h2>
        {#if subject.inCluster}<Sentence text="Only this broker’s replicas are listed." />{/if}
        {#if value.open_total > value.open.length}
          <Sentence text="Showing the first {count(value.open.length)} of {plural(value.open_total, 'partition')}." />
        {/if}
        {#if value.unchecked_partitions > 0}
          <Sentence text="Still reading {plural(value.unchecked_partitions, 'partition')}." />
        {/if}
      </div>
      <OpenTransactions total={value.open.length} row={(index) => value.open[index]} leadsTo="partition" />
    </section>
  {/if}
</div>

<style>
  h1 {
    min-width: 0;
    overflow-wrap: anywhere;
  }
</style>
