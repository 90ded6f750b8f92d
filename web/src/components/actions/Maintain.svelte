<!-- What the broker would do to a partition later, now. -->
<script lang="ts">
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const {
    topic,
    partitions,
    partition: given,
    onclose,
    ondone,
  }: { topic: string; partitions: number; partition?: number; onclose: () => void; ondone: () => void } = $props();

  const kinds: readonly { kind: api.MaintenanceKind; title: string; says: string }[] = [
    {
      kind: 'roll',
      title: 'Roll',
      says: 'Closes the active segment and starts a new one. Only closed segments are compacted.',
    },
    {
      kind: 'retain',
      title: 'Retain',
      says: 'Deletes the segments that the next retention check would delete. This cannot be undone.',
    },
    {
      kind: 'compact',
      title: 'Compact',
      says: 'Keeps only the latest record of each key, whatever the dirty ratio. Requires cleanup.policy=compact.',
    },
    {
      kind: 'reindex',
      title: 'Reindex',
      says: 'Rebuilds the offset and time indexes of every segment. The records are not changed.',
    },
  ];

  let kind = $state<api.MaintenanceKind>('roll');
  // svelte-ignore state_referenced_locally (what the dialog was opened with)
  let partition = $state(given ?? 0);
  const doing = new Doing();

  async function submit(): Promise<void> {
    if (await doing.run(() => api.maintain({ topic, partition }, { kind }))) ondone();
  }
</script>

<Dialog
  title="Run a maintenance task on {topic}-{partition}"
  action="Run"
  busy={doing.busy}
  onsubmit={() => void submit()}
  {onclose}
>
  <label>
    Partition
    <select bind:value={partition}>
      {#each { length: Math.min(partitions, 1000) } as _, at (at)}<option value={at}>{at}</option>{/each}
    </select>
  </label>
  <fieldset>
    <legend class="visually-hidden">Task</legend>
    {#each kinds as each (each.kind)}
      <label class="kind">
        <input type="radio" name="kind" value={each.kind} bind:group={kind} />
        <span><span class="title">{each.title}</span> <span class="says">{each.says}</span></span>
      </label>
    {/each}
  </fieldset>
  {#if subject.inCluster}<p class="quiet">This changes only the replica on broker {subject.value?.node_id}.</p>{/if}
  {#snippet result()}<Outcome {doing} />{/snippet}
</Dialog>

<style>
  .kind {
    display: flex;
    flex-direction: row !important;
    gap: 8px !important;
    align-items: baseline;
    padding: 4px 0;
  }
  .kind input {
    min-height: 0;
  }
  .title {
    color: var(--ink);
    font-weight: 600;
  }
</style>
