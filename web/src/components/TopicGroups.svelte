<!-- Which groups read a topic, and how far behind its end each is. -->
<script lang="ts">
  import * as api from '../lib/api';
  import { lagBound } from '../lib/cluster';
  import { every } from '../lib/every.svelte';
  import { capital, count, offset, plural } from '../lib/format';
  import { loader } from '../lib/loader.svelte';
  import { href } from '../lib/router';
  import Badge from './common/Badge.svelte';
  import Problem from './common/Problem.svelte';
  import Sentence from './common/Sentence.svelte';
  import Table from './common/Table.svelte';

  const { topic }: { topic: string } = $props();

  // The most that one answer holds.
  const kMost = 500;
  type Row = api.GroupRow;
  const loaded = loader((signal) => api.groups({ topic, limit: kMost }, signal));
  every(5000, () => loaded.refresh());
  const rows = $derived(loaded.value?.rows ?? []);
  const more = $derived(Math.max(0, (loaded.value?.total ?? 0) - kMost));

  const columns = [
    { id: 'name', label: 'Group' },
    { id: 'state', label: 'State', width: '150px', narrow: '30%', from: 'the group coordinator' },
    {
      id: 'partitions',
      label: 'Partitions',
      width: '96px',
      number: true,
      wide: true,
      from: '__consumer_offsets: partitions of this topic with a committed offset',
    },
    {
      id: 'lag',
      label: 'Lag',
      width: '110px',
      narrow: '28%',
      number: true,
      from: 'log end minus committed offset, summed over the partitions of this topic',
    },
    {
      id: 'warned',
      label: 'Warnings',
      width: '130px',
      wide: true,
      from: 'partitions where retention has deleted unread records, or will soon',
    },
  ];
</script>

<section class="section" aria-labelledby="groups">
  <div class="section-head">
    <h2 id="groups">Groups</h2>
    <Sentence text="The consumer groups that read this topic, and their lag." />
  </div>
  {#if loaded.error !== null}
    <Problem
      error={loaded.error}
      title="The groups cannot be read"
      stale={loaded.value !== null}
      retry={() => loaded.reload()}
    />
  {/if}
  {#if loaded.value !== null}
    <Table
      label="Groups that read {topic}"
      {columns}
      total={rows.length}
      row={(index) => rows[index]}
      key={(row: Row) => row.name}
      open={(row: Row) => href(['groups', row.name])}
      empty="No group has committed an offset for this topic."
    >
      {#snippet cell(row, id)}
        {#if id === 'name'}<a href={href(['groups', row.name])} tabindex="-1">{row.name}</a>
        {:else if id === 'state'}{row.state}
        {:else if id === 'partitions'}{count(row.partitions)}
        {:else if id === 'lag'}{lagBound(offset(row.lag), row.remote_partitions)}
        {:else if id === 'warned' && row.warnings > 0}<Badge
            kind="going"
            text={plural(row.warnings, 'partition')}
            from=""
          />
        {/if}
      {/snippet}
    </Table>
    {#each loaded.value.warnings as gap (gap)}<p class="quiet">{capital(gap)}.</p>{/each}
    {#if more > 0}<p class="quiet">
        Only the first {count(kMost)} groups are listed; <a href="/groups">{count(more)} more</a> also {more === 1
          ? 'reads'
          : 'read'} this topic.
      </p>{/if}
  {/if}
</section>
