<!-- What an action did, or why it did not. -->
<script lang="ts">
  import Note from '../common/Note.svelte';
  import type { Doing } from './doing.svelte';

  const { doing }: { doing: Pick<Doing<{ says: string }>, 'done' | 'error'> } = $props();
</script>

{#if doing.error !== null}
  <Note kind="damaged">{doing.error.message}</Note>
{:else if doing.done !== null}
  <Note kind="active">{doing.done.says}</Note>
{/if}
