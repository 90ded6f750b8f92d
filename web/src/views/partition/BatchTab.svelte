<!-- One batch: its header field by field beside its bytes, and its records. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import { headerBytes } from '../../draw/records';
  import * as api from '../../lib/api';
  import { keysChoosePartition } from '../../lib/contents';
  import { bytes, count, exactBytes, offset, percent, plural } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { go, setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { numberOf, segmentOf } from './choose';
  import RecordRow from './RecordRow.svelte';
  import { readable } from './show';

  const { shown, query }: { shown: api.Partition; query: Query } = $props();

  const segment = $derived(segmentOf(shown, query));
  const base = $derived(segment?.base ?? null);
  const position = $derived(numberOf(query, 'position') ?? 0);
  const from = $derived(numberOf(query, 'skip') ?? 0);
  const form = $derived(query['as'] === 'hex' || query['as'] === 'json' ? query['as'] : 'text');
  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const empty = $derived(segment === null || segment.size_bytes === 0);

  const answer = loader((signal) =>
    base === null || empty ? null : api.batch({ topic, partition, base, position, from, limit: 50 }, signal),
  );
  const batch = $derived(answer.value);
  const listed = gradually(() => batch?.records.length ?? 0, 8, 1);
  const to = (parameters: Record<string, string | number | undefined>): string =>
    href(['topics', topic, partition], { as: query['as'], ...parameters });
  const at = (place: number): string => to({ tab: 'batch', segment: base ?? '', position: place });

  let marked = $state<number | null>(null);
  let allBytes = $state(false);
  const pairs = $derived(batch === null ? [] : (batch.hex.match(/../g) ?? []));
  const headEnd = $derived(batch === null ? 0 : headerBytes(batch));
  const kFirst = 256;
  const seen = $derived(allBytes ? pairs.length : Math.min(pairs.length, kFirst));
  const lines = $derived(Array.from({ length: Math.ceil(seen / 16) }, (_, i) => i * 16));
  const dumped = gradually(() => lines.length, 8);
  /** Which field each byte belongs to; -1: the records. */
  const owner = $derived.by(() => {
    const list = new Int16Array(pairs.length).fill(-1);
    batch?.fields.forEach((field, number) => list.fill(number, field.at, field.at + field.size_bytes));
    return list;
  });
  const told = $derived(marked === null ? null : (batch?.fields[marked] ?? null));

  function key(event: KeyboardEvent): void {
    if (event.altKey || event.ctrlKey || event.metaKey || batch === null) return;
    if (event.target instanceof Element && event.target.closest('input, select, textarea, [role=application]') !== null)
      return;
    if (event.key === '[' && batch.previous_position !== null) go(at(batch.previous_position));
    else if (event.key === ']' && batch.next_position !== null) go(at(batch.next_position));
  }

  const twoGroups = (hex: string): string => (hex.match(/../g) ?? []).join(' ');
</script>

<svelte:window onkeydown={key} />

{#if answer.error !== null}<Problem error={answer.error} stale={batch !== null} retry={() => answer.reload()} />{/if}
{#if empty}
  <Sentence text="This segment is empty, so there is no batch to show." />
{:else if batch !== null}
  <section class="section" aria-labelledby="batch">
    <div class="section-head">
      <h2 id="batch">
        {batch.base === batch.last
          ? `Batch with offset ${offset(batch.base)}`
          : `Batch with offsets ${offset(batch.base)} to ${offset(batch.last)}`}
      </h2>
      {#if !batch.checksum_ok}<Badge kind="damaged" text="checksum mismatch" />{/if}
      {#if batch.withheld}<span class="quiet">bytes withheld</span>{/if}
      {#if batch.aborted}<Badge kind="aborted" />{/if}
      <span class="quiet">
        <From of="The position of the batch in {base?.padStart(20, '0')}.log.">byte {count(batch.position)}</From>
      </span>
      <span class="quiet"><From of="The batchLength field plus 12 bytes.">{exactBytes(batch.size_bytes)}</From></span>
      <span class="quiet"
        ><From of="The entries of {base?.padStart(20, '0')}.index."
          >{batch.indexed ? 'has an index entry' : 'has no index entry'}</From
        ></span
      >
      <span class="right steps">
        {#if batch.previous_position !== null}<a href={at(batch.previous_position)} aria-keyshortcuts="[">← previous</a
          >{:else}<span class="quiet">← first</span>{/if}
        <a
          href={to({
            tab: 'map',
            segment: base ?? '',
            position: batch.position,
            from: Math.max(0, batch.position - batch.size_bytes * 2),
            to: batch.position + batch.size_bytes * 3,
          })}>show in segment</a
        >
        {#if batch.next_position !== null}<a href={at(batch.next_position)} aria-keyshortcuts="]">next →</a>{:else}<span
            class="quiet">last →</span
          >{/if}
      </span>
    </div>
    <Sentence text={batch.says} />
    {#if batch.problem !== null}<Note kind="damaged">{batch.problem}</Note>{/if}

    <div class="sides">
      <div class="fields">
        <table>
          <caption class="visually-hidden">The header, field by field</caption>
          <thead>
            <tr
              ><th scope="col" class="number">byte</th><th scope="col">field</th><th scope="col">bytes</th><th
                scope="col">value</th
              ></tr
            >
          </thead>
          <tbody>
            {#each batch.fields as field, i (field.at)}
              <tr
                class:marked={marked === i}
                tabindex="0"
                onpointerenter={() => (marked = i)}
                onpointerleave={() => (marked = null)}
                onfocus={() => (marked = i)}
                onblur={() => (marked = null)}
              >
                <td class="number quiet">{field.at}</td>
                <th scope="row">{field.name}</th>
                <td class="mono">{twoGroups(field.hex)}</td>
                <td class="value">{field.value}</td>
              </tr>
            {/each}
          </tbody>
        </table>
        <p class="told" aria-live="polite">
          {#if told !== null}<b>{told.name}</b>: {told.says}{:else}<span class="quiet"
              >Hover over a field or its bytes to see what it means.</span
            >{/if}
        </p>
      </div>
      <div class="bytes">
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <div
          class="dump mono"
          role="region"
          tabindex="0"
          aria-label="The first {count(seen)} bytes of the batch in hex. The table lists the header fields."
        >
          {#each lines.slice(0, dumped.made) as line (line)}
            <div class="line">
              <span class="quiet">{line.toString(16).padStart(4, '0')}</span>
              <span class="pairs"
                >{#each pairs.slice(line, Math.min(line + 16, seen)) as pair, j (j)}{@const byte =
                    line + j}{@const field = owner[byte] ?? -1}<span
                    class="byte"
                    class:odd={field >= 0 && field % 2 === 1}
                    class:head={field >= 0}
                    class:marked={field >= 0 && field === marked}
                    onpointerenter={() => (marked = field >= 0 ? field : null)}
                    onpointerleave={() => (marked = null)}
                    role="presentation">{pair}</span
                  >{/each}</span
              >
              <span class="text" aria-hidden="true"
                >{pairs
                  .slice(line, Math.min(line + 16, seen))
                  .map(readable)
                  .join('')}</span
              >
            </div>
          {/each}
        </div>
        <p class="quiet small">
          The header takes {exactBytes(headEnd)} and is followed by {exactBytes(batch.compressed_bytes)} of records{#if batch.inflated_bytes !== null && batch.inflated_bytes !== batch.compressed_bytes},
            {exactBytes(batch.inflated_bytes)} uncompressed ({percent(
              batch.compressed_bytes / Math.max(1, batch.inflated_bytes),
            )}){/if}.
          {#if pairs.length > kFirst}<button type="button" onclick={() => (allBytes = !allBytes)}
              >{allBytes ? `Show only the first ${kFirst} bytes` : `Show ${bytes(pairs.length)}`}</button
            >{/if}
        </p>
      </div>
    </div>
  </section>

  <section class="section" aria-labelledby="records">
    <div class="section-head">
      <h2 id="records">{plural(batch.records_total, 'record')}</h2>
      {#if batch.records_total > batch.records.length}
        <span class="quiet">{count(from + 1)} to {count(from + batch.records.length)}</span>
        {#if from > 0}<a
            href={to({
              tab: 'batch',
              segment: base ?? '',
              position: batch.position,
              skip: Math.max(0, from - 50) || undefined,
            })}>← previous</a
          >{/if}
        {#if from + batch.records.length < batch.records_total}<a
            href={to({ tab: 'batch', segment: base ?? '', position: batch.position, skip: from + 50 })}>next →</a
          >{/if}
      {/if}
      <label class="right"
        >show as <select
          value={form}
          onchange={(event) =>
            setQuery({ as: event.currentTarget.value === 'text' ? null : event.currentTarget.value })}
        >
          <option value="text">text</option><option value="json">JSON</option><option value="hex">hex</option>
        </select></label
      >
    </div>
    <ul>
      {#each batch.records.slice(0, listed.made) as record (record.offset)}
        <RecordRow
          topic={shown.topic}
          partition={shown.partition}
          keyed={keysChoosePartition(shown.internal, shown.topic_partitions)}
          {record}
          {form}
          batch={null}
          life={to({ tab: 'life', offset: record.offset, segment: base ?? '', position: batch.position })}
        />
      {:else}<li class="quiet">
          {batch.records_total === 0
            ? 'Compaction removed all records from this batch and kept the header to preserve its offsets.'
            : 'The records cannot be read.'}
        </li>{/each}
    </ul>
  </section>
{:else if answer.error === null}
  <p class="quiet">Loading…</p>
{/if}

<style>
  .steps {
    display: flex;
    gap: 14px;
  }
  .sides {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, max-content);
    gap: 12px 28px;
    align-items: start;
  }
  .fields {
    min-width: 0;
    overflow-x: auto;
  }
  table {
    width: 100%;
    border-collapse: collapse;
  }
  th,
  td {
    padding: 2px 10px 2px 4px;
    text-align: left;
    vertical-align: top;
    border-bottom: 1px solid var(--line);
    font-weight: 400;
  }
  thead th {
    color: var(--ink-2);
    font-size: var(--text-small);
    border-bottom-color: var(--line-strong);
  }
  tbody th {
    white-space: nowrap;
  }
  td.number,
  th.number {
    text-align: right;
  }
  td.mono {
    color: var(--ink-2);
  }
  .value {
    overflow-wrap: anywhere;
  }
  tr.marked td,
  tr.marked th {
    background: var(--select);
  }
  tr:focus-visible {
    outline-offset: -2px;
  }
  .told {
    margin-top: 6px;
    min-height: 3em;
  }
  .dump {
    max-height: 420px;
    overflow: auto;
  }
  .line {
    display: flex;
    gap: 12px;
    white-space: pre;
    line-height: 19px;
  }
  .pairs {
    min-width: 352px;
  }
  .byte {
    display: inline-block;
    width: 22px;
    text-align: center;
  }
  .head {
    background: var(--ground-3);
  }
  .head.odd {
    background: var(--closed-soft);
    box-shadow: inset 0 -2px 0 var(--line-strong);
  }
  .byte.marked {
    background: var(--link);
    color: var(--ground);
  }
  .text {
    color: var(--ink-2);
  }
  .bytes p {
    margin-top: 6px;
  }
  @media (max-width: 1080px) {
    .sides {
      grid-template-columns: minmax(0, 1fr);
    }
  }
  @media (max-width: 640px) {
    .pairs {
      min-width: 0;
      width: 272px;
    }
    .byte {
      width: 17px;
    }
    .text {
      display: none;
    }
    .line {
      gap: 6px;
    }
  }
</style>
