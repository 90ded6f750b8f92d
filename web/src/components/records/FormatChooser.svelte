<!-- Chooses how keys and values are decoded and shown. -->
<script lang="ts">
  import { setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';
  import { formOf, kFormats } from './formats';

  const { query }: { query: Query } = $props();
</script>

{#snippet format(title: string, name: 'keys' | 'values')}
  <label>
    {title}
    <select
      value={query[name] ?? 'auto'}
      onchange={({ currentTarget }) =>
        setQuery({ [name]: currentTarget.value === 'auto' ? null : currentTarget.value })}
    >
      {#each Object.entries(kFormats) as [value, text] (value)}<option {value}>{text}</option>{/each}
    </select>
  </label>
{/snippet}

<div class="formats">
  {@render format('Key format', 'keys')}
  {@render format('Value format', 'values')}
  <label>
    Show as
    <select
      value={formOf(query)}
      onchange={({ currentTarget }) => setQuery({ as: currentTarget.value === 'text' ? null : currentTarget.value })}
    >
      <option value="text">text</option>
      <option value="json">indented JSON</option>
      <option value="hex">stored bytes</option>
    </select>
  </label>
</div>

<style>
  .formats {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 12px;
    margin-left: auto;
  }
  label {
    color: var(--ink-2);
    white-space: nowrap;
  }
  select {
    color: var(--ink);
  }
  @media (max-width: 640px) {
    .formats {
      flex-basis: 100%;
      flex-wrap: nowrap;
      gap: 6px;
    }
    label {
      display: flex;
      flex: 1;
      flex-direction: column;
      min-width: 0;
    }
    select {
      padding-inline: 2px;
    }
  }
</style>
