<!-- The scrubber's progress, the replicas that are not intact and the latest repairs, for the brokers of this process. -->
<script lang="ts">
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { everyInCluster } from '../../lib/every.svelte';
  import { bytes, bytesPerSecond, count, plural } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { href } from '../../lib/router';
  import Problem from '../common/Problem.svelte';
  import Sentence from '../common/Sentence.svelte';
  import Table from '../common/Table.svelte';
  import Ago from './Ago.svelte';
  import FaultNote from './FaultNote.svelte';
  import RepairList from './RepairList.svelte';

  const kMaxNotes = 20;
  const loaded = loader((signal) => api.integrity({ limit: kMaxNotes }, signal));
  everyInCluster(2000, () => loaded.refresh());
  const shown = $derived(loaded.value);

  const number = { number: true, width: '110px' };
  const columns = $derived([
    { id: 'broker', label: 'Broker' },
    { id: 'intact', label: 'Intact', ...number, narrow: '96px', from: 'Its replicas without a known fault.' },
    { id: 'pass', label: 'Last scrub', width: '140px', narrow: '110px', from: 'The end of the last full pass.' },
    { id: 'rate', label: 'Rate limit', ...number, wide: true, from: 'cordwood.scrub.bytes.per.second' },
    { id: 'verified', label: 'Verified', ...number, wide: true, from: 'The bytes scrubbed since the start.' },
    { id: 'found', label: 'Found', ...number, wide: true, from: 'The corrupt segments that the scrubber found.' },
    ...(subject.inCluster
      ? [
          { id: 'repairs', label: 'Repairs', ...number, wide: true, from: 'Repairs that lost no committed record.' },
          { id: 'losses', label: 'Losses', ...number, wide: true, from: 'Repairs that gave up records.' },
        ]
      : []),
  ]);
</script>

<section class="section" aria-labelledby="integrity">
  <div class="section-head">
    <h2 id="integrity">{subject.inCluster ? 'Scrubbing and repairs' : 'Scrubbing'}</h2>
    {#if shown?.limits}<Sentence text={shown.limits} />{/if}
  </div>
  {#if loaded.error !== null}
    <Problem error={loaded.error} stale={shown !== null} retry={() => loaded.reload()} />
  {/if}
  {#if shown !== null && shown.brokers.length > 0}
    {#each shown.rows as row (`${row.broker} ${row.topic} ${row.partition}`)}
      <FaultNote integrity={row.integrity}>
        <a href={href(['topics', row.topic, row.partition], { tab: subject.inCluster ? 'replicas' : null })}
          >{row.topic}-{row.partition}</a
        >
        on broker {row.broker}:
      </FaultNote>
    {/each}
    {#if shown.total > shown.rows.length}
      <p class="quiet">{plural(shown.total - shown.rows.length, 'more replica is', 'more replicas are')} not intact.</p>
    {/if}
    <Table
      label="Scrubbing by broker"
      {columns}
      total={shown.brokers.length}
      row={(index) => shown.brokers[index]}
      key={(row: api.BrokerIntegrity) => row.broker}
    >
      {#snippet cell(row, id)}
        {#if id === 'broker'}{row.broker}
        {:else if id === 'intact'}{count(row.intact)} of {count(row.intact + row.not_intact)}
        {:else if id === 'pass' && row.last_pass_ms !== null}<Ago ms={row.last_pass_ms} />
        {:else if id === 'pass'}{row.scrub_bytes_per_second === 0 ? 'turned off' : 'not yet'}
        {:else if id === 'rate'}{bytesPerSecond(row.scrub_bytes_per_second)}
        {:else if id === 'verified'}{bytes(row.scrubbed_bytes)}
        {:else if id === 'found'}{count(row.scrub_faults)}
        {:else if id === 'repairs'}{count(row.repairs)}
        {:else}{count(row.losses)}
        {/if}
      {/snippet}
    </Table>
    <RepairList repairs={shown.repairs} />
  {/if}
</section>

<style>
  a {
    text-decoration: underline;
  }
</style>
