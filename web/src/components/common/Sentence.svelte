<!-- What a drawing or a table shows, and why, in plain words. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { visible } from '../../lib/contents';

  const { text, children }: { text?: string; children?: Snippet } = $props();
</script>

<p>
  {#if children !== undefined}{@render children()}{:else}{visible(text ?? '')}{/if}
</p>

<style>
  p {
    max-width: 120ch;
    color: var(--ink-2);
    overflow-wrap: anywhere;
  }
</style>
