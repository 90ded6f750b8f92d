<!-- What is wrong with a replica. It shows nothing for an intact one. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { ReplicaIntegrity } from '../../lib/api';
  import { visible } from '../../lib/contents';
  import Note from '../common/Note.svelte';
  import Ago from './Ago.svelte';
  import { kConditions } from './conditions';

  /** `children` names the replica. */
  const { integrity, children }: { integrity: ReplicaIntegrity; children?: Snippet } = $props();

  const kind = $derived(kConditions[integrity.condition].kind);
</script>

{#if kind !== null}
  <Note {kind}>
    {@render children?.()}
    {visible(integrity.says)}
    {#if integrity.since_ms !== null}<span class="quiet">Noticed <Ago ms={integrity.since_ms} />.</span>{/if}
  </Note>
{/if}
