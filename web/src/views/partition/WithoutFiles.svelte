<!-- A partition whose files are not open on this broker: its records, its replicas, and where to see the files. -->
<script lang="ts">
  import Note from '../../components/common/Note.svelte';
  import Tabs from '../../components/common/Tabs.svelte';
  import * as api from '../../lib/api';
  import { keysChoosePartition, visible } from '../../lib/contents';
  import { subject } from '../../lib/about.svelte';
  import { every } from '../../lib/every.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { href, type Query } from '../../lib/router';
  import RecordsTab from './RecordsTab.svelte';
  import ReplicasTab from './ReplicasTab.svelte';

  interface Props {
    topic: string;
    partition: number;
    tab: string;
    query: Query;
    /** Whether this broker has a replica, which is held for repair or is still loading. */
    isClosed: boolean;
  }
  const { topic, partition, tab, query, isClosed }: Props = $props();

  const loaded = loader((signal) => api.location({ topic, partition }, signal));
  every(2000, () => loaded.refresh());
  const found = $derived(loaded.value);
  const holders = $derived(found?.holders.filter((holder) => holder.broker !== subject.value?.node_id) ?? []);

  const problem = $derived(found === null ? (loaded.error?.message ?? null) : found.problem);
  // The replicas show how a repair is going, and why there is no leader.
  const now = $derived(tab === 'replicas' || (tab !== 'records' && isClosed) ? 'replicas' : 'records');
  const place = $derived(['topics', topic, partition]);
  const tabs = $derived([
    { id: 'records', title: 'Records', href: href(place, { tab: 'records' }) },
    { id: 'replicas', title: 'Replicas', href: href(place, { tab: 'replicas' }) },
  ]);
  const filesAt = (inspector: string): string =>
    inspector.replace(/\/$/, '') + href(place, { tab: tab === 'records' || tab === 'replicas' ? null : tab });
</script>

{#if holders.length > 0}
  <p>
    For its segments and indexes, open the inspector of
    {#each holders as { broker, host, inspector_url }, at (broker)}
      {at === 0 ? '' : ' or '}
      {#if inspector_url !== null}
        <a href={filesAt(inspector_url)} rel="noreferrer">broker {broker}</a>
      {:else}broker {broker}{host === null ? '' : ` on ${visible(host)}`}{/if}
    {/each}.
  </p>
{/if}
<Tabs label="Partition views" {tabs} {now} />
{#if now === 'replicas'}
  <ReplicasTab {topic} {partition} />
{:else if problem !== null}
  <Note kind="damaged">The records cannot be read: {visible(problem)}.</Note>
  <ReplicasTab {topic} {partition} />
{:else if found !== null}
  {@const keyed = keysChoosePartition(found.internal, found.topic_partitions)}
  <RecordsTab {topic} {partition} {query} {keyed} logStart={found.log_start ?? '0'} />
{/if}
