<!-- Adds partitions, and shows which of the newest keys would go elsewhere from then on. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { textOrHex } from '../../lib/contents';
  import { count, percent, plural } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { partitionOfKey } from '../../lib/murmur2';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const {
    topic,
    partitions,
    onclose,
    ondone,
  }: { topic: string; partitions: readonly api.PartitionRow[]; onclose: () => void; ondone: () => void } = $props();

  // svelte-ignore state_referenced_locally (what the dialog was opened with)
  const before = partitions.length;
  let wanted = $state(before + 1);
  const doing = new Doing();
  const valid = $derived(Number.isInteger(wanted) && wanted > before && wanted <= 10_000);

  // Keys to look at: of the newest records of the first partitions.
  const sample = loader(async (signal) => {
    const keys = new Map<string, string>();
    for (const row of partitions.slice(0, 8)) {
      if (row.log_end === null) continue;
      const from = BigInt(row.log_end) - 40n;
      const first = from > BigInt(row.log_start) ? from : BigInt(row.log_start);
      const page = await api.records({ topic, partition: row.partition, offset: first.toString(), limit: 40 }, signal);
      for (const record of page.rows) {
        const key = record.key;
        if (key !== null && key.text !== null && !key.truncated && keys.size < 200) keys.set(key.text, textOrHex(key));
      }
    }
    return [...keys].sort(([a], [b]) => (a < b ? -1 : 1));
  });

  const moves = $derived(
    !valid
      ? []
      : (sample.value ?? []).map(([key, label]) => ({
          key,
          label,
          from: partitionOfKey(key, before),
          to: partitionOfKey(key, wanted),
        })),
  );
  const moving = $derived(moves.filter((move) => move.from !== move.to));

  async function submit(): Promise<void> {
    if (await doing.run(() => api.addPartitions({ topic }, { partitions: wanted }))) ondone();
  }
</script>

<Dialog
  title="Add partitions to {topic}"
  action={doing.done === null ? 'Add partitions' : null}
  busy={doing.busy}
  ready={valid}
  onsubmit={() => void submit()}
  {onclose}
>
  <label
    >New number of partitions (currently {before})
    <input type="number" min={before + 1} max="10000" bind:value={wanted} disabled={doing.done !== null} /></label
  >
  <p class="quiet">
    Existing records stay where they are. Producers choose a partition by the key’s hash modulo the number of
    partitions, so some keys will move. Their old and new records are then in different partitions, with no order
    between them. Partitions cannot be removed later.
  </p>
  {#if sample.error !== null}
    <p class="quiet">Cannot load sample keys: {sample.error.message}</p>
  {:else if moves.length > 0}
    <p>
      Of {plural(moves.length, 'key')} in the newest records, {count(moving.length)} ({percent(
        moving.length / moves.length,
      )}) will move.
    </p>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a region that scrolls takes the focus, for the arrow keys) -->
    <div class="moves" role="region" aria-label="Keys and their partitions" tabindex="0">
      <table>
        <thead
          ><tr
            ><th scope="col">Key</th><th scope="col" class="number">Before</th><th scope="col" class="number">After</th
            ></tr
          ></thead
        >
        <tbody>
          {#each moves as move (move.key)}
            <tr class:moves-away={move.from !== move.to}>
              <td><code>{move.label}</code></td><td class="number">{move.from}</td><td class="number"
                >{move.from === move.to ? 'same' : `→ ${move.to}`}</td
              >
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
  {:else if !sample.first}
    <p class="quiet">The newest records have no text keys.</p>
  {/if}
  {#snippet result()}<Outcome {doing} />{/snippet}
</Dialog>

<style>
  .moves {
    max-height: 220px;
    overflow: auto;
    border: 1px solid var(--line);
  }
  table {
    width: 100%;
    border-collapse: collapse;
    table-layout: fixed;
  }
  th,
  td {
    padding: 2px 8px;
    text-align: left;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  th {
    color: var(--ink-2);
    font-size: var(--text-small);
    font-weight: 500;
  }
  th.number,
  td.number {
    width: 80px;
    text-align: right;
  }
  .moves-away td {
    background: var(--going-soft);
    color: var(--going-ink);
  }
</style>
