<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import * as api from '../lib/api';
  import { subject } from '../lib/about.svelte';
  import { every } from '../lib/every.svelte';
  import { bytes, bytesPerSecond, count, exactBytes, perSecond, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { setQuery } from '../lib/navigation.svelte';
  import { Paged } from '../lib/paged.svelte';
  import { href, type Query } from '../lib/router';
  import { session } from '../lib/session.svelte';
  import CreateTopic from '../components/actions/CreateTopic.svelte';
  import Badge from '../components/common/Badge.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Search from '../components/common/Search.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Table from '../components/common/Table.svelte';
  import FirstRecord from '../components/FirstRecord.svelte';
  import Rates from '../components/Rates.svelte';

  const { query }: { query: Query } = $props();

  const search = $derived(query['search'] ?? '');
  const order = $derived<api.TopicOrder>(orderOf(query['order']));
  let topicsTotal = $state.raw<number | null>(null);
  // What rows with a size are measured against; it only grows, so that bars do not jump.
  let largest = $state(1);

  function orderOf(text: string | undefined): api.TopicOrder {
    return text === 'size' || text === 'records' || text === 'rate' ? text : 'name';
  }

  // The sum of the first answer, where it has all topics: until the first event comes.
  let allRates = $state.raw<{ records: number | null; bytes: number | null } | null>(null);

  const list = new Paged<api.TopicRow>(async (from, limit, signal) => {
    const page = await api.topics({ from, limit, order, ...(search === '' ? {} : { search }) }, signal);
    topicsTotal = page.total;
    if (allRates === null && page.rows.length === page.total)
      allRates = {
        records: page.rows.reduce((sum, row) => sum + (row.records_per_second ?? 0), 0),
        bytes: page.rows.reduce((sum, row) => sum + (row.bytes_per_second ?? 0), 0),
      };
    largest = Math.max(largest, ...page.rows.map((row) => row.size_bytes));
    return { rows: page.rows, total: page.matching };
  });

  let before: string | null = null;
  $effect(() => {
    void session.round;
    const now = `${order} ${search}`;
    const other = before !== null && before !== now;
    before = now;
    untrack(() => {
      list.refresh(other);
    });
  });

  // Topics came or went: the list is another one. A new size or rate is not, so that rows keep their places.
  let known: number | null = null;
  $effect(() => {
    const total = live.tick?.topics_total;
    if (total === undefined || total === known) return;
    if (known !== null) untrack(() => list.refresh());
    known = total;
  });
  every(3000, () => {
    if (subject.isGrowing || subject.inCluster) list.refresh();
  });
  onMount(() => () => {
    list.stop();
  });

  const isBroker = $derived(subject.isBroker);
  let creating = $state(false);
  // Internal topics come last, so the first row shows whether there are any others.
  let hasOwnTopics = $state(true);
  $effect(() => {
    const first = list.row(0);
    if (search === '' && first !== undefined) hasOwnTopics = !first.internal;
  });
  const hasTiered = $derived([...list.loaded()].some((row) => row.remote_storage_bytes !== null));
  const columns = $derived([
    {
      id: 'name',
      label: 'Topic',
      sorts: true,
      from: 'From the cluster metadata, or from the names of the partition directories.',
    },
    {
      id: 'partitions',
      label: 'Partitions',
      width: '88px',
      number: true,
      wide: true,
      from: 'From the cluster metadata.',
    },
    {
      id: 'records',
      label: 'Records',
      width: '122px',
      number: true,
      sorts: true,
      wide: true,
      from: 'The log end minus the log start, summed over the partitions.\n≤ marks a compacted topic, which may have fewer records.',
    },
    {
      id: 'size',
      label: hasTiered ? 'Local size' : 'Size',
      width: '150px',
      narrow: '86px',
      number: true,
      sorts: true,
      from: 'The size of its .log files. The bar compares it with the largest topic.',
    },
    ...(hasTiered
      ? [
          {
            id: 'stored',
            label: 'Remote size',
            width: '104px',
            number: true,
            wide: true,
            from: 'The size of its segments in remote storage. A segment can be both local and remote.',
          },
        ]
      : []),
    { id: 'policy', label: 'Cleanup', width: '120px', wide: true, from: 'The topic’s cleanup.policy.' },
    ...(isBroker
      ? [
          {
            id: 'records_rate',
            label: 'Records/s',
            width: '92px',
            number: true,
            wide: true,
            from: 'Records written over the last few seconds.',
          },
          {
            id: 'rate',
            label: 'Bytes/s',
            width: '104px',
            narrow: '92px',
            number: true,
            sorts: true,
            from: 'Bytes written over the last few seconds.',
          },
        ]
      : []),
    {
      id: 'problems',
      label: 'Problems',
      width: '92px',
      wide: true,
      from: 'Partitions that are offline, loading, missing or known to be corrupt.',
    },
  ]);

  // Events name the topics that changed: the others stand still.
  const newest = (
    row: api.TopicRow,
  ): Pick<api.TopicRow, 'records' | 'size_bytes' | 'records_per_second' | 'bytes_per_second' | 'partitions'> =>
    live.topics.get(row.name) ?? (live.state === 'live' ? { ...row, records_per_second: 0, bytes_per_second: 0 } : row);

  function sentence(): string {
    const dirs = subject.value?.log_dirs ?? [];
    // Of all rows where they are here: then it is the sum of what is seen, at every moment.
    const rows = [...list.loaded()];
    const all = search === '' && rows.length === topicsTotal ? rows.map(newest) : null;
    const partitions = (all ?? dirs).reduce((sum, one) => sum + one.partitions, 0);
    const size = (all ?? dirs).reduce((sum, one) => sum + one.size_bytes, 0);
    const where = dirs.length === 1 ? (dirs[0]?.path ?? '') : `${dirs.length} directories`;
    const scope = subject.inCluster
      ? ' Sizes are those of this broker’s replicas, and rates those of the partitions that it leads.'
      : '';
    const tiers = hasTiered ? ' Tiered topics have more in remote storage.' : '';
    const held = `${plural(topicsTotal ?? 0, 'topic')} with ${plural(partitions, 'partition')} ${topicsTotal === 1 ? 'holds' : 'hold'} ${bytes(size)} in ${where}.${tiers}${scope}`;
    return search === ''
      ? held
      : `${count(list.total ?? 0)} of ${plural(topicsTotal ?? 0, 'topic')} ${list.total === 1 ? 'matches' : 'match'} “${search}”.`;
  }

  function sortBy(id: string): void {
    setQuery({ order: id === 'name' ? null : id });
  }
</script>

<div class="view">
  <div class="view-head">
    <h1>Topics</h1>
    {#if topicsTotal !== null}<Sentence text={sentence()} />{/if}
  </div>
  {#if isBroker && !hasOwnTopics}<FirstRecord />{/if}
  {#if isBroker && search === ''}
    <section class="section" aria-label="Write rates of all topics">
      <Rates rates={live.all} of="all topics" first={allRates} />
    </section>
  {/if}
  <section class="section" aria-label="Topics">
    <div class="section-head">
      <Search
        label="Filter topics by name"
        placeholder="Filter by name"
        value={search}
        onchange={(value) => setQuery({ search: value })}
      />
      {#if search !== '' && list.total !== null}<span class="quiet small" aria-live="polite"
          >{plural(list.total, 'topic')}</span
        >{/if}
      {#if subject.actions}<button type="button" class="right" onclick={() => (creating = true)}>Create a topic…</button
        >{/if}
    </div>
    {#if list.error !== null}
      <Problem
        error={list.error}
        title="Cannot load the topics"
        stale={list.total !== null}
        retry={() => list.refresh()}
      />
    {/if}
    {#if list.total !== null}
      <Table
        label="Topics"
        {columns}
        total={list.total}
        row={(index) => list.row(index)}
        key={(row: api.TopicRow) => row.name}
        open={(row: api.TopicRow) => href(['topics', row.name])}
        onneed={(from, to) => list.need(from, to)}
        sort={{ id: order, descending: order !== 'name' }}
        onsort={sortBy}
        cellFrom={(row: api.TopicRow, id: string) => {
          if (id === 'size') return `${exactBytes(newest(row).size_bytes)} in .log files.`;
          if (id === 'partitions' && row.remote_partitions > 0)
            return `${plural(row.remote_partitions, 'partition is', 'partitions are')} only on other brokers.`;
          if (id === 'records' && row.uncounted_partitions > 0)
            return `The offsets of ${plural(row.uncounted_partitions, 'partition')} are unknown.`;
          if (id === 'name') return row.topic_id === null ? row.name : `${row.name}\ntopic id ${row.topic_id}`;
          return undefined;
        }}
        empty={search === ''
          ? isBroker
            ? 'There are no topics yet.'
            : 'This directory contains no partition directories, such as orders-0.'
          : `No topic name contains “${search}”.`}
      >
        {#snippet cell(row, id)}
          {@const now = newest(row)}
          {#if id === 'name'}
            <a href={href(['topics', row.name])} tabindex="-1">{row.name}</a>{#if row.internal}<span class="internal"
                >internal</span
              >{/if}
          {:else if id === 'partitions'}{row.remote_partitions > 0
              ? `${count(now.partitions - row.remote_partitions)} of `
              : ''}{count(now.partitions)}
          {:else if id === 'records'}{row.uncounted_partitions > 0
              ? '≥ '
              : row.cleanup_policy.includes('compact')
                ? '≤ '
                : ''}{count(now.records)}
          {:else if id === 'size'}
            <span class="sized"
              >{bytes(now.size_bytes)}{#if now.size_bytes > largest / 200}<span
                  class="bar"
                  style:width="{Math.min(100, (100 * now.size_bytes) / largest)}%"
                ></span>{/if}</span
            >
          {:else if id === 'stored'}{row.remote_storage_bytes === null ? '' : bytes(row.remote_storage_bytes)}
          {:else if id === 'policy'}{row.cleanup_policy}
          {:else if id === 'records_rate'}<span class:quiet={now.records_per_second === 0}
              >{perSecond(now.records_per_second)}</span
            >
          {:else if id === 'rate'}<span class:quiet={now.bytes_per_second === 0}
              >{bytesPerSecond(now.bytes_per_second)}</span
            >
          {:else if id === 'problems' && row.problems > 0}<Badge kind="damaged" text={count(row.problems)} from="" />
          {/if}
        {/snippet}
      </Table>
    {/if}
  </section>
</div>

{#if creating}<CreateTopic onclose={() => (creating = false)} />{/if}

<style>
  .internal {
    margin-left: 8px;
    color: var(--ink-3);
    font-size: var(--text-small);
  }
  @media (max-width: 640px) {
    .section-head > :global(input) {
      flex: 1;
      width: 0;
    }
  }
  .sized {
    position: relative;
    display: block;
  }
  .bar {
    position: absolute;
    right: 0;
    bottom: -2px;
    height: 2px;
    background: var(--closed);
  }
</style>
