<!-- Sets where a group goes on reading. The broker refuses it while the group has members. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { parseOffset } from '../../lib/format';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const { group, onclose, ondone }: { group: api.Group; onclose: () => void; ondone: () => void } = $props();

  const topics = $derived([...new Set(group.offsets.map((each) => each.topic))].sort());
  // svelte-ignore state_referenced_locally (what the dialog was opened with)
  let topic = $state(group.offsets[0]?.topic ?? '');
  let partition = $state('');
  let to = $state<'earliest' | 'latest' | 'offset'>('earliest');
  let typed = $state('');
  const doing = new Doing();

  const partitions = $derived(group.offsets.filter((each) => each.topic === topic).map((each) => each.partition));
  const parsed = $derived(parseOffset(typed));
  const ready = $derived(topic !== '' && (to !== 'offset' || parsed !== null));

  async function submit(): Promise<void> {
    const body: api.OffsetReset = {
      topic,
      partition: partition === '' ? null : Number(partition),
      to: to === 'offset' ? (parsed ?? '') : to,
    };
    if (await doing.run(() => api.resetOffsets({ group: group.name }, body))) ondone();
  }
</script>

<Dialog
  title="Reset the offsets of {group.name}"
  action="Reset"
  busy={doing.busy}
  {ready}
  onsubmit={() => void submit()}
  {onclose}
>
  {#if group.members.length > 0}
    <p class="quiet">The group has active members. Stop them first, or the broker will reject the reset.</p>
  {/if}
  {#if topics.length === 0}
    <label>Topic <input bind:value={topic} /></label>
  {:else}
    <label>
      Topic
      <select bind:value={topic} onchange={() => (partition = '')}>
        {#each topics as each (each)}<option>{each}</option>{/each}
      </select>
    </label>
  {/if}
  <label>
    Partition
    <select bind:value={partition}>
      <option value="">all</option>
      {#each partitions as each (each)}<option value={String(each)}>{each}</option>{/each}
    </select>
  </label>
  <label>
    To
    <select bind:value={to}>
      <option value="earliest">the log start (read everything again)</option>
      <option value="latest">the log end (skip unread records)</option>
      <option value="offset">an offset</option>
    </select>
  </label>
  {#if to === 'offset'}
    <label
      >Next offset to read <input
        bind:value={typed}
        inputmode="numeric"
        aria-invalid={typed !== '' && parsed === null}
      /></label
    >
  {/if}
  {#snippet result()}<Outcome {doing} />{/snippet}
</Dialog>
