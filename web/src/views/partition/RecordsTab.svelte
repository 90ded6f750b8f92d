<!-- Records in order, from an offset on or below one. The partition may be on another broker. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import FormatChooser from '../../components/records/FormatChooser.svelte';
  import { formatsOf, formOf } from '../../components/records/formats';
  import * as api from '../../lib/api';
  import { exactBytes, offset, parseOffset, plural } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { offsetOf } from './choose';
  import RecordRow from './RecordRow.svelte';

  interface Props {
    topic: string;
    partition: number;
    logStart: string;
    /** See keysChoosePartition(). */
    keyed: boolean;
    query: Query;
  }
  const props: Props = $props();

  const kPage = 50;
  const kBeyondEnd = '9223372036854775807';
  // These are derived, so that a new look at the partition does not load the records again.
  const topic = $derived(props.topic);
  const partition = $derived(props.partition);
  const query = $derived(props.query);
  const wanted = $derived(offsetOf(query));
  const start = $derived(wanted ?? untrack(() => props.logStart));
  const before = $derived(query['before'] === 'end' ? kBeyondEnd : offsetOf(query, 'before'));
  const formats = $derived(formatsOf(query));
  const answer = loader((signal) =>
    api.records(
      { topic, partition, limit: kPage, ...formats, ...(before === null ? { offset: start } : { before }) },
      signal,
    ),
  );
  const page = $derived(answer.value);
  const listed = gradually(() => page?.rows.length ?? 0, 8, 4);
  const to = (parameters: Record<string, string | number | undefined>): string =>
    href(['topics', topic, partition], {
      as: query['as'],
      keys: query['keys'],
      values: query['values'],
      ...parameters,
    });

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
    else setQuery({ offset: value, before: null }, { replace: false });
  }
  const title = $derived.by(() => {
    if (before === null) return `Records from offset ${offset(start)}`;
    return before === kBeyondEnd ? 'The newest records' : `Records before offset ${offset(before)}`;
  });
</script>

<section class="section" aria-labelledby="records">
  <div class="section-head">
    <h2 id="records">{title}</h2>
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
    <FormatChooser {query} />
  </div>
  <p class="pages">
    <a href={to({ tab: 'records', offset: page?.log_start ?? props.logStart })}>first</a>
    {#if page?.previous}<a href={to({ tab: 'records', before: page.previous })}>← previous</a>{/if}
    {#if page?.next}<a href={to({ tab: 'records', offset: page.next })}>next →</a>{/if}
    <a href={to({ tab: 'records', before: 'end' })}>last</a>
    {#if page !== null}<span class="quiet"
        >{plural(page.rows.length, 'record')}, {exactBytes(page.scanned_bytes)} read{page.read_from === null
          ? ''
          : ` from broker ${page.read_from}`}</span
      >{/if}
  </p>
  {#if answer.error !== null}<Problem error={answer.error} stale={page !== null} retry={() => answer.reload()} />{/if}
  {#if page !== null}
    {#if page.incomplete}<Note kind="damaged">{page.says}</Note>{:else if page.says !== null}<Sentence
        text={page.says}
      />{/if}
    <ul>
      {#each page.rows.slice(0, listed.made) as record (record.offset)}
        <RecordRow
          {topic}
          {partition}
          keyed={props.keyed}
          {record}
          form={formOf(query)}
          {formats}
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
