<!-- The cleaner's card, and what a compaction leaves of each key. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import Table from '../../components/common/Table.svelte';
  import DirtyBar from '../../draw/DirtyBar.svelte';
  import KeyRow from '../../draw/KeyRow.svelte';
  import { axisOf } from '../../draw/offsets';
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { every } from '../../lib/every.svelte';
  import { ago, bytes, count, duration, exactBytes, offset, percent, plural, time } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { href } from '../../lib/router';
  import { nextRunOf } from './cleaner';

  const { shown }: { shown: api.Partition } = $props();

  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const card = loader((signal) => api.compaction({ topic, partition }, signal));
  const cleaner = $derived(card.value);
  every(2000, () => card.refresh());
  // The keys cost a walk through the log: they are read again only after the cleaner has run.
  const keys = loader((signal) => api.compactionKeys({ topic, partition, limit: 50 }, signal));
  let knownRun: string | null = null;
  $effect(() => {
    if (cleaner === null) return;
    const run = `${cleaner.checkpoint} ${cleaner.last_run?.ended_ms}`;
    if (knownRun !== null && run !== knownRun) keys.reload();
    knownRun = run;
  });
  const preview = $derived(keys.value);
  // One axis for all keys, so that their records can be compared.
  const axis = $derived(axisOf((preview?.rows ?? []).flatMap((one) => one.offsets)));
  const decisions: Record<string, string> = {
    due_by_ratio: 'due: dirty enough',
    due_by_lag: 'due: a record waits too long',
    not_compacted: 'not compacted',
    empty: 'nothing to compact yet',
    nothing_dirty: 'nothing is dirty',
    not_dirty_enough: 'not dirty enough',
    waits_after_fault: 'waits after a fault',
  };
  const to = (parameters: Record<string, string | number>): string => href(['topics', topic, partition], parameters);
</script>

