<!-- The replicas of a partition. It works also on a broker that has none of them. -->
<script lang="ts">
  import From from '../../components/common/From.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import FaultNote from '../../components/integrity/FaultNote.svelte';
  import RepairList from '../../components/integrity/RepairList.svelte';
  import ReplicaBars from '../../draw/ReplicaBars.svelte';
  import * as api from '../../lib/api';
  import { brokerList } from '../../lib/cluster';
  import { everyInCluster } from '../../lib/every.svelte';
  import { count } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { href } from '../../lib/router';

  const { topic, partition }: { topic: string; partition: number } = $props();

  const loaded = loader((signal) => api.replication({ topic, partition }, signal));
  everyInCluster(1000, () => loaded.refresh());

  function factsOf(replication: api.Replication): { name: string; text: string; from: string }[] {
    const brokers = (flag: 'in_sync' | 'eligible'): string =>
      brokerList(replication.replicas.filter((replica) => replica[flag]).map((replica) => replica.broker));
    return [
      { name: 'leader', text: String(replication.leader ?? 'none'), from: 'The broker that producers write to.' },
      { name: 'leader epoch', text: count(replication.leader_epoch), from: 'It increases with every election.' },
      {
        name: 'ISR',
        text: brokers('in_sync'),
        from: 'The in-sync replicas. The high watermark waits for all of them.',
      },
      {
        name: 'ELR',
        text: brokers('eligible'),
        from: 'The eligible leader replicas: they are not in sync, but have every committed record.',
      },
      {
        name: 'minimum ISR',
        text: count(replication.min_insync_replicas),
        from: 'min.insync.replicas: a write with acks=all needs this many in-sync replicas.',
      },
    ];
  }
</script>

<section class="section" aria-labelledby="replicas">
  <div class="section-head">
    <h2 id="replicas">Replicas</h2>
    {#if loaded.value !== null}<Sentence text={loaded.value.says} />{/if}
  </div>
  {#if loaded.error !== null}
    <Problem error={loaded.error} stale={loaded.value !== null} retry={() => loaded.reload()} />
  {/if}
  {#if loaded.value !== null}
    <dl class="facts">
      {#each factsOf(loaded.value) as fact (fact.name)}
        <div>
          <dt>{fact.name}</dt>
          <dd><From of={fact.from}>{fact.text}</From></dd>
        </div>
      {/each}
    </dl>
    <ReplicaBars replication={loaded.value} path={href(['topics', topic, partition], { tab: 'replicas' })} />
    {#each loaded.value.replicas as { broker, integrity } (broker)}
      {#if integrity !== null}<FaultNote {integrity}><strong>Broker {broker}:</strong></FaultNote>{/if}
    {/each}
    {#if loaded.value.limits !== null}<Sentence text={loaded.value.limits} />{/if}
    <RepairList repairs={loaded.value.replicas.flatMap((replica) => replica.integrity?.repairs ?? [])} />
  {/if}
</section>
