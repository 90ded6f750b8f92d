<!-- The open transactions of all partitions, followed by the transactional ids of the coordinator. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import * as api from '../lib/api';
  import { clock, subject } from '../lib/about.svelte';
  import { every } from '../lib/every.svelte';
  import { ago, capital, count, duration, plural } from '../lib/format';
  import { setQuery } from '../lib/navigation.svelte';
  import { Paged } from '../lib/paged.svelte';
  import { transactionHref, type Query } from '../lib/router';
  import { session } from '../lib/session.svelte';
  import Badge from '../components/common/Badge.svelte';
  import Note from '../components/common/Note.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Search from '../components/common/Search.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Table from '../components/common/Table.svelte';
  import OpenTransactions from '../components/OpenTransactions.svelte';

  const { query }: { query: Query } = $props();

  const search = $derived(query['search'] ?? '');
  let openPage = $state.raw<api.OpenTransactionPage | null>(null);
  let idPage = $state.raw<api.TransactionPage | null>(null);

  const open = new Paged<api.OpenTransaction>(async (from, limit, signal) => {
    openPage = await api.openTransactions({ from, limit }, signal);
    return openPage;
  });
  const ids = new Paged<api.TransactionRow>(async (from, limit, signal) => {
    idPage = await api.transactions({ from, limit, ...(search === '' ? {} : { search }) }, signal);
    return idPage;
  });

  $effect(() => {
    void session.round;
    untrack(() => open.refresh());
  });
  let previousSearch: string | null = null;
  $effect(() => {
    void session.round;
    const isNewSearch = previousSearch !== null && previousSearch !== search;
    previousSearch = search;
    untrack(() => ids.refresh(isNewSearch));
  });
  every(3000, () => {
    open.refresh();
    ids.refresh();
  });
  onMount(() => () => {
    open.stop();
    ids.stop();
  });

  // A long list of open transactions would push the ids out of reach.
  const kOpenRowsAtFirst = 10;
  let showsAllOpen = $state(false);

  const warnings = $derived([...(openPage?.warnings ?? []), ...(idPage?.warnings ?? [])]);
  const columns = [
    { id: 'id', label: 'Transactional id' },
    { id: 'state', label: 'State', width: '160px', narrow: '36%', from: 'the transaction coordinator' },
    {
      id: 'age',
      label: 'Age',
      width: '120px',
      narrow: '24%',
      number: true,
      from: 'the time since the open transaction began',
    },
    { id: 'timeout', label: 'Timeout', width: '100px', number: true, wide: true, from: 'transaction.timeout.ms' },
    { id: 'partitions', label: 'Partitions', width: '90px', number: true, wide: true, from: 'in the open transaction' },
    { id: 'producer', label: 'Producer', width: '100px', number: true, wide: true, from: 'the producer id' },
    {
      id: 'updated',
      label: 'Updated',
      width: '140px',
      number: true,
      wide: true,
      from: 'the time of the last state change',
    },
  ];
</script>

<div class="view">
  <div class="view-head"><h1>Transactions</h1></div>
  {#each warnings.slice(0, 5) as warning, index (index)}<Note kind="going">{capital(warning)}.</Note>{/each}

  <section class="section" aria-labelledby="open">
    <div class="section-head">
      <h2 id="open">Open transactions by partition</h2>
      {#if openPage !== null}
        <Sentence>
          {count(openPage.total)} open, {count(openPage.hanging)} hanging. The earliest open transaction in a partition holds
          back that partition’s last stable offset.
          {subject.inCluster ? 'Only this broker’s replicas are listed.' : ''}
          {#if openPage.unchecked_partitions > 0}Still reading {plural(
              openPage.unchecked_partitions,
              'partition',
            )}.{/if}
        </Sentence>
      {/if}
    </div>
    {#if open.error !== null}
      <Problem
        error={open.error}
        title="The open transactions cannot be read"
        stale={open.total !== null}
        retry={() => open.refresh()}
      />
    {/if}
    {#if open.total !== null}
      <OpenTransactions
        total={showsAllOpen ? open.total : Math.min(open.total, kOpenRowsAtFirst)}
        row={(index) => open.row(index)}
        onneed={(from, to) => open.need(from, to)}
        leadsTo="both"
      />
      {#if open.total > kOpenRowsAtFirst}
        <div>
          <button type="button" onclick={() => (showsAllOpen = !showsAllOpen)}>
            {showsAllOpen ? `Show the first ${kOpenRowsAtFirst}` : `Show all ${count(open.total)}`}
          </button>
        </div>
      {/if}
    {/if}
  </section>

  <section class="section" aria-labelledby="ids">
    <div class="section-head">
      <h2 id="ids">Transactional ids</h2>
      <Search
        label="Filter transactional ids"
        placeholder="Filter by id"
        value={search}
        onchange={(value) => setQuery({ search: value })}
      />
      {#if idPage !== null}
        <Sentence text="{plural(idPage.total, 'id')}, {count(idPage.open)} with an open transaction." />
      {/if}
    </div>
    {#if ids.error !== null}
      <Problem
        error={ids.error}
        title="The transactional ids cannot be read"
        stale={ids.total !== null}
        retry={() => ids.refresh()}
      />
    {/if}
    {#if ids.total !== null}
      <Table
        label="Transactional ids"
        {columns}
        total={ids.total}
        row={(index) => ids.row(index)}
        key={(_row: api.TransactionRow, index: number) => index}
        open={(row: api.TransactionRow) => transactionHref(row.id)}
        onneed={(from, to) => ids.need(from, to)}
        empty={search === ''
          ? 'An id appears here when a producer with a transactional.id connects.'
          : `No id contains “${search}”.`}
      >
        {#snippet cell(row, id)}
          {#if id === 'id'}<a href={transactionHref(row.id)} tabindex="-1">{row.id}</a>
          {:else if id === 'state'}
            {#if row.open}<Badge kind="active" text={row.state} from="" />{:else}{row.state}{/if}
          {:else if id === 'age'}{duration(row.age_ms)}
          {:else if id === 'timeout'}{duration(row.timeout_ms)}
          {:else if id === 'partitions'}{count(row.partitions)}
          {:else if id === 'producer'}{row.producer_id}
          {:else}{ago(row.updated_ms, clock.now)}
          {/if}
        {/snippet}
      </Table>
    {/if}
  </section>
</div>
