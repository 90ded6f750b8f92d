<!-- Deletes a topic once its name has been typed. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { bytes, plural } from '../../lib/format';
  import { go } from '../../lib/navigation.svelte';
  import Dialog from '../common/Dialog.svelte';
  import Note from '../common/Note.svelte';
  import ConfirmName from './ConfirmName.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const {
    topic,
    partitions,
    sizeBytes,
    onclose,
  }: { topic: string; partitions: number; sizeBytes: number; onclose: () => void } = $props();

  let confirm = $state('');
  const doing = new Doing();

  async function submit(): Promise<void> {
    if (await doing.run(() => api.deleteTopic({ topic }, { confirm }))) go('/topics', { replace: true });
  }
</script>

<Dialog
  title="Delete {topic}"
  action="Delete topic"
  destructive
  busy={doing.busy}
  ready={confirm === topic}
  onsubmit={() => void submit()}
  {onclose}
>
  <Note kind="damaged">
    This deletes {plural(partitions, 'partition')} with {bytes(sizeBytes)} of records, and the offsets that groups have committed
    for them. It cannot be undone.
  </Note>
  <ConfirmName noun="topic" bind:value={confirm} />
  {#snippet result()}<Outcome {doing} />{/snippet}
</Dialog>
