<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import * as api from '../lib/api';
  import { clock, subject } from '../lib/about.svelte';
  import { brokerList, isUnderReplicated } from '../lib/cluster';
  import { keysChoosePartition, visible } from '../lib/contents';
  import { every } from '../lib/every.svelte';
  import {
    bytes,
    bytesPerSecond,
    compareLongs,
    count,
    exactBytes,
    kUnknown,
    minus,
    offset,
    perSecond,
    plural,
  } from '../lib/format';
  import { gradually } from '../lib/gradually.svelte';
  import type { Kind } from '../lib/grammar';
  import { live } from '../lib/live.svelte';
  import { loader } from '../lib/loader.svelte';
  import { setQuery } from '../lib/navigation.svelte';
  import { href, type Query } from '../lib/router';
  import AddPartitions from '../components/actions/AddPartitions.svelte';
  import DeleteTopic from '../components/actions/DeleteTopic.svelte';
  import EditSettings from '../components/actions/EditSettings.svelte';
  import EmptyTopic from '../components/actions/EmptyTopic.svelte';
  import Maintain from '../components/actions/Maintain.svelte';
  import Produce from '../components/actions/Produce.svelte';
  import Badge from '../components/common/Badge.svelte';
  import From from '../components/common/From.svelte';
  import Note from '../components/common/Note.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Table from '../components/common/Table.svelte';
  import Tabs from '../components/common/Tabs.svelte';
  import FirstRecord from '../components/FirstRecord.svelte';
  import { kConditions } from '../components/integrity/conditions';
  import OffsetLine from '../components/OffsetLine.svelte';
  import Rates from '../components/Rates.svelte';
  import Settings from '../components/Settings.svelte';
  import TopicGroups from '../components/TopicGroups.svelte';
  import ScanTab from './topic/ScanTab.svelte';

  const { topic, query }: { topic: string; query: Query } = $props();

  const loaded = loader((signal) => api.topic({ topic }, signal));
  const value = $derived(loaded.value);
  const isGone = $derived(loaded.error?.status === 404);
  const sections = gradually(() => (value === null ? 0 : 2), 1);
  every(2000, () => loaded.refresh());
  onMount(() => live.chart(topic));

  const sumOf = (pick: (row: api.PartitionRow) => number | null): number =>
    (value?.partitions ?? []).reduce((total, row) => total + (pick(row) ?? 0), 0);

  $effect(() => {
    if (value === null || !subject.isBroker || live.state !== 'live') return;
    const records = sumOf((row) => row.records_per_second);
    const size = sumOf((row) => row.bytes_per_second);
    untrack(() => live.sample(topic, clock.now, records, size));
  });

  let dialog = $state<'produce' | 'partitions' | 'maintain' | 'settings' | 'empty' | 'delete' | null>(null);
  const tab = $derived(query['tab'] === 'search' || query['tab'] === 'follow' ? query['tab'] : '');
  const tabs = $derived(
    [
      { id: '', title: 'Overview' },
      { id: 'search', title: 'Search' },
      // Nothing arrives in a directory that no broker writes to.
      ...(subject.isBroker || subject.isGrowing ? [{ id: 'follow', title: 'Follow' }] : []),
    ].map((one) => ({ ...one, href: href(['topics', topic], { tab: one.id }) })),
  );
  const isBroker = $derived(subject.isBroker);
  const showsReplicas = $derived(subject.inCluster && topic !== '__cluster_metadata');

  type Row = api.PartitionRow;
  const order = $derived(query['order'] ?? 'partition');
  const recordsOf = (row: Row): bigint => (row.log_end === null ? 0n : minus(row.log_end, row.log_start));
  const isHealthy = (row: Row): boolean =>
    showsReplicas
      ? (row.state === 'online' || row.state === 'remote') && row.problem === null && !isUnderReplicated(row)
      : row.state === 'online' && row.condition === null;
  const rows = $derived.by(() => {
    const list = [...(value?.partitions ?? [])];
    const by: Record<string, (a: Row, b: Row) => number> = {
      records: (a, b) => Number(recordsOf(b) - recordsOf(a)),
      size: (a, b) => b.size_bytes - a.size_bytes,
      end: (a, b) => compareLongs(b.log_end ?? '-1', a.log_end ?? '-1'),
      state: (a, b) => Number(isHealthy(a)) - Number(isHealthy(b)),
    };
    const compare = by[order];
    return compare === undefined ? list : list.sort((a, b) => compare(a, b) || a.partition - b.partition);
  });

  const local = $derived(rows.filter((row) => row.state !== 'remote' && row.state !== 'held'));
  const counted = $derived(rows.filter((row) => row.log_end !== null));
  const least = $derived(
    counted.reduce<bigint | null>(
      (min, row) => (min === null || BigInt(row.log_start) < min ? BigInt(row.log_start) : min),
      null,
    ) ?? 0n,
  );
  const most = $derived(
    rows.reduce((max, row) => (row.log_end !== null && BigInt(row.log_end) > max ? BigInt(row.log_end) : max), 1n),
  );
  const records = $derived(rows.reduce((sum, row) => sum + recordsOf(row), 0n));
  const size = $derived(rows.reduce((sum, row) => sum + row.size_bytes, 0));
  const isTiered = $derived(rows.some((row) => row.remote_storage_bytes !== null));
  const stored = $derived(sumOf((row) => row.remote_storage_bytes));
  const bad = $derived(
    rows.filter((row) => row.problem !== null || !['online', 'future', 'remote'].includes(row.state)),
  );
  const policy = $derived(value?.settings.find((setting) => setting.name === 'cleanup.policy'));

  const deletes = $derived(
    policy?.value.includes('delete') === true &&
      value?.settings.some((one) => /^retention\.(ms|bytes)$/.test(one.name) && Number(one.value) >= 0) === true,
  );
  const compacted = $derived(policy?.value.includes('compact') === true);

  function stateKind(state: api.PartitionState): Kind | null {
    switch (state) {
      case 'online':
      case 'remote':
        return null;
      case 'loading':
      case 'future':
      case 'held':
        return 'going';
      case 'deleted':
        return 'deleted';
      case 'offline':
      case 'missing':
      case 'stray':
        return 'damaged';
    }
  }

  const says = $derived.by(() => {
    if (value === null) return '';
    const what = `${plural(counted.length, 'partition')} ${counted.length === 1 ? 'holds' : 'hold'} ${compacted ? 'at most ' : ''}${plural(records, 'record')}`;
    const space = local.length < rows.length ? `. This broker has ${count(local.length)} of them, in` : ' in';
    const how =
      compacted && !deletes
        ? 'Compaction keeps the latest record of each key'
        : compacted
          ? 'Compaction keeps the latest record of each key, and retention deletes old segments'
          : deletes
            ? 'Retention deletes old segments'
            : 'Retention deletes nothing';
    const uncounted = rows.length - counted.length;
    const others = uncounted === 0 ? '' : ` The offsets of ${count(uncounted)} more are unknown.`;
    return `${what}${space} ${bytes(size)}${isTiered ? ` on disk and ${bytes(stored)} in remote storage` : ''}.${others} ${how}.`;
  });

  const replicaColumns = [
    { id: 'replicas', label: 'Replicas', width: '84px', wide: true, from: 'The preferred leader is first.' },
    { id: 'isr', label: 'ISR', width: '84px', wide: true, from: 'The in-sync replicas.' },
    { id: 'eligible', label: 'ELR', width: '56px', wide: true, from: 'The eligible leader replicas.' },
    {
      id: 'lag',
      label: 'Follower lag',
      width: '100px',
      number: true,
      wide: true,
      from: 'The largest known lag of a follower, in offsets. Only the leader knows that of every follower.',
    },
  ];
  // These make room for the columns above. The partition's own page has their numbers.
  const kLeftOutInCluster = ['line', 'segments', 'records'];
  const kNeedFiles = ['size', 'stored', 'segments', 'rate'];

  const columns = $derived(
    [
      { id: 'partition', label: 'Partition', width: '84px', sorts: true },
      {
        id: 'state',
        label: 'State',
        width: showsReplicas ? '146px' : '92px',
        ...(showsReplicas ? { narrow: '140px' } : {}),
        sorts: true,
        from: 'Whether the partition is available.',
      },
      ...(isBroker || showsReplicas
        ? [
            {
              id: 'leader',
              label: 'Leader',
              width: '78px',
              number: true,
              wide: true,
              from: 'The leader’s node id and the leader epoch.',
            },
          ]
        : []),
      ...(showsReplicas ? replicaColumns : []),
      {
        id: 'start',
        label: 'Log start',
        width: '110px',
        number: true,
        wide: true,
        from: 'The first offset that can be read.',
      },
      {
        id: 'line',
        label: 'Offsets',
        wide: true,
        from: 'The range from log start to log end. All partitions use the same scale.',
      },
      ...(isBroker
        ? [
            {
              id: 'hw',
              label: 'High watermark',
              width: '118px',
              number: true,
              wide: true,
              from: 'Consumers can read up to this offset.',
            },
          ]
        : []),
      {
        id: 'end',
        label: 'Log end',
        width: '110px',
        number: true,
        sorts: true,
        from: 'The offset that the next record will get.',
      },
      {
        id: 'records',
        label: 'Records',
        width: '104px',
        number: true,
        sorts: true,
        wide: true,
        from: 'The log end minus the log start. A compacted partition may have fewer records.',
      },
      {
        id: 'size',
        label: isTiered ? 'Local size' : 'Size',
        width: isTiered ? '100px' : '88px',
        number: true,
        sorts: true,
        from: 'The size of its .log files.',
      },
      ...(isTiered
        ? [
            {
              id: 'stored',
              label: 'Remote size',
              width: '100px',
              number: true,
              wide: true,
              from: 'The size of its segments in remote storage.',
            },
          ]
        : []),
      {
        id: 'segments',
        label: 'Segments',
        width: '78px',
        number: true,
        wide: true,
        from: 'The number of its .log files.',
      },
      ...(isBroker
        ? [
            {
              id: 'rate',
              label: 'Bytes/s',
              width: '92px',
              number: true,
              wide: true,
              from: 'Bytes written over the last few seconds.',
            },
          ]
        : []),
    ]
      .filter((column) => !showsReplicas || !kLeftOutInCluster.includes(column.id))
      .map((column) =>
        showsReplicas && column.id === 'partition' ? { id: 'partition', label: 'Partition', sorts: true } : column,
      ),
  );
  // On a narrow window the one flexible column is the first.
