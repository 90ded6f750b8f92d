<!-- One broker. In a cluster that runs in one process, it can be stopped, killed and started here. -->
<script lang="ts">
  import { Doing } from '../../components/actions/doing.svelte';
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { inspectorHref } from '../../lib/cluster';
  import { capital, count } from '../../lib/format';

  const { broker, canControl, ondone }: { broker: api.BrokerRow; canControl: boolean; ondone: () => void } = $props();

  const kStates = {
    running: { kind: 'active', from: 'The controller lets it lead partitions.' },
    fenced: { kind: 'damaged', from: 'It is starting, has stopped, or has missed its heartbeats. It leads nothing.' },
    shutting_down: { kind: 'going', from: 'It is handing its leaderships over.' },
    starting: { kind: 'going', from: 'It is registering and recovering its logs.' },
    stopped: { kind: 'deleted', from: 'It is not running. Its inspector shows its directories.' },
  } as const;
  const kActions: readonly { action: api.BrokerAction; title: string; says: string; needs: api.BrokerState[] }[] = [
    { action: 'stop', title: 'Stop', says: 'Hand the leaderships over, then stop.', needs: ['running', 'fenced'] },
    { action: 'kill', title: 'Kill', says: 'Stop at once, as in a crash.', needs: ['running', 'fenced'] },
    { action: 'start', title: 'Start', says: 'Start, and catch up with the leaders.', needs: ['stopped'] },
  ];

  const facts = $derived([
    { name: 'leaders', value: broker.leaders, from: 'The partitions that it leads.' },
    { name: 'replicas', value: broker.replicas, from: 'The replicas that it holds, including those that it leads.' },
    { name: 'out of sync', value: broker.out_of_sync, from: 'Its replicas that are not in their ISR.' },
    {
      name: 'max lag',
      value: broker.max_lag,
      from: 'The largest lag of the replicas that it fetches, in offsets. Only the broker itself knows it.',
    },
  ]);

  const doing = new Doing();
  async function request(action: api.BrokerAction): Promise<void> {
    await doing.run(() => api.controlBroker({ broker: broker.id }, { action }));
    ondone();
  }
</script>

<li aria-label="Broker {broker.id}" style:border-top-color="var(--{kStates[broker.state].kind})">
  <div class="section-head">
    <h3>Broker {broker.id}</h3>
    <Badge {...kStates[broker.state]} text={broker.state.replace('_', ' ')} />
    {#if broker.id === subject.value?.node_id}<span class="right quiet small">this inspector</span>
    {:else if broker.inspector_url !== null}
      <a class="right small" href={inspectorHref(broker.inspector_url, '/cluster')}>Open its inspector</a>
    {/if}
  </div>
  <p class="quiet mono">{broker.address ?? 'no address'}{broker.rack === null ? '' : `, rack ${broker.rack}`}</p>
  <dl class="facts">
    {#each facts as fact (fact.name)}
      <div>
        <dt>{fact.name}</dt>
        <dd><From of={fact.from}>{count(fact.value)}</From></dd>
      </div>
    {/each}
  </dl>
  {#if broker.failure !== null}<Note kind="damaged">{capital(broker.failure)}</Note>{/if}
  {#if doing.error !== null}<Note kind="damaged">{doing.error.message}</Note>{/if}
  {#if canControl}
    <div class="actions">
      {#each kActions as { action, title, says, needs } (action)}
        <button
          type="button"
          title={says}
          aria-label="{title} broker {broker.id}"
          disabled={doing.busy || !needs.includes(broker.state)}
          onclick={() => void request(action)}>{title}</button
        >
      {/each}
    </div>
  {/if}
</li>

<style>
  li {
    display: flex;
    flex-direction: column;
    gap: 8px;
    min-width: 0;
    padding: 10px 12px 12px;
    border: 1px solid var(--line);
    border-top-width: 3px;
    border-radius: var(--radius);
    overflow-wrap: anywhere;
  }
  .facts {
    gap: 6px 20px;
  }
  .actions {
    display: flex;
    gap: 6px;
    margin-top: auto;
  }
</style>
