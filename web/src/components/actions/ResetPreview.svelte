<!-- The old and new offsets of a reset. -->
<script lang="ts">
  import type { OffsetChange } from '../../lib/api';
  import { offset } from '../../lib/format';
  import { effectOf } from './reset';

  const { changes }: { changes: readonly OffsetChange[] } = $props();

  const kRowsAtFirst = 12;
  let showsAll = $state(false);
</script>

<div class="section">
  <table aria-label="Old and new offsets">
    <thead>
      <tr>
        <th scope="col">Partition</th><th scope="col">Old</th><th scope="col">New</th><th scope="col">Effect</th>
      </tr>
    </thead>
    <tbody>
      {#each showsAll ? changes : changes.slice(0, kRowsAtFirst) as change (change.partition)}
        <tr>
          <td>{change.partition}</td>
          <td>{offset(change.old_offset)}</td>
          <td>
            {#if change.new_offset === change.log_end}<span class="quiet small">log end</span>
            {:else if change.new_offset === change.log_start}<span class="quiet small">log start</span>{/if}
            {offset(change.new_offset)}
          </td>
          <td>{effectOf(change)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
  {#if changes.length > kRowsAtFirst && !showsAll}
    <div><button type="button" onclick={() => (showsAll = true)}>Show all {changes.length} partitions</button></div>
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
