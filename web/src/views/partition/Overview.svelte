<!-- A partition's directory as it is. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import Table from '../../components/common/Table.svelte';
  import Ago from '../../components/integrity/Ago.svelte';
  import FaultNote from '../../components/integrity/FaultNote.svelte';
  import OpenTransactions from '../../components/OpenTransactions.svelte';
  import Legend from '../../draw/Legend.svelte';
  import OffsetRows from '../../draw/OffsetRows.svelte';
  import type { Point, RowSpan } from '../../draw/rowSpans';
  import SegmentStrip from '../../draw/SegmentStrip.svelte';
  import { lanesOf } from '../../draw/strip';
  import type * as api from '../../lib/api';
  import {
    bytes,
    compareLongs,
    count,
    duration,
    exactBytes,
    offset,
    offsets,
    plural,
    settingFrom,
    settingMeans,
    time,
  } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { grammar, type Kind } from '../../lib/grammar';
  import { href } from '../../lib/router';
  import SegmentWindow from './SegmentWindow.svelte';
  import TierSection from './TierSection.svelte';

  const { shown }: { shown: api.Partition } = $props();

  const sections = gradually(() => 4, 1);
  const to = (parameters: Record<string, string | number>): string =>
    href(['topics', shown.topic, shown.partition], parameters);
  const plus = (value: string): string => (BigInt(value) + 1n).toString();

  const points = $derived.by(() => {
    const list: Point[] = [
      {
        name: 'log start',
        value: shown.log_start,
        from: 'the oldest offset that consumers can read, from log-start-offset-checkpoint or the oldest segment',
      },
      {
        name: 'high watermark',
        value: shown.high_watermark,
        from: 'all in-sync replicas have the records below it, so consumers can read them',
      },
      {
        name: 'last stable',
        value: shown.last_stable,
        from: 'no transaction below it is open, so read_committed consumers can read up to it',
      },
      { name: 'log end', value: shown.log_end, from: 'the offset that the next record will get' },
    ];
    if (shown.recovery_point !== null)
      list.push({
        name: 'recovery point',
        value: shown.recovery_point,
        from: 'every record below it has been flushed to disk (recovery-point-offset-checkpoint)',
      });
    return list;
  });

  const rows = $derived.by(() => {
    const list: { name: string; spans: RowSpan[] }[] = [];
    list.push({
      name: shown.tiered ? 'local segments' : 'segments',
      spans: shown.segments.map((one) => ({
        first: one.base,
        end: one.next,
        look: one.state === 'deleted' ? 'closed' : one.state,
        text: grammar[one.state].label,
        from: `${one.base}.log: ${offsets(one.base, one.next)}`,
      })),
    });
    if (shown.epochs.length > 0)
      list.push({
        name: 'leader epochs',
        spans: shown.epochs.map((one, i) => ({
          first: one.start,
          end: shown.epochs[i + 1]?.start ?? shown.log_end,
          look: 'closed',
          text: `epoch ${one.epoch}`,
          from: `leader-epoch-checkpoint: epoch ${one.epoch} starts at offset ${offset(one.start)}`,
        })),
      });
    for (const [name, transactions] of lanesOf(
      [...shown.transactions].sort((a, b) => compareLongs(a.producer_id, b.producer_id)),
      (one) => `producer ${one.producer_id}`,
      'others',
    ))
      list.push({
        name,
        spans: transactions.map((one) => ({
          first: one.first,
          end: one.last === null ? null : plus(one.last),
          look: one.aborted ? 'aborted' : one.last === null ? 'active' : 'control',
          text: one.aborted ? 'aborted' : one.last === null ? 'open' : 'committed',
          from: `${one.file}: producer ${one.producer_id}, from ${offset(one.first)}${one.last === null ? ', still open' : ` to its marker at ${offset(one.last)}`}`,
        })),
      });
    for (const [, groups] of lanesOf(shown.groups.slice(0, 40), (one) => one.group, ''))
      list.push({
        name: groups.length === 1 ? 'group' : 'other groups',
        spans: groups.map((one) => ({
          first: one.committed,
          end: one.committed,
          look: 'group',
          text: groups.length === 1 ? one.group : '',
          from: `${one.group} committed offset ${offset(one.committed)}. ${one.says}`,
        })),
      });
    const damaged = shown.damage.filter((one) => one.first_offset !== null);
    if (damaged.length > 0)
      list.push({
        name: 'corruption',
        spans: damaged.map((one) => ({
          first: one.first_offset ?? '0',
          end: plus(one.last_offset ?? one.first_offset ?? '0'),
          look: 'damaged',
          text: 'corrupt',
          from: `${one.file}: ${one.says}`,
        })),
      });
    return list;
  });

  const kindOf: Record<api.FileKind, Kind | null> = {
    log: null,
    offset_index: null,
    time_index: null,
    txn_index: null,
    producer_snapshot: null,
    leader_epochs: null,
    partition_metadata: null,
    deleted: 'deleted',
    cleaned: null,
    damaged: 'damaged',
    other: null,
  };

  // Where a name is too long, its middle goes: the end tells which segment it is, and which kind of file.
  const kTail = 18;

  // The oldest decides over the others, and the active one is where records arrive.
  const verdicts = $derived.by(() => {
    const named = (name: string, one?: api.Segment): string[] =>
      one === undefined ? [] : [one.says.replace(/^This segment/, name)];
    const hasOldest = !shown.tiered && shown.segments_before === 0 && shown.segments_total > 1;
    const hasActive = shown.segments_before + shown.segments.length === shown.segments_total;
    return [
      ...(hasOldest ? named('The oldest segment', shown.segments[0]) : []),
      ...(hasActive ? named('The active segment', shown.segments.at(-1)) : []),
    ];
  });

  const present = $derived([...new Set(shown.segments.map((one) => one.state))]);
  const sparse = (one: api.FileRow): boolean => one.allocated_bytes !== null && one.allocated_bytes < one.size_bytes;
