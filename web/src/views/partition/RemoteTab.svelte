<!-- The segments of a tiered partition in remote storage, newest first. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import Badge from '../../components/common/Badge.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Table from '../../components/common/Table.svelte';
  import { kRemoteSigns } from '../../draw/tiers';
  import * as api from '../../lib/api';
  import { ago, bytes, exactBytes, minus, offset, time } from '../../lib/format';
  import { Paged } from '../../lib/paged.svelte';
  import { href } from '../../lib/router';
  import TierSection from './TierSection.svelte';

  const { shown }: { shown: api.Partition } = $props();

  const list = new Paged<api.RemoteSegmentRow>((from, limit, signal) =>
    api.remoteSegments({ topic: shown.topic, partition: shown.partition, from, limit }, signal),
  );
  $effect(() => {
    void shown.now_ms;
    untrack(() => list.refresh());
  });
  onMount(() => () => list.stop());

  const records = (one: api.RemoteSegmentRow): string =>
    href(['topics', shown.topic, shown.partition], { tab: 'records', offset: one.base });
  function tip(one: api.RemoteSegmentRow, id: string): string | undefined {
    if (id === 'size') return `${exactBytes(one.size_bytes)}, before any compression or encryption.`;
    if (id === 'state')
      return `${kRemoteSigns[one.state].says}\nSet by broker ${one.broker}, ${ago(one.changed_ms, shown.now_ms)}.`;
    if (id === 'newest') return time(one.largest_timestamp_ms);
    if (id === 'epochs') return one.epochs.map((each) => `epoch ${each.epoch} from ${offset(each.start)}`).join('\n');
    return undefined;
  }
</script>

<TierSection {shown} />

<section class="section" aria-labelledby="remote-segments">
  <h2 id="remote-segments">Remote segments</h2>
  {#if list.error !== null}<Problem error={list.error} stale={list.total !== null} retry={() => list.refresh()} />{/if}
  {#if list.total !== null}
    <Table
      label="Remote segments, newest first"
      columns={[
        { id: 'base', label: 'first offset', width: '130px', narrow: '34%', number: true },
        { id: 'last', label: 'last offset', width: '130px', number: true, wide: true },
        { id: 'size', label: 'size', width: '90px', narrow: '28%', number: true },
        { id: 'state', label: 'state', width: '130px', narrow: '38%' },
        { id: 'newest', label: 'newest record', width: '150px', number: true, wide: true },
        { id: 'epochs', label: 'leader epochs', width: '120px', wide: true },
        { id: 'id', label: 'id', wide: true, from: 'The names of the segment’s objects contain this id.' },
      ]}
      total={list.total}
      row={(index) => list.row(index)}
      key={(_, index) => index}
      open={records}
      onneed={(from, to) => list.need(from, to)}
      cellFrom={tip}
      empty="No segment has been copied yet."
    >
      {#snippet cell(one, id)}
        {#if id === 'base'}<a href={records(one)} tabindex="-1">{offset(one.base)}</a>
        {:else if id === 'last'}{offset(minus(one.next, '1'))}
        {:else if id === 'size'}{bytes(one.size_bytes)}
        {:else if id === 'state'}<Badge kind={kRemoteSigns[one.state].look} text={one.state} from="" />
        {:else if id === 'newest'}{ago(one.largest_timestamp_ms, shown.now_ms)}
        {:else if id === 'epochs'}{one.epochs.map((each) => each.epoch).join(', ')}
        {:else}<span class="mono">{one.id}</span>{/if}
      {/snippet}
    </Table>
  {/if}
</section>
