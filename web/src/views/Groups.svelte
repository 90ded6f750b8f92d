<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import * as api from '../lib/api';
  import { subject } from '../lib/about.svelte';
  import { lagBound } from '../lib/cluster';
  import { every } from '../lib/every.svelte';
  import { capital, count, offset, plural } from '../lib/format';
  import { setQuery } from '../lib/navigation.svelte';
  import { Paged } from '../lib/paged.svelte';
  import { href, type Query } from '../lib/router';
  import { session } from '../lib/session.svelte';
  import Badge from '../components/common/Badge.svelte';
  import Note from '../components/common/Note.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Search from '../components/common/Search.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Table from '../components/common/Table.svelte';

  const { query }: { query: Query } = $props();

  const search = $derived(query['search'] ?? '');
  let gaps = $state.raw<readonly string[]>([]);
  const list = new Paged<api.GroupRow>(async (from, limit, signal) => {
    const page = await api.groups({ from, limit, ...(search === '' ? {} : { search }) }, signal);
    gaps = page.warnings;
    return { rows: page.rows, total: page.total };
  });
  let before: string | null = null;
  $effect(() => {
    void session.round;
    const other = before !== null && before !== search;
    before = search;
    untrack(() => list.refresh(other));
  });
  every(3000, () => list.refresh());
  onMount(() => () => {
    list.stop();
  });

  const warned = $derived([...list.loaded()].filter((row) => row.warnings > 0).length);

  const columns = $derived([
    { id: 'name', label: 'Group' },
    { id: 'state', label: 'State', width: '150px', narrow: '34%', from: 'the group coordinator' },
    {
      id: 'type',
      label: 'Type',
      width: '100px',
      wide: true,
      from: 'classic: a member computes the assignment; consumer: the broker does (KIP-848); share: a queue (KIP-932); streams: the broker assigns tasks (KIP-1071)',
    },
    { id: 'protocol', label: 'Protocol', width: '100px', wide: true, from: 'JoinGroup: protocol_type' },
    {
      id: 'assignor',
      label: 'Assignor',
      width: '130px',
      wide: true,
      from: 'the assignor that the members of a classic group agree on, or that the broker runs',
    },
    ...(subject.inCluster
      ? [
          {
            id: 'coordinator',
            label: 'Coordinator',
            width: '100px',
            number: true,
            wide: true,
            from: 'the broker that leads the group’s partition of __consumer_offsets',
          },
        ]
      : []),
    { id: 'members', label: 'Members', width: '84px', number: true, wide: true, from: 'the group coordinator' },
    {
      id: 'partitions',
      label: 'Partitions',
      width: '84px',
      number: true,
      wide: true,
      from: '__consumer_offsets: partitions with a committed offset; for a share group, __share_group_state',
    },
    {
      id: 'lag',
      label: 'Lag',
      width: '100px',
      narrow: '22%',
      number: true,
      from: 'log end minus committed offset, summed over the group’s partitions',
    },
    {
      id: 'warnings',
      label: 'Warnings',
      width: '92px',
      wide: true,
      from: 'partitions where retention has deleted unread records, or will within a tenth of retention.ms or retention.bytes',
    },
  ]);
</script>

<div class="view">
  <div class="view-head">
    <h1>Groups</h1>
    {#if list.total !== null}
      <Sentence
        text={list.total === 0 && search === ''
          ? 'No consumer group has a member or a committed offset.'
          : `${plural(list.total, 'consumer group')}${search === '' ? '' : ` whose name contains “${search}”`}. ${
              warned === 0
                ? 'None is close to losing unread records to retention.'
                : `${count(warned)} ${warned === 1 ? 'has' : 'have'} lost unread records to retention, or will soon.`
            }`}
      />
    {/if}
  </div>
  {#each gaps as gap (gap)}<Note kind="going">{capital(gap)}.</Note>{/each}
  <section class="section" aria-label="Groups">
    <div class="section-head">
      <Search
        label="Filter groups by name"
        placeholder="Filter by name"
        value={search}
        onchange={(value) => setQuery({ search: value })}
      />
    </div>
    {#if list.error !== null}
      <Problem
        error={list.error}
        title="The groups cannot be read"
        stale={list.total !== null}
        retry={() => list.refresh()}
      />
    {/if}
    {#if list.total !== null}
      <Table
        label="Groups"
        {columns}
        total={list.total}
        row={(index) => list.row(index)}
        key={(row: api.GroupRow) => row.name}
        open={(row: api.GroupRow) => href(['groups', row.name])}
        onneed={(from, to) => list.need(from, to)}
        empty={search !== ''
          ? `No group name contains “${search}”.`
          : subject.isBroker
            ? 'A group appears here when a consumer with a group.id connects.'
            : 'This directory has no __consumer_offsets topic, or no offsets were committed.'}
      >
        {#snippet cell(row, id)}
          {#if id === 'name'}<a href={href(['groups', row.name])} tabindex="-1">{row.name}</a>
          {:else if id === 'state'}{row.state}
          {:else if id === 'type'}{row.type}
          {:else if id === 'protocol'}{row.protocol}
          {:else if id === 'assignor'}{row.assignor ?? ''}
          {:else if id === 'members'}{count(row.members)}
          {:else if id === 'partitions'}{count(row.partitions)}
          {:else if id === 'lag'}{lagBound(offset(row.lag), row.remote_partitions)}
          {:else if id === 'coordinator'}{row.coordinator ?? 'none'}
          {:else if id === 'warnings' && row.warnings > 0}<Badge kind="going" text={count(row.warnings)} from="" />
          {/if}
        {/snippet}
      </Table>
    {/if}
  </section>
</div>
