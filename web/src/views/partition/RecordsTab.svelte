<!-- Records in order, from an offset on. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import * as api from '../../lib/api';
  import { keysChoosePartition } from '../../lib/contents';
  import { exactBytes, offset, parseOffset, plural } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { offsetOf } from './choose';
  import RecordRow from './RecordRow.svelte';

  const { shown, query }: { shown: api.Partition; query: Query } = $props();

  const kPage = 50;
  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const wanted = $derived(offsetOf(query));
  const start = $derived(wanted ?? untrack(() => shown.log_start));
  const form = $derived(query['as'] === 'hex' || query['as'] === 'json' ? query['as'] : 'text');
  const answer = loader((signal) => api.records({ topic, partition, offset: start, limit: kPage }, signal));
  const page = $derived(answer.value);
  const listed = gradually(() => page?.rows.length ?? 0, 8, 4);
  const to = (parameters: Record<string, string | number | undefined>): string =>
    href(['topics', topic, partition], { as: query['as'], ...parameters });

  let typed = $state(untrack(() => start));
  let bad = $state<string | null>(null);
  $effect(() => {
    typed = start;
    bad = null;
  });
  function jump(event: SubmitEvent): void {
    event.preventDefault();
    const value = parseOffset(typed);
    if (value === null) bad = 'Enter the offset as a whole number, 0 or greater.';
    else setQuery({ offset: value }, { replace: false });
  }
  const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);
  const before = $derived(max(BigInt(shown.log_start), BigInt(start) - BigInt(kPage)).toString());
  const last = $derived(max(BigInt(shown.log_start), BigInt(shown.log_end) - BigInt(kPage)).toString());
</script>

<section class="section" aria-labelledby="records">
  <div class="section-head">
    <h2 id="records">Records from offset {offset(start)}</h2>
    <form onsubmit={jump}>
      <label
        >go to offset <input
          size="12"
          inputmode="numeric"
          autocomplete="off"
          bind:value={typed}
          aria-invalid={bad !== null}
          aria-describedby="bad-offset"
        /></label
      >
      <button type="submit">Go</button>
    </form>
    <span id="bad-offset" class="bad" role="status">{bad ?? ''}</span>
    <label class="right"
      >show as <select
        value={form}
        onchange={(event) => setQuery({ as: event.currentTarget.value === 'text' ? null : event.currentTarget.value })}
      >
        <option value="text">text</option><option value="json">JSON</option><option value="hex">hex</option>
      </select></label
    >
  </div>
  <p class="pages">
    <a href={to({ tab: 'records', offset: shown.log_start })}>first</a>
    <a href={to({ tab: 'records', offset: before })}>← previous</a>
    {#if page?.next}<a href={to({ tab: 'records', offset: page.next })}>next →</a>{/if}
    <a href={to({ tab: 'records', offset: last })}>last</a>
    {#if page !== null}<span class="quiet"
        >{plural(page.rows.length, 'record')}, {exactBytes(page.scanned_bytes)} read</span
      >{/if}
  </p>
  {#if answer.error !== null}<Problem error={answer.error} stale={page !== null} retry={() => answer.reload()} />{/if}
  {#if page !== null}
    {#if page.says !== null}<Sentence text={page.says} />{/if}
    <ul>
      {#each page.rows.slice(0, listed.made) as record (record.offset)}
        <RecordRow
          keyed={keysChoosePartition(shown.internal, shown.topic_partitions)}
          {record}
          {form}
          batch={to({ tab: 'batch', segment: record.segment, position: record.position })}
          life={to({ tab: 'life', offset: record.offset, segment: record.segment, position: record.position })}
        />
      {/each}
    </ul>
    {#if page.next !== null && page.rows.length > 8}<p>
        <a href={to({ tab: 'records', offset: page.next })}>next →</a>
      </p>{/if}
  {/if}
</section>

<style>
  form {
    display: flex;
    gap: 6px;
    align-items: baseline;
  }
  .pages {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 14px;
  }
  .bad {
    color: var(--damaged-ink);
  }
</style>