</script>

<div class="view">
  <div class="view-head">
    <nav class="crumbs" aria-label="Breadcrumb"><a href="/topics">Topics</a> /</nav>
    <h1>{topic}</h1>
    {#if value?.internal === true}<Badge
        kind={null}
        text="internal"
        from="Brokers keep their own state in this topic. It cannot be changed from here."
      />{/if}
    {#if subject.actions && value !== null && !isGone && !value.internal}
      <div class="actions" class:wide={tab !== ''} role="group" aria-label="Actions">
        <button type="button" onclick={() => (dialog = 'produce')}>Produce a record…</button>
        <button type="button" onclick={() => (dialog = 'partitions')}>Add partitions…</button>
        <button type="button" onclick={() => (dialog = 'maintain')}>Roll, retain, compact…</button>
        <button type="button" onclick={() => (dialog = 'settings')}>Edit settings…</button>
        <button type="button" onclick={() => (dialog = 'empty')}>Empty…</button>
        <button type="button" onclick={() => (dialog = 'delete')}>Delete…</button>
      </div>
    {/if}
  </div>

  {#if loaded.error !== null}
    <Problem
      error={loaded.error}
      title={isGone ? `There is no topic ${topic}` : 'Cannot load the topic'}
      stale={value !== null}
      retry={() => loaded.reload()}
    >
      {#if isGone}<p>
          It may have been deleted, or the link may be for another broker. <a href="/topics">All topics</a>
        </p>{/if}
    </Problem>
  {/if}

  {#if value !== null}<Tabs label="Topic views" {tabs} now={tab} />{/if}

  {#if value !== null && tab !== ''}
    {#key tab}<ScanTab {topic} keyed={keysChoosePartition(value.internal, rows.length)} kind={tab} {query} />{/key}
  {:else if value !== null}
    {#if isBroker && !isGone && !value.internal && bad.length === 0 && rows.every((row) => row.log_end === '0')}<FirstRecord
        {topic}
      />{/if}
    <dl class="facts">
      <div>
        <dt>records</dt>
        <dd>
          <From
            of="The log end minus the log start, summed over the partitions. A compacted topic may have fewer records."
            >{counted.length < rows.length ? '≥ ' : compacted ? '≤ ' : ''}{count(records)}</From
          >
        </dd>
      </div>
      <div>
        <dt>{isTiered ? 'local size' : 'size'}</dt>
        <dd><From of="{exactBytes(size)} in .log files.">{bytes(size)}</From></dd>
      </div>
      {#if isTiered}<div>
          <dt>remote size</dt>
          <dd>
            <From of="{exactBytes(stored)} in remote storage. A segment can be both local and remote."
              >{bytes(stored)}</From
            >
          </dd>
        </div>{/if}
      <div>
        <dt>partitions</dt>
        <dd><From of="From the cluster metadata.">{count(rows.length)}</From></dd>
      </div>
      {#if policy !== undefined}<div>
          <dt>cleanup</dt>
          <dd><From of="cleanup.policy={policy.value} (source: {policy.source})">{policy.value}</From></dd>
        </div>{/if}
      {#if value.topic_id !== null}<div class="wide">
          <dt>topic id</dt>
          <dd class="mono id">
            <From of="From the cluster metadata. Each partition also stores it in partition.metadata."
              >{value.topic_id}</From
            >
          </dd>
        </div>{/if}
    </dl>
    {#if isBroker}<section class="section" aria-label="Rates">
        <Rates
          rates={live.watched}
          {topic}
          of={topic}
          first={{ records: sumOf((row) => row.records_per_second), bytes: sumOf((row) => row.bytes_per_second) }}
        />
      </section>{/if}

    {#if sections.made >= 1}
      <section class="section" aria-labelledby="partitions">
        <div class="section-head">
          <h2 id="partitions">Partitions</h2>
          <Sentence>
            {says}
            {#if !showsReplicas}<span class="of-bars"
                >In the bars, deleted offsets are outlined and the coloured edge is the log end.</span
              >{/if}
          </Sentence>
        </div>
        {#each bad.slice(0, 5) as row, at (at)}
          <Note kind={stateKind(row.state) ?? 'damaged'}>
            <a href={href(['topics', topic, row.partition])}>{topic}-{row.partition}</a>: {visible(
              row.problem ?? `it is ${row.state}.`,
            )}
          </Note>
        {/each}
        {#if bad.length > 5}<p class="quiet">
            {plural(bad.length - 5, 'more partition has', 'more partitions have')} problems. Sort by state to see them.
          </p>{/if}
        <Table
          label="Partitions of {topic}"
          {columns}
          total={rows.length}
          row={(index) => rows[index]}
          key={(row: Row) => row.partition}
          open={(row: Row) => href(['topics', topic, row.partition])}
          sort={{ id: order, descending: order !== 'partition' }}
          onsort={(id) => setQuery({ order: id === 'partition' ? null : id })}
          cellFrom={(row: Row, id: string) => {
            if (id === 'partition') return row.directory;
            if (row.state === 'remote' && id === 'state') return 'This broker has no replica of the partition.';
            if (id === 'end' && row.offsets_problem !== null) return visible(row.offsets_problem);
            if (id === 'end' && row.offsets_from !== null) return `The high watermark of broker ${row.offsets_from}.`;
            if (id === 'size') return `${exactBytes(row.size_bytes)} in .log files.`;
            if (id === 'state' && row.problem !== null) return visible(row.problem);
            if (id === 'leader')
              return `leader ${row.leader ?? 'none'}, epoch ${row.leader_epoch ?? kUnknown}\nreplicas ${row.replicas.join(', ')}\nin sync ${row.isr.join(', ')}`;
            return undefined;
          }}
          empty="The topic has no partitions."
        >
          {#snippet cell(row, id)}
            {#if id === 'partition'}<a href={href(['topics', topic, row.partition])} tabindex="-1">{row.partition}</a>
            {:else if id === 'state'}
              {@const kind = stateKind(row.state)}
              {#if row.condition !== null}<Badge {...kConditions[row.condition]} from="" />
              {:else if showsReplicas && kind === null && row.leader === null}<Badge
                  kind="damaged"
                  text="no leader"
                  from=""
                />
              {:else if showsReplicas && kind === null && row.problem === null && isUnderReplicated(row)}<Badge
                  kind="going"
                  text="under-replicated"
                  from=""
                />
              {:else if kind === null && row.problem === null}<span class="quiet">{row.state}</span>{:else}<Badge
                  kind={kind ?? 'damaged'}
                  text={kind === null ? 'corrupt' : row.state}
                  from=""
                />{/if}
            {:else if id === 'leader'}{row.leader ?? kUnknown} / {row.leader_epoch ?? kUnknown}
            {:else if id === 'replicas'}{brokerList(row.replicas)}
            {:else if id === 'isr'}{brokerList(row.isr)}
            {:else if id === 'eligible'}{row.eligible.join(', ')}
            {:else if id === 'lag'}{offset(row.follower_lag)}
            {:else if (row.state === 'remote' || row.state === 'held') && (row.log_end === null || kNeedFiles.includes(id))}{kUnknown}
            {:else if id === 'start'}{offset(row.log_start)}
            {:else if id === 'line'}
              {#if row.log_end !== null}
                <OffsetLine
                  start={row.log_start}
                  end={row.log_end}
                  {least}
                  {most}
                  label="offsets {offset(row.log_start)} to {offset(row.log_end)}"
                />
              {/if}
            {:else if id === 'hw'}{offset(row.high_watermark)}
            {:else if id === 'end'}{offset(row.log_end)}
            {:else if id === 'records'}{row.log_end === null
                ? kUnknown
                : `${compacted ? '≤ ' : ''}${count(recordsOf(row))}`}
            {:else if id === 'size'}{bytes(row.size_bytes)}
            {:else if id === 'stored'}{bytes(row.remote_storage_bytes)}
            {:else if id === 'segments'}{count(row.segments)}
            {:else if id === 'rate'}<span
                class:quiet={row.bytes_per_second === 0}
                data-from={perSecond(row.records_per_second) + ' records'}>{bytesPerSecond(row.bytes_per_second)}</span
              >
            {/if}
          {/snippet}
        </Table>
      </section>
    {/if}

    {#if sections.made >= 2}
      <TopicGroups {topic} />

      <section class="section" aria-labelledby="settings">
        <div class="section-head">
          <h2 id="settings">Settings</h2>
          <Sentence text="The log settings in effect for this topic, and the source of each value." />
        </div>
        <Settings settings={value.settings} />
      </section>
    {/if}
  {/if}
</div>

{#if dialog === 'produce'}
  <Produce {topic} partitions={rows.length} onclose={() => (dialog = null)} ondone={() => loaded.reload()} />
{:else if dialog === 'partitions'}
  <AddPartitions
    {topic}
    partitions={value?.partitions ?? []}
    onclose={() => (dialog = null)}
    ondone={() => loaded.reload()}
  />
{:else if dialog === 'maintain'}
  <Maintain {topic} partitions={rows.length} onclose={() => (dialog = null)} ondone={() => loaded.reload()} />
{:else if dialog === 'settings'}
  <EditSettings
    {topic}
    settings={value?.settings ?? []}
    onclose={() => (dialog = null)}
    ondone={() => loaded.reload()}
  />
{:else if dialog === 'empty'}
  <EmptyTopic {topic} partitions={rows.length} onclose={() => (dialog = null)} ondone={() => loaded.reload()} />
{:else if dialog === 'delete'}
  <DeleteTopic {topic} partitions={rows.length} sizeBytes={size} onclose={() => (dialog = null)} />
{/if}

<style>
  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    margin-left: auto;
  }
  .id {
    font-size: var(--text);
  }
  @media (max-width: 640px) {
    .actions {
      margin-left: 0;
      flex-basis: 100%;
    }
    .of-bars,
    .wide {
      display: none !important;
    }
  }
</style>