<section class="section" aria-labelledby="cleaner">
  <div class="section-head">
    <h2 id="cleaner">The cleaner</h2>
    {#if cleaner !== null}<Badge
        kind={cleaner.due ? 'going' : cleaner.decision === 'waits_after_fault' ? 'damaged' : null}
        text={decisions[cleaner.decision] ?? cleaner.decision}
      />{/if}
  </div>
  {#if card.error !== null}<Problem error={card.error} stale={cleaner !== null} retry={() => card.reload()} />{/if}
  {#if cleaner !== null}
    <Sentence text={cleaner.says} />
    {#if cleaner.last_error !== null}<Note kind="damaged"
        >Its last fault: {cleaner.last_error}{#if cleaner.retry_at_ms !== null}
          It tries again at {time(cleaner.retry_at_ms)}.{/if}</Note
      >{/if}
    {#if cleaner.decision !== 'not_compacted'}
      <DirtyBar
        segments={cleaner.segments}
        firstDirty={cleaner.first_dirty}
        firstUncleanable={cleaner.first_uncleanable}
        address={(base) => to({ tab: 'map', segment: base })}
      />
    {/if}
    {#if cleaner.decision !== 'not_compacted'}
      <dl class="facts">
        <div>
          <dt>dirty ratio</dt>
          <dd>
            <From
              of="{exactBytes(cleaner.cleanable_bytes)} that may be cleaned, of these and {exactBytes(
                cleaner.clean_bytes,
              )} that are clean">{percent(cleaner.dirty_ratio)}</From
            >
          </dd>
        </div>
        <div>
          <dt>it begins at</dt>
          <dd><From of="min.cleanable.dirty.ratio">{percent(cleaner.wanted_ratio)}</From></dd>
        </div>
        <div>
          <dt>first dirty offset</dt>
          <dd>
            <From
              of="cleaner-offset-checkpoint{cleaner.checkpoint === null ? ' has no entry' : `: ${cleaner.checkpoint}`}"
              >{offset(cleaner.first_dirty)}</From
            >
          </dd>
        </div>
        <div>
          <dt>first uncleanable offset</dt>
          <dd>
            <From of="The active segment, an open transaction, or min.compaction.lag.ms begins there."
              >{offset(cleaner.first_uncleanable)}</From
            >
          </dd>
        </div>
        <div>
          <dt>next run</dt>
          <dd>
            <From
              of="By min.cleanable.dirty.ratio, over closed segments; max.compaction.lag.ms can bring it sooner. An idle cleaner looks every log.cleaner.backoff.ms."
              >{nextRunOf(cleaner, subject.isBroker || subject.isGrowing, shown.now_ms)}</From
            >
          </dd>
        </div>
        <div>
          <dt>saved since the start</dt>
          <dd>
            <From of="By all runs since the broker started."
              >{cleaner.saved_bytes === null ? 'not known' : bytes(cleaner.saved_bytes)}</From
            >
          </dd>
        </div>
      </dl>
    {/if}
    {#if cleaner.last_run !== null}
      {@const run = cleaner.last_run}
      <h3>Last run</h3>
      <Sentence text={run.says} />
      <dl class="facts">
        <div>
          <dt>ended</dt>
          <dd><From of={time(run.ended_ms)}>{ago(run.ended_ms, shown.now_ms)}</From></dd>
        </div>
        <div>
          <dt>took</dt>
          <dd>
            <From of="By the clock, from the first read to the end of the swap.">{duration(run.milliseconds)}</From>
          </dd>
        </div>
        <div>
          <dt>bytes</dt>
          <dd>
            <From of="{exactBytes(run.bytes_before)} before, {exactBytes(run.bytes_after)} after"
              >{bytes(run.bytes_before)} → {bytes(run.bytes_after)}</From
            >
          </dd>
        </div>
        <div>
          <dt>records</dt>
          <dd>
            <From of="Records that the cleaner read, and those that it wrote again."
              >{count(run.records_before)} → {count(run.records_after)}</From
            >
          </dd>
        </div>
        <div>
          <dt>tombstones removed</dt>
          <dd><From of="Their delete.retention.ms was over.">{count(run.tombstones_removed)}</From></dd>
        </div>
      </dl>
    {/if}
  {:else if card.error === null}<p class="quiet">Reading…</p>{/if}
</section>

<section class="section" aria-labelledby="keys">
  <div class="section-head">
    <h2 id="keys">Before and after, by key</h2>
    {#if preview !== null}<span class="quiet"
        >{plural(preview.keys_total, 'key')}; those with most dead bytes first</span
      >{/if}
  </div>
  {#if keys.error !== null}<Problem error={keys.error} stale={preview !== null} retry={() => keys.reload()} />{/if}
  {#if preview !== null}
    <Sentence text={preview.says} />
    {#if !preview.complete}<Note kind="closed"
        >Only the first {bytes(preview.scanned_bytes)} of the log were looked at.</Note
      >{/if}
    <dl class="facts">
      <div>
        <dt>records</dt>
        <dd>
          <From of="Records with a key, counted in the log; and the last one of each key."
            >{count(preview.records_before)} → {count(preview.records_after)}</From
          >
        </dd>
      </div>
      <div>
        <dt>bytes</dt>
        <dd>
          <From of="{exactBytes(preview.bytes_before)} before, {exactBytes(preview.bytes_after)} after"
            >{bytes(preview.bytes_before)} → {bytes(preview.bytes_after)}</From
          >
        </dd>
      </div>
    </dl>
    <Table
      label="Keys, with their records"
      columns={[
        { id: 'key', label: 'key', width: '170px' },
        {
          id: 'records',
          label: 'records',
          width: '80px',
          number: true,
          from: 'Records with this key in the part that was looked at.',
        },
        {
          id: 'after',
          label: 'what stays',
          width: '110px',
          number: true,
          from: 'The offset of the record that compaction leaves.',
        },
        {
          id: 'drawn',
          label: `its last 20 records, from ${offset(axis.from)} to ${offset(axis.to)}: hollow ones go, the filled one stays`,
          wide: true,
        },
      ]}
      total={preview.rows.length}
      row={(i) => preview.rows[i]}
      key={(one) => one.key.hex}
      cell={keyCell}
      open={(one) => to({ tab: 'life', offset: one.offsets.at(-1) ?? shown.log_start })}
      cellFrom={(one, id) =>
        id === 'after' && one.tombstone
          ? `Its last record is a tombstone${one.tombstone_until_ms === null ? '' : `, which may go at ${time(one.tombstone_until_ms)}`}.`
          : id === 'drawn'
            ? one.offsets.map((value) => offset(value)).join(', ')
            : undefined}
      empty="No record has a key."
    />
  {:else if keys.error === null}<p class="quiet">Reading…</p>{/if}
</section>

{#snippet keyCell(one: api.KeyHistory, id: string)}
  {#if id === 'key'}<span class="mono">{one.key.text ?? `0x${one.key.hex}`}</span>{:else if id === 'records'}{count(
      one.records,
    )}{:else if id === 'after'}{#if one.tombstone}<Badge kind="tombstone" />{:else}{offset(
        one.survives,
      )}{/if}{:else}<KeyRow offsets={one.offsets} survives={one.survives} tombstone={one.tombstone} {axis} />{/if}
{/snippet}
