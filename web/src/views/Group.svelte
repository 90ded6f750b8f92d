<script lang="ts">
  import * as api from '../lib/api';
  import { clock, subject } from '../lib/about.svelte';
  import { lagBound } from '../lib/cluster';
  import { every } from '../lib/every.svelte';
  import { ago, count, duration, offset, plural, time } from '../lib/format';
  import type { Kind } from '../lib/grammar';
  import { loader } from '../lib/loader.svelte';
  import { setQuery, withQuery } from '../lib/navigation.svelte';
  import { href, transactionHref, type Query } from '../lib/router';
  import DeleteGroup from '../components/actions/DeleteGroup.svelte';
  import ResetOffsets from '../components/actions/ResetOffsets.svelte';
  import Badge from '../components/common/Badge.svelte';
  import From from '../components/common/From.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Table from '../components/common/Table.svelte';
  import GroupMembers from '../components/GroupMembers.svelte';
  import OffsetLine from '../components/OffsetLine.svelte';
  import ShareWindows from '../components/ShareWindows.svelte';
  import Topology from '../components/Topology.svelte';

  const { group, query }: { group: string; query: Query } = $props();

  const loaded = loader((signal) => api.group({ group }, signal));
  const value = $derived(loaded.value);
  every(2000, () => loaded.refresh());
  let dialog = $state<'reset' | 'delete' | null>(null);

  type Row = api.GroupOffset;
  const idOf = (row: Row): string => `${row.topic}-${row.partition}`;
  const rows = $derived(value?.offsets ?? []);
  const shares = $derived(value?.share_partitions ?? []);
  const selected = $derived(rows.find((row) => idOf(row) === query['at']) ?? null);
  const lag = $derived([...rows, ...shares].reduce((sum, row) => sum + BigInt(row.lag ?? '0'), 0n));
  const remote = $derived(
    rows.filter((row) => row.standing === 'remote').length + shares.filter((row) => row.log_end === null).length,
  );
  const overtaken = $derived(rows.filter((row) => row.overtaken_at_ms !== null));
  const lost = $derived(rows.filter((row) => row.standing === 'behind_start'));

  // Each topic has its own scale: offsets of different topics say nothing about each other.
  const scales = $derived.by(() => {
    const found = new Map<string, { least: bigint; most: bigint }>();
    for (const row of rows) {
      const points = [row.log_start, row.log_end, row.committed].filter((at) => at !== null).map(BigInt);
      const old = found.get(row.topic);
      if (old !== undefined) points.push(old.least, old.most);
      if (points.length === 0) continue;
      found.set(row.topic, {
        least: points.reduce((a, b) => (b < a ? b : a)),
        most: points.reduce((a, b) => (b > a ? b : a)),
      });
    }
    return found;
  });

  function standing(row: Row): { kind: Kind | null; text: string } {
    switch (row.standing) {
      case 'within': {
        if (row.overtaken_at_ms === null)
          return row.warned ? { kind: 'going', text: 'near size limit' } : { kind: null, text: 'in range' };
        const left = Math.max(0, row.overtaken_at_ms - clock.now);
        return { kind: row.warned ? 'going' : null, text: `${duration(left)} left` };
      }
      case 'at_end':
        return { kind: null, text: 'caught up' };
      case 'behind_start':
        return { kind: 'deleted', text: 'deleted' };
      case 'beyond_end':
        return { kind: 'damaged', text: 'beyond log end' };
      case 'remote':
        return { kind: null, text: 'on other brokers' };
      case 'unknown':
        return { kind: 'damaged', text: 'no partition' };
    }
  }

  const says = $derived.by(() => {
    if (value === null) return '';
    if (value.type === 'share')
      return `The group has ${plural(value.members.length, 'member')} and ${plural(shares.length, 'share partition')}.`;
    const first =
      value.members.length === 0
        ? `The group has no members and ${plural(rows.length, 'committed offset')}.`
        : `${plural(value.members.length, 'member')} ${value.members.length === 1 ? 'shares' : 'share'} ${plural(
            value.members.reduce(
              (sum, member) => sum + member.assignment.reduce((all, each) => all + each.partitions.length, 0),
              0,
            ),
            'partition',
          )}.`;
    const next =
      lost.length > 0
        ? ` In ${plural(lost.length, 'partition')} the group's next record has already been deleted.`
        : overtaken.length > 0
          ? ` If the group does not advance, retention will delete unread records in ${plural(overtaken.length, 'partition')}, starting in ${duration(Math.max(0, Math.min(...overtaken.map((row) => row.overtaken_at_ms ?? Infinity)) - clock.now))}.`
          : '';
    return first + next;
  });

  const columns = [
    { id: 'partition', label: 'Partition', from: 'from the keys of the group’s records in __consumer_offsets' },
    {
      id: 'committed',
      label: 'Committed',
      width: '110px',
      narrow: '22%',
      number: true,
      from: 'the offset that the group will read next, from __consumer_offsets',
    },
    {
      id: 'line',
      label: 'In the log',
      width: '26%',
      wide: true,
      from: 'The bar is the log from start to end, on one scale per topic. The mark is the committed offset.',
    },
    {
      id: 'start',
      label: 'Log start',
      width: '104px',
      number: true,
      wide: true,
      from: 'the oldest offset that can be read',
    },
    { id: 'end', label: 'Log end', width: '104px', number: true, wide: true, from: 'the offset of the next record' },
    { id: 'lag', label: 'Lag', width: '88px', narrow: '19%', number: true, from: 'log end minus committed offset' },
    {
      id: 'standing',
      label: 'Status',
      width: '176px',
      narrow: '38%',
      from: 'Whether the committed offset is still in the log. A duration is the time until retention deletes the group’s next record, and is highlighted when it is short.',
    },
    {
      id: 'when',
      label: 'Committed at',
      width: '130px',
      wide: true,
      number: true,
      from: '__consumer_offsets: commit_timestamp',
    },
  ];
