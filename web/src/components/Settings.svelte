<!-- Settings with what they come to and where each is from; what was set on purpose comes first. -->
<script lang="ts">
  import type { Setting } from '../lib/api';
  import { settingFrom, settingMeans } from '../lib/format';

  const { settings }: { settings: readonly Setting[] } = $props();
  const kRank = { topic: 0, default: 2 };
  const rank = (setting: Setting): number => kRank[setting.source as keyof typeof kRank] ?? 1;
  const ordered = $derived([...settings].sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1)));
</script>

<table>
  <thead>
    <tr
      ><th scope="col">Setting</th><th scope="col">Value</th><th scope="col">Source</th><th scope="col" class="wide"
        >Description</th
      ></tr
    >
  </thead>
  <tbody>
    {#each ordered as setting (setting.name)}
      {@const means = settingMeans(setting.name, setting.value)}
      <tr>
        <td><code>{setting.name}</code></td>
        <td data-from={`${setting.name}=${setting.value}\nSource: ${settingFrom(setting)}`}>
          {setting.value === '' ? '(empty)' : setting.value}{#if means !== null}<span class="means">{means}</span>{/if}
        </td>
        <td class="source" class:own={setting.source === 'topic'}
          >{setting.source}{#if setting.given_as !== null}<span class="given"> as {setting.given_as}</span>{/if}</td
        >
        <td class="wide quiet">{setting.says}</td>
      </tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    width: 100%;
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
    white-space: nowrap;
    color: var(--ink-2);
    font-size: var(--text-small);
    font-weight: 500;
    border-bottom-color: var(--line-strong);
  }
  .means {
    margin-left: 8px;
    color: var(--ink-2);
    white-space: nowrap;
  }
  .source,
  td:first-child {
    white-space: nowrap;
  }
  .given {
    color: var(--ink-2);
  }
  .own {
    color: var(--active-ink);
  }
  @media (max-width: 640px) {
    thead,
    .wide {
      display: none;
    }
    tr {
      display: grid;
      grid-template-columns: 1fr max-content;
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
