<!-- Inside a partition: its head, and one of its tabs. Each tab has an address. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Tabs from '../../components/common/Tabs.svelte';
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { keysChoosePartition, visible } from '../../lib/contents';
  import { every } from '../../lib/every.svelte';
  import { exactBytes } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { live } from '../../lib/live.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import BatchTab from './BatchTab.svelte';
  import { kWindowSegments, offsetOf, segmentOf, staleIn } from './choose';
  import CompactionTab from './CompactionTab.svelte';
  import IndexTab from './IndexTab.svelte';
  import LifeTab from './LifeTab.svelte';
  import LookupTab from './LookupTab.svelte';
  import MapTab from './MapTab.svelte';
  import Overview from './Overview.svelte';
  import RecordsTab from './RecordsTab.svelte';
  import RemoteTab from './RemoteTab.svelte';
  import ReplicasTab from './ReplicasTab.svelte';
  import RetentionTab from './RetentionTab.svelte';
  import WithoutFiles from './WithoutFiles.svelte';

  interface Props {
    topic: string;
    partition: number;
    tab: string;
    query: Query;
  }
  const { topic, partition, tab, query }: Props = $props();

  // Of a long log the address says which segments are shown: those around the chosen one, or around an offset.
  let isLong = $state(false);
  const around = $derived(isLong ? (offsetOf(query, 'segment') ?? offsetOf(query, 'around')) : null);
  const answer = loader(async (signal) => {
    const at = around;
    const log = await api.partition(
      { topic, partition, segments_limit: kWindowSegments, ...(at === null ? {} : { segments_at: at }) },
      signal,
    );
    isLong = log.segments_total > kWindowSegments;
    return { at, log };
  });
  const shown = $derived(answer.value?.log ?? null);
  const body = gradually(() => (shown === null ? 0 : 1), 1);
  const arrived = $derived(answer.value?.at === around || shown?.segments.some((one) => one.base === around) === true);

  // A new look at the directory when the log has changed, every two seconds at most; the numbers between come with the ticks.
  const kAgainMs = 2000;
  let askedMs = 0;
  let waiting: ReturnType<typeof setTimeout> | undefined;
  onMount(() => {
    const stop = live.watch({ topic, partition });
    return () => {
      stop();
      clearTimeout(waiting);
    };
  });
  $effect(() => {
    const tick = live.tick?.partition;
    if (!subject.isBroker || tick === null || tick === undefined || shown === null) return;
    const changed =
      tick.log_end !== shown.log_end ||
      tick.log_start !== shown.log_start ||
      tick.high_watermark !== shown.high_watermark ||
      tick.size_bytes !== shown.size_bytes ||
      tick.segments !== shown.segments_total;
    if (!changed || waiting !== undefined) return;
    waiting = setTimeout(
      () => {
        waiting = undefined;
        askedMs = performance.now();
        answer.refresh();
      },
      Math.max(0, askedMs + kAgainMs - performance.now()),
    );
  });
  // No tick tells of commits, settings and ages, nor of a directory that another broker writes.
  every(kAgainMs, () => {
    if (performance.now() - askedMs < kAgainMs) return;
    askedMs = performance.now();
    answer.refresh();
  });

  // The controllers hold the replicas of the metadata log; a broker only has a copy.
  const hasReplicas = $derived(subject.inCluster && topic !== '__cluster_metadata');
  const allTitles = [
    ['', 'Overview'],
    ['replicas', 'Replicas'],
    ['map', 'Segments'],
    ['remote', 'Remote storage'],
    ['batch', 'Batch'],
    ['index', 'Index'],
    ['records', 'Records'],
    ['lookup', 'Lookup'],
    ['retention', 'Retention'],
    ['compaction', 'Compaction'],
    ['life', 'Life of a record'],
  ] as const;
  const titles = $derived(
    allTitles.filter(([id]) => (id !== 'replicas' || hasReplicas) && (id !== 'remote' || shown?.tiered === true)),
  );
  const now = $derived(titles.some(([id]) => id === tab) ? tab : '');
  // The log is held for repair, or is still loading. The other replicas show how that is going.
  const isClosed = $derived(hasReplicas && subject.isBroker && answer.error?.status === 409);
  const hasNoLogHere = $derived(isClosed || (hasReplicas && answer.error?.status === 404));
  const passedOver = $derived([
    ...(now === tab || (tab === 'replicas' && subject.value === null) || (tab === 'remote' && shown === null)
      ? []
      : [`There is no tab named “${tab}”, so the overview is shown.`]),
    ...(shown === null || !arrived ? [] : staleIn(shown, now, query)),
  ]);
  // "The newest segment" is another one after each roll: the address names the one that is being looked at.
  $effect(() => {
    if (shown === null || !arrived || query['segment'] !== undefined || (now !== 'batch' && now !== 'index')) return;
    const base = segmentOf(shown, query)?.base;
    if (base !== undefined) untrack(() => setQuery({ segment: base }));
  });
  const kept = $derived({ segment: query['segment'], position: query['position'], offset: query['offset'] });
  const tabs = $derived(
    titles.map(([id, title]) => ({ id, title, href: href(['topics', topic, partition], { tab: id, ...kept }) })),
  );
  const kinds = {
    online: 'active',
    loading: null,
    offline: 'damaged',
    missing: 'damaged',
    stray: 'aborted',
    future: null,
    deleted: 'deleted',
    remote: null,
    held: 'going',
  } as const;
