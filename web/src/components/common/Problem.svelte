<!-- What a view cannot show, and why; beside it the rest stays. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { subject } from '../../lib/about.svelte';
  import type { ApiError } from '../../lib/http';
  import Sign from './Sign.svelte';

  const {
    error,
    title,
    retry,
    stale = false,
    children,
  }: {
    error: ApiError | string;
    title?: string;
    retry?: (() => void) | undefined;
    /** Something older is still shown below. */
    stale?: boolean;
    children?: Snippet;
  } = $props();

  // LiveNote explains the gap, and every view loads again when it has ended.
  const isExpected = $derived(typeof error !== 'string' && subject.mayBeRestart(error));
  const status = $derived(typeof error === 'string' ? null : error.status);
  const says = $derived(typeof error === 'string' ? error : error.message);
  const heading = $derived(
    title ??
      (status === 404
        ? 'Not found'
        : status === 0
          ? 'No response'
          : status === 401
            ? 'A token is required'
            : status === 403
              ? 'Not allowed'
              : 'Cannot load this view'),
  );
</script>

{#if !isExpected}<div class="problem" role="alert">
    <p class="title"><Sign kind="damaged" /> {heading}</p>
    <p>{says}</p>
    {#if children !== undefined}{@render children()}{/if}
    {#if stale}
      <p>{status === 404 ? 'The data below was loaded earlier.' : 'The data below may be out of date.'}</p>
    {/if}
    {#if retry !== undefined}<p><button type="button" onclick={retry}>Retry</button></p>{/if}
  </div>{/if}

<style>
  .problem {
    display: flex;
    flex-direction: column;
    gap: 4px;
    max-width: 90ch;
    padding: 8px 12px;
    border-left: 3px solid var(--damaged);
    background: var(--damaged-soft);
    overflow-wrap: anywhere;
  }
  .title {
    font-weight: 600;
  }
</style>