</script>

<div class="view">
  <div class="view-head">
    <nav class="crumbs" aria-label="Breadcrumb"><a href="/groups">Groups</a> /</nav>
    <h1>{group}</h1>
    {#if value !== null}<Sentence text={says} />{/if}
    {#if subject.actions && value !== null && loaded.error?.status !== 404}
      <div class="actions" role="group" aria-label="Actions">
        {#if value.type !== 'share'}<button type="button" onclick={() => (dialog = 'reset')}>Reset offsets…</button
          >{/if}
        <button type="button" onclick={() => (dialog = 'delete')}>Delete…</button>
      </div>
    {/if}
  </div>
  {#if loaded.error !== null}
    <Problem
      error={loaded.error}
      title={loaded.error.status === 404
        ? `There is no group named ${group}${subject.inCluster ? ' here' : ''}`
        : 'The group cannot be read'}
      stale={value !== null}
      retry={() => loaded.reload()}
    >
      {#if loaded.error.status === 404}<p>
          It may have been deleted, or its offsets may have expired. <a href="/groups">All groups</a>
        </p>{/if}
    </Problem>
  {/if}
  {#if value !== null}
    <dl class="facts">
      <div>
        <dt>state</dt>
        <dd><From of="the group coordinator">{value.state}</From></dd>
      </div>
      <div>
        <dt>type</dt>
        <dd>
          <From
            of="classic: a member computes the assignment; consumer: the broker does (KIP-848); share: a queue (KIP-932); streams: the broker assigns tasks (KIP-1071)"
            >{value.type}</From
          >
        </dd>
      </div>
      <div>
        <dt>lag</dt>
        <dd>
          <From of="the offsets that the group has not finished, summed over its partitions"
            >{lagBound(count(lag), remote)}</From
          >
        </dd>
      </div>
      {#if value.coordinator !== null}<div>
          <dt>coordinator</dt>
          <dd>
            <From of="the leader of the group’s partition of __consumer_offsets">broker {value.coordinator}</From>
          </dd>
        </div>{/if}
      <div>
        <dt>members</dt>
        <dd><From of="the group coordinator">{count(value.members.length)}</From></dd>
      </div>
      {#if value.type !== 'classic'}
        <div>
          <dt>group epoch</dt>
          <dd>
            <From of="increases when members, subscriptions or subscribed topics change">{count(value.generation)}</From
            >
          </dd>
        </div>
        <div>
          <dt>assignment epoch</dt>
          <dd>
            <From of="the group epoch for which the target assignment was computed"
              >{count(value.assignment_epoch)}</From
            >
          </dd>
        </div>
      {:else if value.generation !== null}<div>
          <dt>generation</dt>
          <dd><From of="increases by one with each rebalance">{count(value.generation)}</From></dd>
        </div>{/if}
      <div>
        <dt>protocol</dt>
        <dd>
          <From of="the protocol type and the assignor"
            >{value.protocol || 'none'}{value.assignor === null ? '' : `, ${value.assignor}`}</From
          >
        </dd>
      </div>
    </dl>

    {#if value.topology !== null}<Topology topology={value.topology} />{/if}
    {#if value.type === 'share'}<ShareWindows partitions={shares} />{/if}

    <section class="section" aria-labelledby="positions" hidden={value.type === 'share'}>
      <div class="section-head">
        <h2 id="positions">Committed offsets</h2>
        <Sentence>
          <span class="of-bars"
            >Each bar shows a log from start to end. The mark is the offset that the group will read next.</span
          >
          Select a row to see what auto.offset.reset would do.
        </Sentence>
      </div>
      <Table
        label="Committed offsets of {group}"
        {columns}
        total={rows.length}
        row={(index) => rows[index]}
        key={(row: Row) => idOf(row)}
        open={(row: Row) => withQuery({ at: selected === row ? null : idOf(row) })}
        selected={(row: Row) => row === selected}
        cellFrom={(row: Row, id: string) => {
          if (id === 'standing' || id === 'line') return row.says;
          if (id === 'when') return `${time(row.committed_ms)}, from __consumer_offsets`;
          if (id === 'partition')
            return row.member === null ? 'This partition is not assigned to a member.' : `Assigned to ${row.member}`;
          return undefined;
        }}
        empty="This group has not committed any offsets."
      >
        {#snippet cell(row, id)}
          {@const scale = scales.get(row.topic)}
          {#if id === 'partition'}<a href={href(['topics', row.topic, row.partition])} tabindex="-1"
              >{row.topic}-{row.partition}</a
            >
          {:else if id === 'committed'}{offset(row.committed)}
          {:else if id === 'line'}
            {#if row.log_start !== null && row.log_end !== null && scale !== undefined}
              <OffsetLine
                start={row.log_start}
                end={row.log_end}
                least={scale.least}
                most={scale.most}
                mark={row.committed}
                markKind={row.standing === 'within' || row.standing === 'at_end'
                  ? row.warned
                    ? 'going'
                    : 'active'
                  : 'damaged'}
                label="committed {offset(row.committed)}, log {offset(row.log_start)} to {offset(row.log_end)}"
              />
            {/if}
          {:else if id === 'start'}{offset(row.log_start)}
          {:else if id === 'end'}{offset(row.log_end)}
          {:else if id === 'lag'}{offset(row.lag)}
          {:else if id === 'standing'}
            {@const at = standing(row)}
            {#if at.kind === null}<span class="quiet">{at.text}</span>{:else}<Badge
                kind={at.kind}
                text={at.text}
                from=""
              />{/if}
          {:else if id === 'when'}{ago(row.committed_ms, clock.now)}
          {/if}
        {/snippet}
      </Table>
      {#if selected !== null}
        <div class="detail" role="region" aria-label="Committed offset in {idOf(selected)}">
          <h3>
            {group} in
            <a
              href={href(['topics', selected.topic, selected.partition], {
                tab: 'records',
                offset: selected.committed,
              })}>{idOf(selected)}</a
            >
            <button type="button" class="plain close" onclick={() => setQuery({ at: null })}>Close</button>
          </h3>
          <p>{selected.says}{selected.warning === null ? '' : ` Warning: ${selected.warning}.`}</p>
          <dl class="resets">
            <dt><code>earliest</code></dt>
            <dd>{selected.earliest}</dd>
            <dt><code>latest</code></dt>
            <dd>{selected.latest}</dd>
            <dt><code>none</code></dt>
            <dd>{selected.none}</dd>
            {#if selected.overtaken_at_ms !== null}<dt>next record deleted</dt>
              <dd>{time(selected.overtaken_at_ms)}, {ago(selected.overtaken_at_ms, clock.now)}</dd>{/if}
            <dt>committed</dt>
            <dd>{time(selected.committed_ms)}{selected.metadata === '' ? '' : `, metadata “${selected.metadata}”`}</dd>
            <dt>member</dt>
            <dd>{selected.member ?? 'none'}</dd>
          </dl>
        </div>
      {/if}
    </section>

    {#if value.pending_offsets.length > 0}
      <section class="section" aria-labelledby="pending">
        <div class="section-head">
          <h2 id="pending">Pending offsets</h2>
          <Sentence
            text="These offsets were committed inside open transactions. Each takes effect when its transaction commits."
          />
        </div>
        <Table
          label="Pending offsets of {group}"
          columns={[
            { id: 'partition', label: 'Partition' },
            { id: 'offset', label: 'Offset', width: '110px', narrow: '22%', number: true },
            { id: 'transaction', label: 'Transaction', width: '50%', narrow: '44%' },
          ]}
          total={value.pending_offsets.length}
          row={(index) => value.pending_offsets[index]}
          key={(row: api.PendingOffset) => `${row.topic}-${row.partition} ${row.producer_id}`}
          open={(row: api.PendingOffset) =>
            row.transactional_id === null ? '/transactions' : transactionHref(row.transactional_id)}
        >
          {#snippet cell(row, id)}
            {#if id === 'partition'}{row.topic}-{row.partition}
            {:else if id === 'offset'}{offset(row.offset)}
            {:else if row.transactional_id === null}producer {row.producer_id}
            {:else}<a href={transactionHref(row.transactional_id)} tabindex="-1">{row.transactional_id}</a>
            {/if}
          {/snippet}
        </Table>
      </section>
    {/if}

    <section class="section" aria-labelledby="members">
      <div class="section-head"><h2 id="members">Members</h2></div>
      {#if value.members.length === 0}
        <p class="quiet">
          This group has no members. {value.type === 'share'
            ? 'Its progress is kept until the group is deleted.'
            : 'Its offsets are kept for offsets.retention.minutes after the last member leaves.'}
        </p>
      {:else}
        <GroupMembers group={value} />
      {/if}
    </section>
  {/if}
</div>

{#if dialog === 'reset' && value !== null}
  <ResetOffsets group={value} onclose={() => (dialog = null)} ondone={() => loaded.reload()} />
{:else if dialog === 'delete' && value !== null}
  <DeleteGroup group={value} onclose={() => (dialog = null)} />
{/if}

<style>
  section[hidden] {
    display: none;
  }
  .actions {
    display: flex;
    gap: 6px;
    margin-left: auto;
  }
  .detail {
    padding: 10px 12px;
    border: 1px solid var(--line);
    background: var(--ground-2);
    display: flex;
    flex-direction: column;
    gap: 6px;
  }
  .detail h3 {
    display: flex;
    gap: 6px;
  }
  .close {
    margin-left: auto;
    color: var(--link);
    font-weight: 400;
  }
  .resets {
    display: grid;
    grid-template-columns: max-content 1fr;
    gap: 3px 16px;
  }
  .resets dt {
    color: var(--ink-2);
  }
  .resets dd {
    overflow-wrap: anywhere;
  }
  @media (max-width: 640px) {
    .of-bars {
      display: none;
    }
    .actions {
      margin-left: 0;
    }
  }
</style>
