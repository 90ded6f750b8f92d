<!-- Sets where a group goes on reading. The old and new offsets are shown before they are committed. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { clock } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { doubtfulTime, time } from '../../lib/format';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';
  import { resetTarget, type ResetKind } from './reset';
  import ResetPreview from './ResetPreview.svelte';

  const { group, onclose, ondone }: { group: api.Group; onclose: () => void; ondone: () => void } = $props();

  const topics = $derived([...new Set(group.offsets.map((each) => each.topic))].sort());
  // svelte-ignore state_referenced_locally (what the dialog was opened with)
  let topic = $state(group.offsets[0]?.topic ?? '');
  let partition = $state('');
  let to = $state<ResetKind>('earliest');
  let typed = $state('');
  let previewed = $state.raw<{ body: api.OffsetReset; changes: api.OffsetChange[] } | null>(null);
  const doing = new Doing();
  const previewing = new Doing<api.ResetPreview>();

  const partitions = $derived(group.offsets.filter((each) => each.topic === topic).map((each) => each.partition));
  // An age such as "15m" counts from when it was typed, so that the reset uses the time that was previewed.
  const target = $derived(
    resetTarget(
      to,
      typed,
      untrack(() => clock.now),
    ),
  );
  const body = $derived(
    topic === '' || target === null
      ? null
      : { topic, partition: partition === '' ? null : Number(partition), to: target },
  );
  // Any edit makes a new body, which needs a new preview.
  const changes = $derived(previewed?.body === body ? previewed.changes : null);
  const timeHint = $derived(
    to === 'time' && target !== null
      ? `The group continues with the first record at or after ${time(Date.parse(target))}.`
      : (doubtfulTime(typed) ??
          'Enter a local time such as 2026-01-31 14:30, a time with a zone, or an age such as 15m.'),
  );

  async function submit(): Promise<void> {
    const sent = body;
    if (sent === null) return;
    doing.reset();
    previewing.reset();
    if (changes === null) {
      await previewing.run(() => api.previewReset({ group: group.name }, sent));
      if (previewing.done !== null) previewed = { body: sent, changes: previewing.done.partitions };
    } else if (await doing.run(() => api.resetOffsets({ group: group.name }, sent))) {
      previewed = null;
      ondone();
    }
  }
</script>

<Dialog
  title="Reset the offsets of {group.name}"
  action={changes === null ? 'Preview' : 'Reset'}
  busy={doing.busy || previewing.busy}
  ready={body !== null}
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
    <select bind:value={to} onchange={() => (typed = '')}>
      <option value="earliest">the log start (read everything again)</option>
      <option value="latest">the log end (skip unread records)</option>
      <option value="offset">an offset</option>
      <option value="time">a time</option>
    </select>
  </label>
  {#if to === 'offset'}
    <label
      >Next offset to read <input
        bind:value={typed}
        inputmode="numeric"
        aria-invalid={typed !== '' && target === null}
      /></label
    >
  {:else if to === 'time'}
    <label>
      Time
      <input
        bind:value={typed}
        autocomplete="off"
        aria-invalid={typed !== '' && target === null}
        aria-describedby="reset-time"
      />
    </label>
    <p id="reset-time" class="quiet small">{timeHint}</p>
  {/if}
  {#snippet result()}
    {#if changes !== null}<ResetPreview {changes} />{/if}
    <Outcome doing={previewing.error === null ? doing : { done: null, error: previewing.error }} />
  {/snippet}
</Dialog>
