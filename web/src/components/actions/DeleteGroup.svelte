<!-- Deletes a group once its name has been typed. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { plural } from '../../lib/format';
  import { go } from '../../lib/navigation.svelte';
  import Dialog from '../common/Dialog.svelte';
  import Note from '../common/Note.svelte';
  import ConfirmName from './ConfirmName.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const { group, onclose }: { group: api.Group; onclose: () => void } = $props();

  let confirm = $state('');
  const doing = new Doing();

  async function submit(): Promise<void> {
    if (await doing.run(() => api.deleteGroup({ group: group.name }, { confirm }))) go('/groups', { replace: true });
  }
</script>

<Dialog
  title="Delete {group.name}"
  action="Delete group"
  destructive
  busy={doing.busy}
  ready={confirm === group.name}
  onsubmit={() => void submit()}
  {onclose}
>
  <Note kind="damaged">
    This deletes the group and its position in {plural(
      group.offsets.length + group.share_partitions.length,
      'partition',
    )}. No records are deleted. It cannot be undone.
  </Note>
  {#if group.members.length > 0}
    <p class="quiet">The group has active members. Stop them first, or the broker will reject the deletion.</p>
  {/if}
  <ConfirmName noun="group" bind:value={confirm} />
  {#snippet result()}<Outcome {doing} />{/snippet}
</Dialog>