</script>

<svelte:head><title>{topic}-{partition} · Cordwood</title></svelte:head>

<div class="view">
  <div class="view-head">
    <nav class="crumbs" aria-label="Breadcrumb">
      <a href="/topics">Topics</a> / <a href={href(['topics', topic])}>{topic}</a> / {partition}
    </nav>
    <h1>{topic}-{partition}</h1>
    {#if shown !== null && !hasNoLogHere}
      <Badge kind={kinds[shown.state]} text={shown.state} />
      {#if hasReplicas && subject.isBroker}
        <Badge
          kind={null}
          text={shown.leader === subject.value?.node_id
            ? 'leader'
            : shown.leader === null
              ? 'no leader'
              : `follows broker ${shown.leader}`}
        />
      {/if}
      <span class="quiet"
        ><From of="The directory that holds this partition's files."><span class="mono">{shown.directory}</span></From
        ></span
      >
      <div class="summary">
        <From
          of="The offsets run from the log start offset to the last record. The size is the total of this broker’s .log files: {exactBytes(
            shown.size_bytes,
          )}. Each .log file is one segment.">{shown.says}</From
        >
      </div>
    {/if}
  </div>
  {#if hasNoLogHere}<Note kind={isClosed ? 'damaged' : 'closed'}>{visible(answer.error?.message ?? '')}.</Note>{:else}
    {#if answer.error !== null}<Problem
        error={answer.error}
        stale={shown !== null}
        retry={() => answer.reload()}
      />{/if}
    <Tabs label="Partition views" {tabs} {now} />{/if}
  {#each passedOver as one (one)}<Note kind="closed">{one}</Note>{/each}
  {#if hasNoLogHere}
    <WithoutFiles {topic} {partition} {tab} {query} {isClosed} />
  {:else if now === 'replicas'}
    <ReplicasTab {topic} {partition} />
  {:else if shown === null || !arrived || body.made === 0}
    {#if answer.error === null}<p class="quiet">Loading…</p>{/if}
  {:else if now === ''}
    <Overview {shown} />
  {:else if now === 'map'}
    <MapTab {shown} {query} reload={() => answer.reload()} />
  {:else if now === 'remote'}
    <RemoteTab {shown} />
  {:else if now === 'batch'}
    <BatchTab {shown} {query} />
  {:else if now === 'index'}
    <IndexTab {shown} {query} />
  {:else if now === 'records'}
    <RecordsTab
      {topic}
      {partition}
      {query}
      logStart={shown.log_start}
      keyed={keysChoosePartition(shown.internal, shown.topic_partitions)}
    />
  {:else if now === 'lookup'}
    <LookupTab {shown} {query} />
  {:else if now === 'retention'}
    <RetentionTab {shown} {query} />
  {:else if now === 'compaction'}
    <CompactionTab {shown} />
  {:else}
    <LifeTab {shown} {query} />
  {/if}
</div>

<style>
  .summary {
    flex-basis: 100%;
    max-width: 120ch;
  }
  .crumbs a {
    text-decoration: underline;
  }
</style>
