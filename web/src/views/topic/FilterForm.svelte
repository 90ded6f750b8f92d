<!-- The filters of a search or a follow. Submitting puts them into the address. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';

  const { query, kind, onsubmit }: { query: Query; kind: 'search' | 'follow'; onsubmit: () => void } = $props();

  const fieldsOf = (from: Query) => ({
    text: from['text'] ?? '',
    field: from['field'] ?? '',
    key: from['key'] ?? '',
    partition: from['partition'] ?? '',
    from: from['from'] ?? '',
    until: from['until'] ?? '',
    start: from['start'] === 'newest' ? 'newest' : '',
    regex: from['regex'] === 'true',
  });
  const fields = $state(untrack(() => fieldsOf(query)));
  // The back button changes the address. Other parameters, such as the format, must not undo what is being typed.
  const inAddress = $derived(JSON.stringify(fieldsOf(query)));
  $effect(() => {
    Object.assign(fields, JSON.parse(inAddress));
  });

  function submit(event: SubmitEvent): void {
    event.preventDefault();
    setQuery({ ...fields }, { replace: false });
    onsubmit();
  }
</script>

<form role="search" aria-label="Record filters" onsubmit={submit} autocomplete="off" spellcheck="false">
  <label class="text">Text <input bind:value={fields.text} placeholder="in key, value or headers" /></label>
  <label class="text">Field <input bind:value={fields.field} placeholder="customer.id=17 && total>9" /></label>
  <label>Key <input bind:value={fields.key} placeholder="exact match" /></label>
  <label class="short">Partition <input bind:value={fields.partition} placeholder="all" inputmode="numeric" /></label>
  {#if kind === 'search'}
    <label>From <input bind:value={fields.from} placeholder="15m or 2026-01-31" /></label>
    <label>Until <input bind:value={fields.until} placeholder="now" /></label>
    <label class="order"
      >Order <select bind:value={fields.start}
        ><option value="">oldest first</option><option value="newest">newest first</option></select
      ></label
    >
  {/if}
  <label class="check"><input type="checkbox" bind:checked={fields.regex} /> Text is a regular expression</label>
  <button type="submit" class="main">{kind === 'search' ? 'Search' : 'Apply filter'}</button>
</form>

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-end;
    gap: 8px 10px;
  }
  label {
    display: flex;
    flex: 1 1 150px;
    flex-direction: column;
    gap: 3px;
    min-width: 0;
    color: var(--ink-2);
  }
  select {
    color: var(--ink);
  }
  input {
    min-width: 0;
    color: var(--ink);
  }
  .text {
    flex: 2 1 240px;
  }
  .short {
    flex: 0 1 80px;
  }
  .order {
    flex: 0 0 auto;
  }
  .check {
    flex: 0 0 auto;
    flex-direction: row;
    align-items: center;
  }
  .check input {
    margin-block: 0;
  }
  @media (max-width: 640px) {
    .short {
      flex: 1 1 150px;
    }
    button {
      margin-left: auto;
    }
  }
</style>
