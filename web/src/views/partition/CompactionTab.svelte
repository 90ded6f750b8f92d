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
  import { textOrHex } from '../../lib/contents';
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
    due_by_ratio: 'due: dirty ratio exceeded',
    due_by_lag: 'due: maximum lag exceeded',
    not_compacted: 'not compacted',
    empty: 'nothing to compact yet',
    nothing_dirty: 'fully compacted',
    not_dirty_enough: 'dirty ratio too low',
    waits_after_fault: 'waiting to retry',
  };
  const to = (parameters: Record<string, string | number>): string => href(['topics', topic, partition], parameters);
</script>

<section class="section" aria-labelledby="cleaner">
  <div class="section-head">
    <h2 id="cleaner">Log cleaner</h2>
    {#if cleaner !== null}<Badge
        kind={cleaner.due ? 'going' : cleaner.decision === 'waits_after_fault' ? 'damaged' : null}
        text={decisions[cleaner.decision] ?? cleaner.decision}
      />{/if}
  </div>
  {#if card.error !== null}<Problem error={card.error} stale={cleaner !== null} retry={() => card.reload()} />{/if}
  {#if cleaner !== null}
    <Sentence text={cleaner.says} />
    {#if cleaner.last_error !== null}<Note kind="damaged"
        >Last error: {cleaner.last_error}{cleaner.retry_at_ms === null
          ? ''
          : ` (next attempt at ${time(cleaner.retry_at_ms)})`}</Note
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
              of="{exactBytes(
                cleaner.cleanable_bytes,
              )} that can be compacted, as a share of those bytes plus {exactBytes(
                cleaner.clean_bytes,
              )} that are already clean">{percent(cleaner.dirty_ratio)}</From
            >
          </dd>
        </div>
        <div>
          <dt>compaction threshold</dt>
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
            <From
              of="Compaction stops at the active segment, the first open transaction, or records newer than min.compaction.lag.ms."
              >{offset(cleaner.first_uncleanable)}</From
            >
          </dd>
        </div>
        <div>
          <dt>next run</dt>
          <dd>
            <From
              of="Based on min.cleanable.dirty.ratio over the closed segments. max.compaction.lag.ms can trigger a run earlier. An idle cleaner checks every log.cleaner.backoff.ms."
              >{nextRunOf(cleaner, subject.isBroker || subject.isGrowing, shown.now_ms)}</From
            >
          </dd>
        </div>
        <div>
          <dt>space freed since startup</dt>
          <dd>
            <From of="The total of all compactions since the broker started."
              >{cleaner.saved_bytes === null ? 'unknown' : bytes(cleaner.saved_bytes)}</From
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
            <From of="The time from the first read until the new segments replaced the old ones."
              >{duration(run.milliseconds)}</From
            >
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
            <From of="The records that the cleaner read, and the records that it kept."
              >{count(run.records_before)} → {count(run.records_after)}</From
            >
          </dd>
        </div>
        <div>
          <dt>tombstones removed</dt>
          <dd><From of="Tombstones whose delete.retention.ms had passed.">{count(run.tombstones_removed)}</From></dd>
        </div>
      </dl>
    {/if}
  {:else if card.error === null}<p class="quiet">Loading…</p>{/if}
</section>

<section class="section" aria-labelledby="keys">
  <div class="section-head">
    <h2 id="keys">Before and after, by key</h2>
    {#if preview !== null}<span class="quiet"
        >{plural(preview.keys_total, 'key')}, sorted by the space that compaction would free</span
      >{/if}
  </div>
  {#if keys.error !== null}<Problem error={keys.error} stale={preview !== null} retry={() => keys.reload()} />{/if}
  {#if preview !== null}
    <Sentence text={preview.says} />
    {#if !preview.complete}<Note kind="closed"
        >Only the first {bytes(preview.scanned_bytes)} of the log were scanned.</Note
      >{/if}
    <dl class="facts">
      <div>
        <dt>records</dt>
        <dd>
          <From of="The records in the log now, and the records that compaction would keep."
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
          from: 'Records with this key in the scanned part of the log.',
        },
        {
          id: 'after',
          label: 'offset kept',
          width: '110px',
          number: true,
          from: 'The offset of the record that compaction keeps.',
        },
        {
          id: 'drawn',
          label: `last 20 records, offsets ${offset(axis.from)} to ${offset(axis.to)} (filled: kept; hollow: removed)`,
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
          ? `The latest record is a tombstone${one.tombstone_until_ms === null ? '' : `, which can be removed after ${time(one.tombstone_until_ms)}`}.`
          : id === 'drawn'
            ? one.offsets.map((value) => offset(value)).join(', ')
            : undefined}
      empty="No record has a key."
    />
  {:else if keys.error === null}<p class="quiet">Loading…</p>{/if}
</section>

{#snippet keyCell(one: api.KeyHistory, id: string)}
  {#if id === 'key'}<span class="mono">{textOrHex(one.key)}</span>{:else if id === 'records'}{count(
      one.records,
    )}{:else if id === 'after'}{#if one.tombstone}<Badge kind="tombstone" />{:else}{offset(
        one.survives,
      )}{/if}{:else}<KeyRow offsets={one.offsets} survives={one.survives} tombstone={one.tombstone} {axis} />{/if}
{/snippet}
