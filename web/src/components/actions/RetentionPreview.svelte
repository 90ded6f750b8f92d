<!-- What a change of settings would delete. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import type { SettingsPreview } from '../../lib/api';
  import { bytes, count, duration, isNever, offset, plural } from '../../lib/format';
  import Note from '../common/Note.svelte';

  const { preview }: { preview: SettingsPreview } = $props();

  let box = $state<HTMLElement>();
  onMount(() => box?.scrollIntoView({ block: 'nearest' }));

  const kListed = 6;
  const limits = $derived(
    preview.cleanup_policy.includes('delete')
      ? `, ${preview.retention_ms === '-1' ? 'no age limit' : `an age limit of ${duration(Number(preview.retention_ms))}`}` +
          ` and ${preview.retention_bytes.startsWith('-') ? 'no size limit' : `a size limit of ${bytes(Number(preview.retention_bytes))} per partition`}`
      : '',
  );
</script>

<div class="section" bind:this={box}>
  <p>After this change, the topic has the cleanup policy “{preview.cleanup_policy}”{limits}.</p>
  {#if preview.deleted_segments > 0}
    <Note kind="damaged">
      Retention would delete {plural(preview.deleted_segments, 'segment')} with {plural(
        preview.deleted_offsets,
        'offset',
      )}:
      {bytes(preview.deleted_bytes)} of the topic’s {bytes(preview.total_bytes)}{preview.deleted_remote_bytes > 0
        ? `, ${bytes(preview.deleted_remote_bytes)} of it in remote storage`
        : ''}. This happens
      {isNever(preview.check_interval_ms)
        ? 'when retention next runs'
        : `within ${duration(preview.check_interval_ms)}`} and cannot be undone.
    </Note>
    <table>
      <thead>
        <tr>
          <th scope="col">Partition</th><th scope="col">Segments</th><th scope="col">Size</th>
          <th scope="col">Log start</th>
        </tr>
      </thead>
      <tbody>
        {#each preview.partitions.slice(0, kListed) as loss (loss.partition)}
          <tr>
            <td>{loss.partition}</td><td>{count(loss.segments)}</td><td>{bytes(loss.size_bytes)}</td>
            <td>{offset(loss.log_start)} → {offset(loss.new_log_start)}</td>
          </tr>
        {/each}
      </tbody>
    </table>
    {#if preview.affected_partitions > kListed}
      <p class="quiet">And {plural(preview.affected_partitions - kListed, 'more partition')}.</p>
    {/if}
  {:else if preview.unchecked_partitions === 0}
    <Note kind="active">Retention would delete nothing at the moment.</Note>
  {/if}
  {#if preview.compaction !== null}
    <Note kind="going">
      Compaction keeps only the latest record of each key, and removes records without a key. Over time it would remove
      {count(preview.compaction.records_removed)} of the {plural(preview.compaction.records_read, 'record')}
      {preview.compaction.complete ? 'in the topic' : 'that were sampled'}.
    </Note>
  {/if}
  {#if preview.unchecked_partitions > 0}
    <Note kind="going">
      {plural(preview.unchecked_partitions, 'partition')} could not be checked completely, so more may be deleted.
    </Note>
  {/if}
</div>

<style>
  table {
    border-collapse: collapse;
  }
  th,
  td {
    padding: 2px 0 2px 8px;
    text-align: right;
    border-bottom: 1px solid var(--line);
  }
  th {
    color: var(--ink-2);
    font-size: var(--text-small);
    font-weight: 500;
  }
  :is(th, td):first-child {
    padding-left: 0;
    text-align: left;
  }
</style>
