<!-- Deletes all records of a topic or of one partition, once the topic's name has been typed. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { plural } from '../../lib/format';
  import Dialog from '../common/Dialog.svelte';
  import Note from '../common/Note.svelte';
  import ConfirmName from './ConfirmName.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const {
    topic,
    partitions,
    onclose,
    ondone,
  }: { topic: string; partitions: number; onclose: () => void; ondone: () => void } = $props();

  const kListedFailures = 10;
  let partition = $state<number | null>(null);
  let confirm = $state('');
  const doing = new Doing<api.EmptiedTopic>();
  const failures = $derived(doing.done?.partitions.filter((row) => row.error !== null) ?? []);

  async function submit(): Promise<void> {
    if (await doing.run(() => api.emptyTopic({ topic }, { confirm, partition }))) ondone();
  }
</script>

<Dialog
  title="Empty {topic}"
  action={doing.done === null ? 'Delete records' : null}
  destructive
  busy={doing.busy}
  ready={confirm === topic}
  onsubmit={() => void submit()}
  {onclose}
>
  {#if doing.done === null}
    <Note kind="damaged">
      This deletes every record in {partition === null ? plural(partitions, 'partition') : `partition ${partition}`},
      including those that groups have not read. The topic keeps its settings, and its offsets continue. It cannot be
      undone.
    </Note>
    <label>
      Partition
      <select bind:value={partition}>
        <option value={null}>all</option>
        {#each { length: Math.min(partitions, 1000) } as _, at (at)}<option value={at}>{at}</option>{/each}
      </select>
    </label>
    <ConfirmName noun="topic" bind:value={confirm} />
  {/if}
  {#snippet result()}
    {#if failures.length === 0}
      <Outcome {doing} />
    {:else}
      <Note kind="damaged">
        {doing.done?.says}
        <ul>
          {#each failures.slice(0, kListedFailures) as row (row.partition)}
            <li>Partition {row.partition}: {row.error}</li>
          {/each}
        </ul>
        {#if failures.length > kListedFailures}And {plural(failures.length - kListedFailures, 'more partition')}.{/if}
      </Note>
    {/if}
  {/snippet}
</Dialog>
