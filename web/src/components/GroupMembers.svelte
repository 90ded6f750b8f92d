<!-- The members of a group. In a consumer or streams group, each member's current assignment stands above its target. -->
<script lang="ts">
  import type { ConsumerMember, Group, MemberState, Tasks } from '../lib/api';
  import { count } from '../lib/format';
  import Badge from './common/Badge.svelte';
  import PartitionList from './PartitionList.svelte';

  const { group }: { group: Group } = $props();

  const kMembersPerStep = 100;
  let limit = $state(kMembersPerStep);

  const explanations: Record<MemberState, string> = {
    stable: 'This member will receive its new assignment with its next heartbeat.',
    revoking: 'This member must give up partitions before it moves to the next epoch.',
    waiting: 'This member is waiting for partitions that other members still hold.',
    away: 'This static member has left. Its partitions are reserved until it returns or its session times out.',
    unknown: 'A newer broker version wrote this member’s state, so the member has to rejoin.',
  };
  const subscription = (member: ConsumerMember): string =>
    [...member.topics, ...(member.regex === null ? [] : [`pattern ${member.regex}`])].join(', ') || 'nothing';
  const taskList = (tasks: Tasks): string =>
    (['active', 'standby', 'warmup'] as const)
      .filter((role) => tasks[role].length > 0)
      .map((role) => `${role} ${tasks[role].join(', ')}`)
      .join('; ');
</script>

<ul>
  <!-- Ids that differ only in invalid UTF-8 are equal in JSON, so they cannot be keys. -->
  {#each group.members.slice(0, limit) as member, index (index)}
    {@const consumer = member.consumer}
    {@const streams = member.streams}
    {@const progress = consumer ?? streams}
    {@const epoch = (progress ?? member.share)?.epoch}
    <li>
      <div>
        <span class="mono">{member.id}</span>
        {#if member.id === group.leader}
          <Badge kind={null} text="leader" from="The member that computes the assignment." />
        {/if}
        {#if consumer?.protocol === 'classic'}
          <Badge kind={null} text="classic protocol" from="This member uses JoinGroup and SyncGroup." />
        {/if}
        {#if progress !== null && !progress.reconciled}
          <Badge
            kind="going"
            text={progress.state === 'stable' ? 'outdated' : progress.state}
            from={explanations[progress.state]}
          />
        {/if}
      </div>
      <div class="quiet small">
        client.id {member.client_id} from {member.host}{member.instance === null
          ? ''
          : `, group.instance.id ${member.instance}`}{epoch === undefined ? '' : `, member epoch ${epoch}`}
      </div>
      {#if streams !== null}
        <dl>
          <dt>process</dt>
          <dd>{streams.process_id}{streams.endpoint === null ? '' : ` at ${streams.endpoint}`}</dd>
          <dt>current</dt>
          <dd>{taskList(streams.current) || 'no tasks'}</dd>
          <dt>target</dt>
          <dd>{taskList(streams.target) || 'no tasks'}</dd>
          {#if taskList(streams.revoking) !== ''}
            <dt>revoking</dt>
            <dd>{taskList(streams.revoking)}</dd>
          {/if}
        </dl>
      {:else if consumer === null}
        <div><PartitionList topics={member.assignment} /></div>
      {:else}
        <dl>
          <dt>subscription</dt>
          <dd>{subscription(consumer)}</dd>
          <dt>current</dt>
          <dd><PartitionList topics={member.assignment} /></dd>
          <dt>target</dt>
          <dd><PartitionList topics={consumer.target} /></dd>
          {#if consumer.revoking.length > 0}
            <dt>revoking</dt>
            <dd><PartitionList topics={consumer.revoking} /></dd>
          {/if}
        </dl>
      {/if}
    </li>
  {/each}
</ul>
{#if group.members.length > limit}
  <div>
    <button type="button" onclick={() => (limit += kMembersPerStep)}>
      Show more ({count(group.members.length - limit)} left)
    </button>
  </div>
{/if}

<style>
  li {
    padding: 6px 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  dl {
    display: grid;
    grid-template-columns: max-content 1fr;
    gap: 2px 16px;
    margin-top: 2px;
  }
  dt {
    color: var(--ink-2);
  }
</style>
