<!-- The entries of an index, beside what they point at. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import Table from '../../components/common/Table.svelte';
  import IndexLinks from '../../draw/IndexLinks.svelte';
  import * as api from '../../lib/api';
  import { count, exactBytes, offset, plural, time } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { numberOf, segmentOf } from './choose';
  import SegmentChooser from './SegmentChooser.svelte';

  const { shown, query }: { shown: api.Partition; query: Query } = $props();

  // Each is a row and a line of the drawing: as many as are made without keeping the page from answering.
  const kPage = 60;
  const segment = $derived(segmentOf(shown, query));
  const base = $derived(segment?.base ?? null);
  const kind = $derived<api.IndexKind>(query['kind'] === 'time' ? 'time' : 'offset');
  const from = $derived(numberOf(query, 'entry') ?? 0);
  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const answer = loader((signal) =>
    base === null ? null : api.index({ topic, partition, base, kind, from, limit: kPage }, signal),
  );
  const page = $derived(answer.value);
  const to = (parameters: Record<string, string | number | undefined>): string =>
    href(['topics', topic, partition], parameters);

  const columns = $derived([
    {
      id: 'number',
      label: 'entry',
      width: '70px',
      number: true,
      from: 'The entry’s position in the file divided by the entry size.',
    },
    {
      id: 'at',
      label: 'at byte',
      width: '90px',
      number: true,
      from: 'The entry’s position in the index file.',
      wide: true,
    },
    { id: 'hex', label: 'bytes', width: kind === 'time' ? '210px' : '160px', wide: true },
    ...(kind === 'time'
      ? [{ id: 'time', label: 'timestamp', width: '245px', from: 'The first 8 bytes: the largest timestamp so far.' }]
      : []),
    {
      id: 'offset',
      label: 'offset',
      width: '110px',
      number: true,
      from:
        kind === 'time'
          ? 'The base offset of the segment plus the last 4 bytes.'
          : 'The base offset of the segment plus the first 4 bytes.',
    },
    ...(kind === 'offset'
      ? [
          {
            id: 'position',
            label: 'points to byte',
            width: '120px',
            number: true,
            from: 'The last 4 bytes: a position in the .log file.',
          },
        ]
      : []),
    { id: 'says', label: 'meaning', wide: true },
  ]);
</script>

{#if segment === null}
  <Sentence text="This partition has no segments, so there is no index." />
{:else}
  <section class="section" aria-labelledby="chosen">
    <h2 id="chosen" class="visually-hidden">Choose a segment</h2>
    <SegmentChooser {shown} chosen={segment.base} tab="index" more={{ kind: query['kind'] }} />
  </section>
  <section class="section" aria-labelledby="entries">
    <div class="section-head">
      <h2 id="entries" class="mono">
        {page?.file ?? `${segment.base.padStart(20, '0')}.${kind === 'time' ? 'timeindex' : 'index'}`}
      </h2>
      {#if page !== null}
        <span
          ><From
            of="The size of the file divided by {kind === 'time'
              ? 12
              : 8}. The active segment's index is preallocated, so only the written entries count."
            >{plural(page.entries_total, 'entry', 'entries')}</From
          ></span
        >
        <span class="quiet"><From of="The length of the file.">{exactBytes(page.file_bytes)}</From></span>
      {/if}
      <label class="right"
        >index <select
          value={kind}
          onchange={(event) => setQuery({ kind: event.currentTarget.value === 'time' ? 'time' : null, entry: null })}
        >
          <option value="offset">by offset</option><option value="time">by time</option>
        </select></label
      >
    </div>
    <Sentence
      text={kind === 'offset'
        ? 'The offset index maps offsets to byte positions. It is sparse, with one entry for every index.interval.bytes of data. A lookup finds the last entry at or below the offset and scans the .log file from there.'
        : 'The time index maps timestamps to offsets. It is sparse too. Each entry means that no record up to its offset has a later timestamp.'}
    />
    {#if answer.error !== null}<Problem error={answer.error} stale={page !== null} retry={() => answer.reload()} />{/if}
    {#if page !== null}
      {#if page.problem !== null}<Note kind="damaged">{page.problem}</Note>{/if}
      {#if page.rows.length > 0 && segment.size_bytes > 0}
        <IndexLinks rows={page.rows} fileBytes={segment.size_bytes} total={page.entries_total} look={segment.state} />
        <Sentence
          text="The top row shows the entries in the table, in order. The bottom bar is the .log file, drawn to scale. A line connects each entry to {kind ===
          'offset'
            ? 'the position that it points to'
            : 'the batch for its offset'}."
        />
      {/if}
      {#if page.entries_total > kPage}
        <p class="pages">
          {#if from > 0}<a
              href={to({
                tab: 'index',
                segment: base ?? '',
                kind: query['kind'],
                entry: Math.max(0, from - kPage) || undefined,
              })}>← earlier</a
            >{/if}
          <span class="quiet"
            >entries {count(from)} to {count(from + page.rows.length - 1)} of {count(page.entries_total)}</span
          >
          {#if from + kPage < page.entries_total}<a
              href={to({ tab: 'index', segment: base ?? '', kind: query['kind'], entry: from + kPage })}>later →</a
            >{/if}
        </p>
      {/if}
      {#key kind}
        <Table
          label="Entries of {page.file}"
          {columns}
          total={page.rows.length}
          row={(i) => page.rows[i]}
          key={(one) => one.number}
          cell={entryCell}
          cellFrom={(one) => one.says}
          empty="This index has no entries yet. The first is added after index.interval.bytes of data."
        />
      {/key}
    {/if}
  </section>
{/if}

{#snippet entryCell(one: api.IndexEntry, id: string)}
  {#if id === 'number'}{count(one.number)}{:else if id === 'at'}{count(one.at)}{:else if id === 'hex'}<span class="mono"
      >{one.hex}</span
    >{:else if id === 'time'}{time(one.timestamp_ms)}{:else if id === 'offset'}{#if kind === 'time'}<a
        href={to({ tab: 'records', offset: one.offset })}>{offset(one.offset)}</a
      >{:else}{offset(one.offset)}{/if}{:else if id === 'position'}<a
      href={to({ tab: 'batch', segment: base ?? '', position: one.position ?? 0 })}>{count(one.position)}</a
    >{:else}{#if !one.fits}<Badge kind="damaged" text="mismatch" />{/if}
    {one.says}{/if}
{/snippet}

<style>
  .pages {
    display: flex;
    gap: 14px;
    flex-wrap: wrap;
  }
</style>
