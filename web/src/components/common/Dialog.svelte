<!-- A modal dialog with a form. `onclose` is called however it is left; the focus goes back to where it was. -->
<script lang="ts">
  import { onMount, type Snippet } from 'svelte';

  const {
    title,
    action,
    busy = false,
    ready = true,
    destructive = false,
    onsubmit,
    onclose,
    children,
    result,
  }: {
    title: string;
    /** The word on the button that does it; null: there is nothing (more) to do. */
    action: string | null;
    busy?: boolean;
    ready?: boolean;
    /** The action deletes data. */
    destructive?: boolean;
    onsubmit: () => void;
    onclose: () => void;
    children: Snippet;
    result?: Snippet;
  } = $props();

  let dialog = $state<HTMLDialogElement>();
  const name = $props.id();

  onMount(() => {
    const before = document.activeElement;
    dialog?.showModal();
    return () => {
      if (before instanceof HTMLElement && before.isConnected) before.focus();
    };
  });

  function submit(event: SubmitEvent): void {
    event.preventDefault();
    if (!busy && ready && action !== null) onsubmit();
  }

  function backdrop(event: MouseEvent): void {
    if (event.target === dialog) dialog?.close();
  }
</script>

<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions (Escape closes it too) -->
<dialog bind:this={dialog} aria-labelledby="{name}-title" {onclose} onclick={backdrop}>
  <form onsubmit={submit}>
    <h2 id="{name}-title">{title}</h2>
    {@render children()}
    <div class="result" aria-live="polite">
      {#if result !== undefined}{@render result()}{/if}
    </div>
    <div class="buttons">
      <button type="button" onclick={() => dialog?.close()}>Close</button>
      {#if action !== null}<button type="submit" class="main" class:destructive disabled={busy || !ready}
          >{action}</button
        >{/if}
    </div>
  </form>
</dialog>

<style>
  dialog {
    width: min(560px, calc(100vw - 24px));
    max-height: calc(100vh - 24px);
    padding: 0;
    border: 1px solid var(--line-strong);
    border-radius: var(--radius);
    background: var(--ground);
    color: var(--ink);
  }
  dialog::backdrop {
    background: rgb(0 0 0 / 45%);
  }
  form {
    display: flex;
    flex-direction: column;
    gap: 12px;
    padding: 16px;
  }
  .result:empty {
    display: none;
  }
  .buttons {
    display: flex;
    justify-content: flex-end;
    gap: 8px;
  }
  .buttons .destructive:not(:disabled) {
    background: var(--damaged-ink);
    border-color: var(--damaged-ink);
  }
  form :global(label) {
    display: flex;
    flex-direction: column;
    gap: 3px;
    color: var(--ink-2);
    font-size: var(--text-small);
  }
  form :global(label input),
  form :global(label textarea),
  form :global(label select) {
    color: var(--ink);
    font-size: var(--text);
  }
  @media (max-width: 640px) {
    form :global(label input),
    form :global(label textarea),
    form :global(label select) {
      font-size: 16px;
    }
  }
</style>
