<!-- The ACLs of the cluster, and whether this broker enforces them. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import * as api from '../../lib/api';
  import { subject } from '../../lib/about.svelte';
  import { every } from '../../lib/every.svelte';
  import { plural } from '../../lib/format';
  import { setQuery } from '../../lib/navigation.svelte';
  import { Paged } from '../../lib/paged.svelte';
  import type { Query } from '../../lib/router';
  import { session } from '../../lib/session.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Search from '../../components/common/Search.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import Table from '../../components/common/Table.svelte';
  import SettingsHead from './SettingsHead.svelte';

  const { query }: { query: Query } = $props();

  const search = $derived(query['search'] ?? '');
  const list = new Paged<api.Acl>(async (from, limit, signal) => {
    const page = await api.acls({ from, limit, ...(search === '' ? {} : { search }) }, signal);
    return { rows: page.rows, total: page.matching };
  });
  let previousSearch: string | null = null;
  $effect(() => {
    void session.round;
    const isNewSearch = previousSearch !== null && previousSearch !== search;
    previousSearch = search;
    untrack(() => list.refresh(isNewSearch));
  });
  every(5000, () => list.refresh());
  onMount(() => () => list.stop());

  const columns = [
    { id: 'resource', label: 'Resource' },
    { id: 'principal', label: 'Principal', width: '30%', narrow: '30%' },
    { id: 'rule', label: 'Rule', width: '240px', narrow: '32%' },
    { id: 'host', label: 'Host', width: '160px', wide: true },
  ];

  /** The whole ACL, because a narrow cell cuts its text off. */
  const describe = (acl: api.Acl): string =>
    `${acl.permission} ${acl.operation} for ${acl.principal} from host ${acl.host}\n` +
    `on ${acl.resource_type} ${acl.resource_name} (${acl.pattern_type})`;
</script>

<div class="view">
  <SettingsHead now="acls" />
  {#if subject.value?.authorizer === false}
    <Note kind="going">This broker enforces no ACLs, because <code>authorizer.class.name</code> is not set.</Note>
  {/if}
  <div class="section-head">
    <Search
      label="Filter ACLs"
      placeholder="Filter by principal, resource or rule"
      value={search}
      onchange={(value) => setQuery({ search: value })}
    />
    {#if list.total !== null}
      <Sentence text="{plural(list.total, 'ACL')}. DENY overrides ALLOW, and neither applies to super.users." />
    {/if}
  </div>
  {#if list.error !== null}
    <Problem
      error={list.error}
      title="The ACLs cannot be read"
      stale={list.total !== null}
      retry={() => list.refresh()}
    />
  {/if}
  {#if list.total !== null}
    <Table
      label="ACLs"
      {columns}
      total={list.total}
      row={(index) => list.row(index)}
      key={(_row: api.Acl, index: number) => index}
      onneed={(from, to) => list.need(from, to)}
      cellFrom={describe}
      empty={search === '' ? 'There are no ACLs. Add them with kafka-acls.' : `No ACL contains “${search}”.`}
    >
      {#snippet cell(row, id)}
        {#if id === 'resource'}
          <span class="quiet small">{row.resource_type}</span>
          {row.resource_name}{#if row.pattern_type === 'PREFIXED'}<span class="quiet">&nbsp;(prefix)</span>{/if}
        {:else if id === 'principal'}{row.principal}
        {:else if id === 'rule'}<span class:deny={row.permission === 'DENY'}>{row.permission}</span> {row.operation}
        {:else}{row.host}
        {/if}
      {/snippet}
    </Table>
  {/if}
</div>

<style>
  .deny {
    color: var(--damaged-ink);
    font-weight: 600;
  }
</style>
