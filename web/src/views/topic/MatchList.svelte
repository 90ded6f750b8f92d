<!-- Records of several partitions, each beside the number of its partition. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import type { Form, Formats } from '../../components/records/formats';
  import type { Match } from '../../lib/api';
  import { frameByFrame } from '../../lib/gradually.svelte';
  import { href } from '../../lib/router';
  import RecordRow from '../partition/RecordRow.svelte';

  const {
    topic,
    keyed,
    matches,
    form,
    formats,
    kind,
  }: {
    topic: string;
    keyed: boolean;
    matches: readonly Match[];
    form: Form;
    formats: Formats;
    kind: 'search' | 'follow';
  } = $props();

  // A follow adds rows at the top, so a shortened list would lose rows that are already on the page.
  const listed = frameByFrame(() => (kind === 'search' ? matches.length : 0), 8, 4);
  const shown = $derived(kind === 'search' ? matches.slice(0, listed.made) : matches);
</script>

<ul aria-label="Records">
  {#each shown as match (match)}
    {@const { partition, record, in_open_transaction, excerpt } = match}
    {@const place = ['topics', topic, partition]}
    <li class="match">
      <div class="partition">
        <a
          href={href(place, {
            tab: 'records',
            offset: record.offset,
            keys: formats.key_format,
            values: formats.value_format,
          })}>Partition {partition}</a
        >
        {#if in_open_transaction}
          <Badge kind={null} text="uncommitted" from="Its transaction was still open when the record was read." />
        {/if}
      </div>
      <ul>
        <RecordRow
          {topic}
          {partition}
          {record}
          {form}
          {formats}
          {keyed}
          {excerpt}
          life={href(place, { tab: 'life', offset: record.offset })}
          batch={href(place, { tab: 'batch', segment: record.segment, position: record.position })}
        />
      </ul>
    </li>
  {/each}
</ul>

<style>
  .match {
    display: grid;
    grid-template-columns: 108px minmax(0, 1fr);
    /* Rows outside the window are not laid out, which keeps a busy topic cheap to follow. */
    content-visibility: auto;
    contain-intrinsic-size: auto 76px;
  }
  .partition {
    padding: 6px 0 6px 3px;
    border-bottom: 1px solid var(--line);
  }
  @media (max-width: 640px) {
    .match {
      grid-template-columns: minmax(0, 1fr);
    }
    .partition {
      padding-bottom: 2px;
      border: 0;
    }
  }
</style>
