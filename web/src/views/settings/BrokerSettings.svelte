<!-- The broker's settings with their sources. Defaults are listed only on request, or if they match the filter. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { subject } from '../../lib/about.svelte';
  import { every } from '../../lib/every.svelte';
  import { capital, plural, settingMeans } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Search from '../../components/common/Search.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import SettingsHead from './SettingsHead.svelte';

  const { query }: { query: Query } = $props();

  const loaded = loader((signal) => api.brokerSettings(signal));
  every(10_000, () => loaded.refresh());

  const search = $derived(query['search'] ?? '');
  const showsDefaults = $derived(query['defaults'] === 'true');
  const all = $derived(loaded.value?.rows ?? []);
  const rows = $derived(
    all.filter((row) =>
      search === '' ? showsDefaults || !row.is_default : row.name.toLowerCase().includes(search.toLowerCase()),
    ),
  );
  const drawn = gradually(() => rows.length, 40, 40);
</script>

<div class="view">
  <SettingsHead now="settings" />
  {#if loaded.error !== null}
    <Problem
      error={loaded.error}
      title="The settings cannot be read"
      stale={loaded.value !== null}
      retry={() => loaded.reload()}
    />
  {/if}
  {#if loaded.value !== null}
    {#if loaded.value.limits !== null}<Note kind="going">{capital(loaded.value.limits)}</Note>{/if}
    <div class="section-head controls">
      <Search
        label="Filter settings"
        placeholder="Filter by name"
        value={search}
        onchange={(value) => setQuery({ search: value })}
      />
      {#if subject.isBroker && search === ''}
        <label class="defaults">
          <input
            type="checkbox"
            checked={showsDefaults}
            onchange={(event) => setQuery({ defaults: event.currentTarget.checked })}
          /> Show defaults
        </label>
      {/if}
      <Sentence
        text="{plural(rows.length, 'setting')}{subject.inCluster ? ` of broker ${subject.value?.node_id}` : ''}."
      />
    </div>
    {#if rows.length === 0}
      <p class="quiet">{search === '' ? 'No settings are set here.' : `No name contains “${search}”.`}</p>
    {:else}
      <table aria-label="Broker settings">
        <thead>
          <tr>
            <th scope="col">Setting</th><th scope="col">Value</th><th scope="col" class="source">Source</th>
            <th scope="col" class="says">Description</th>
          </tr>
        </thead>
        <tbody>
          {#each rows.slice(0, drawn.made) as row (row.name)}
            <tr>
              <td><code>{row.name}</code></td>
              <td>
                {#if row.withheld !== null}<span class="quiet"><em>Withheld.</em> {row.withheld}</span>
                {:else if row.value === null}<span class="quiet">not set</span>
                {:else if row.value === ''}<span class="quiet">empty</span>
                {:else}{row.value} <span class="quiet means">{settingMeans(row.name, row.value)}</span>{/if}
              </td>
              <td class="source" class:quiet={row.is_default}>
                {row.source}{row.ignored && !row.is_default ? ' (no effect)' : ''}
              </td>
              <td class="says quiet">{row.says}</td>
            </tr>
          {/each}
        </tbody>
      </table>
    {/if}
  {/if}
</div>

<style>
  .controls {
    align-items: center;
  }
  .defaults {
    display: flex;
    align-items: center;
    gap: 6px;
  }
  table {
    width: 100%;
    table-layout: fixed;
    border-collapse: collapse;
  }
  th,
  td {
    padding: 3px 16px 3px 0;
    text-align: left;
    vertical-align: baseline;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  th {
    color: var(--ink-2);
    font-size: var(--text-small);
    font-weight: 500;
    border-bottom-color: var(--line-strong);
  }
  th.source {
    width: 14%;
  }
  th.says {
    width: 32%;
  }
  .means {
    margin-left: 4px;
    white-space: nowrap;
  }
  @media (max-width: 640px) {
    thead,
    .says {
      display: none;
    }
    tr {
      display: grid;
      grid-template-columns: minmax(0, 1fr) fit-content(45%);
      column-gap: 12px;
      padding: 5px 0;
      border-bottom: 1px solid var(--line);
    }
    td {
      padding: 0;
      border: 0;
    }
    td:first-child {
      grid-column: 1 / -1;
    }
  }
</style>