</script>

{#if shown.integrity !== null}<FaultNote integrity={shown.integrity} />{/if}

{#if shown.damage.length > 0}
  <section class="section" aria-labelledby="damage">
    <h2 id="damage">Corruption</h2>
    {#each shown.damage as one, i (i)}
      <Note kind="damaged">
        <p>
          <span class="mono">{one.file}</span>{#if one.position !== null}, byte {count(
              one.position,
            )}{/if}{#if one.size_bytes !== null}, {exactBytes(one.size_bytes)}{/if}{#if one.first_offset !== null},
            {one.last_offset === null
              ? `from offset ${offset(one.first_offset)}`
              : offsets(one.first_offset, plus(one.last_offset))}{/if}
        </p>
        <p>{one.says}</p>
      </Note>
    {/each}
    <Sentence text={shown.damage_checked} />
  </section>
{/if}

{#if shown.open_transactions.length > 0}
  <section class="section" aria-labelledby="open-transactions">
    <div class="section-head">
      <h2 id="open-transactions">Open transactions</h2>
      <a class="right" href="/transactions">All transactions</a>
    </div>
    <OpenTransactions
      total={shown.open_transactions.length}
      row={(index) => shown.open_transactions[index]}
      leadsTo="transaction"
    />
  </section>
{/if}

{#if shown.tiered}<TierSection {shown} links />{/if}

<section class="section" aria-labelledby="segments">
  <div class="section-head">
    <h2 id="segments">{shown.tiered ? 'Local segments' : 'Segments'} by size</h2>
    <span class="quiet">
      {plural(shown.segments_total, 'segment')}, {bytes(shown.size_bytes)}
    </span>
    <a class="right" href={to({ tab: 'map' })}>Show batches</a>
  </div>
  <SegmentWindow {shown} tab="" />
  <SegmentStrip
    segments={shown.segments}
    label="Segments from oldest to newest, drawn to scale"
    address={(base) => to({ tab: 'map', segment: base })}
  />
  <Legend kinds={present} />
  {#each verdicts as text (text)}<Sentence {text} />{/each}
  {#if shown.damage.length === 0 && !['corrupt', 'marked'].includes(shown.integrity?.condition ?? '')}
    <Sentence text="No corruption was found. {shown.damage_checked}" />
  {/if}
  {#if shown.integrity !== null && shown.integrity.scrubbed_ms !== null}
    <Sentence>The scrubber last checked the closed segments <Ago ms={shown.integrity.scrubbed_ms} />.</Sentence>
  {:else if shown.integrity?.condition === 'intact'}
    <Sentence text="The scrubber has not checked this log since it was opened." />
  {/if}
</section>

{#if sections.made >= 1}
  <section class="section" aria-labelledby="numbers">
    <h2 id="numbers">The log by offset</h2>
    <OffsetRows
      {points}
      {rows}
      label="Log start, high watermark, last stable offset, log end, segments, transactions and groups, by offset"
    />
    <Sentence>
      Consumers can read from the log start offset up to the high watermark. Records below the recovery point have been
      flushed to disk.
      {#if shown.groups.length > 0}A diamond marks the offset that a group will read next.{/if}
      {#if shown.transactions.length > 0}A transaction spans from its first record to its marker. Committed transactions
        are drawn only near the end of the log.{/if}
    </Sentence>
  </section>
{/if}

{#if sections.made >= 2}
  <section class="section" aria-labelledby="files">
    <div class="section-head">
      <h2 id="files">Files</h2>
      <span class="quiet">
        {count(shown.files_total)} in
        <span class="mono">{shown.directory}</span>{#if shown.files.length < shown.files_total}; {count(
            shown.files.length,
          )} are shown{/if}{#if shown.files.some(sparse)}; ° marks a sparse file, which uses less disk space than its
          size{/if}
      </span>
    </div>
    <Table
      label="Files in the partition directory"
      columns={[
        { id: 'name', label: 'name', width: '250px', narrow: '43%' },
        {
          id: 'size',
          label: 'bytes',
          width: '110px',
          narrow: '30%',
          number: true,
          from: 'The file size, as reported by the file system.',
        },
        {
          id: 'age',
          label: 'age',
          width: '120px',
          narrow: '27%',
          number: true,
          from: 'The time since the file was last modified.',
        },
        { id: 'what', label: 'description', wide: true },
      ]}
      total={shown.files.length}
      row={(i) => shown.files[i]}
      key={(one) => one.name}
      cell={fileCell}
      cellFrom={(one, id) =>
        id === 'size'
          ? `${exactBytes(one.size_bytes)}${one.allocated_bytes === null ? '' : `, ${exactBytes(one.allocated_bytes)} allocated on disk${sparse(one) ? ' (a sparse file)' : ''}`}`
          : id === 'age'
            ? time(one.modified_ms)
            : `${one.name}: ${one.says}`}
      empty="The directory is empty."
    />
  </section>
{/if}
{#snippet fileCell(one: api.FileRow, id: string)}
  {#if id === 'name'}
    <span class="mono name"
      ><span class="start">{one.name.slice(0, -kTail)}</span><span>{one.name.slice(-kTail)}</span></span
    >
  {:else if id === 'size'}
    {count(one.size_bytes)}{sparse(one) ? '°' : ''}
  {:else if id === 'age'}
    {duration(Math.max(0, shown.now_ms - one.modified_ms))}
  {:else}
    {#if one.problem !== null}<Badge kind="damaged" text={one.problem} />{/if}
    {#if kindOf[one.kind] !== null}<Badge kind={kindOf[one.kind]} />{/if}
    {one.says}
  {/if}
{/snippet}

{#if sections.made >= 3}
  <div class="columns">
    <section class="section" aria-labelledby="checkpoints">
      <h2 id="checkpoints">Checkpoints</h2>
      <dl class="list">
        {#each shown.checkpoints as one (one.file)}
          <div>
            <dt class="mono">{one.file}</dt>
            <dd>
              <From of={one.file}>{one.value === null ? 'no entry' : offset(one.value)}</From>
              <span class="quiet">{one.says}</span>
            </dd>
          </div>
        {:else}<p class="quiet">There are no checkpoint files.</p>{/each}
      </dl>
    </section>
    <section class="section" aria-labelledby="settings">
      <h2 id="settings">Settings in effect</h2>
      <dl class="list">
        {#each shown.settings as one (one.name)}
          <div>
            <dt class="mono">{one.name}</dt>
            <dd>
              <From of="{one.name}, from: {settingFrom(one)}. {one.says}">{one.value}</From>
              {#if settingMeans(one.name, one.value) !== null}<span>({settingMeans(one.name, one.value)})</span>{/if}
              <span class="quiet">{settingFrom(one)}</span>
            </dd>
          </div>
        {/each}
      </dl>
    </section>
  </div>
{/if}

{#if sections.made >= 4}
  <section class="section" aria-labelledby="producers">
    <h2 id="producers">Producers</h2>
    <Table
      label="Producers that wrote to this partition"
      columns={[
        { id: 'id', label: 'producer', width: '120px', number: true },
        { id: 'epoch', label: 'epoch', width: '80px', number: true },
        {
          id: 'sequence',
          label: 'last sequence',
          width: '120px',
          number: true,
          from: 'The last sequence number in the producer’s latest batch.',
          wide: true,
        },
        { id: 'offset', label: 'last offset', width: '120px', number: true },
        {
          id: 'open',
          label: 'open from',
          width: '120px',
          number: true,
          from: 'The first offset of the producer’s open transaction.',
        },
        { id: 'source', label: 'source', wide: true },
      ]}
      total={shown.producers.length}
      row={(i) => shown.producers[i]}
      key={(one) => one.producer_id}
      cell={producerCell}
      cellFrom={(one) =>
        `From ${one.source}. The producer’s last record has the timestamp ${time(one.last_timestamp_ms)}`}
      empty="No idempotent or transactional producer has written to this partition."
    />
  </section>
{/if}
{#snippet producerCell(one: api.ProducerRow, id: string)}
  {#if id === 'id'}{one.producer_id}{:else if id === 'epoch'}{one.epoch}{:else if id === 'sequence'}{count(
      one.last_sequence,
    )}{:else if id === 'offset'}{offset(one.last_offset)}{:else if id === 'open'}{one.open_transaction_from === null
      ? '–'
      : offset(one.open_transaction_from)}{:else}<span class="mono">{one.source}</span>{/if}
{/snippet}

<style>
  .name {
    display: flex;
    white-space: pre;
  }
  .start {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(340px, 100%), 1fr));
    gap: 20px;
  }
  .list {
    display: grid;
    gap: 6px;
  }
  .list dd {
    overflow-wrap: anywhere;
  }
</style>
