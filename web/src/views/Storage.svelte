<!-- How full each log directory is, and which topics take the space. -->
<script lang="ts">
  import From from '../components/common/From.svelte';
  import Note from '../components/common/Note.svelte';
  import Problem from '../components/common/Problem.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Table from '../components/common/Table.svelte';
  import IntegritySection from '../components/integrity/IntegritySection.svelte';
  import { subject } from '../lib/about.svelte';
  import * as api from '../lib/api';
  import { every } from '../lib/every.svelte';
  import { bytes, bytesPerSecond, count, duration, exactBytes, kUnknown, percent, plural } from '../lib/format';
  import { loader } from '../lib/loader.svelte';
  import { href } from '../lib/router';

  const loaded = loader((signal) => api.storage(signal));
  every(5000, () => loaded.refresh());

  const storage = $derived(loaded.value);
  const directories = $derived(storage?.directories ?? []);
  const total = $derived(directories.reduce((sum, directory) => sum + directory.size_bytes, 0));
  const shareOf = (topic: api.TopicUsage): number => (total === 0 ? 0 : Math.min(1, topic.size_bytes / total));

  function growthOf({ growth_bytes_per_second: rate }: api.DirectoryUsage): string {
    if (rate === null) return subject.isBroker ? 'measuring…' : kUnknown;
    return `${rate > 0 ? '+' : ''}${bytesPerSecond(rate)}`;
  }

  function timeUntilFull({ growth_bytes_per_second: rate, full_in_ms: ms }: api.DirectoryUsage): string {
    if (rate === null) return kUnknown;
    if (ms === null) return 'not growing';
    return ms > 365 * 86_400_000 ? 'over a year' : duration(ms);
  }

  const columns = [
    { id: 'name', label: 'Topic' },
    { id: 'partitions', label: 'Partitions', width: '96px', number: true, wide: true },
    { id: 'policy', label: 'Cleanup', width: '130px', wide: true, from: 'The topic’s cleanup.policy.' },
    { id: 'size', label: 'Size', width: '96px', narrow: '86px', number: true, from: 'The size of its .log files.' },
    { id: 'share', label: 'Share', width: '72px', narrow: '62px', number: true, from: 'Its share of all logs.' },
    { id: 'bar', label: 'Relative size', width: '30%', wide: true },
  ];
</script>

{#snippet fact(name: string, value: string, origin: string)}
  <div>
    <dt>{name}</dt>
    <dd><From of={origin}>{value}</From></dd>
  </div>
{/snippet}

<div class="view">
  <div class="view-head">
    <h1>Storage</h1>
    {#if storage !== null}
      <Sentence>
        The logs take {bytes(total)} in {plural(directories.length, 'log directory', 'log directories')}.
        {subject.inCluster ? 'Only this broker’s replicas are counted.' : ''}
        {subject.isBroker ? '' : 'Growth is measured only by a running broker.'}
      </Sentence>
    {/if}
  </div>
  {#if loaded.error !== null}
    <Problem
      error={loaded.error}
      title="Cannot load the disk usage"
      stale={storage !== null}
      retry={() => loaded.reload()}
    />
  {/if}
  {#if storage !== null}
    {#each directories as directory, index (index)}
      {@const used = directory.bytes_used_ratio}
      <section class="section directory" aria-labelledby="directory-{index}">
        <h2 id="directory-{index}" class="mono">{directory.path}</h2>
        {#if directory.offline !== null}<Note kind="damaged">This directory is offline: {directory.offline}</Note>{/if}
        {#if directory.bytes_warning}
          <Note kind="going">
            The disk is {percent(used)} full. Lower the retention of the largest topics, or add disk space. The broker rejects
            new records when the disk is full.
          </Note>
        {/if}
        {#if directory.inodes_warning}
          <Note kind="going">
            {percent(directory.inodes_used_ratio)} of the inodes are in use. Each segment needs at least three, so raise segment.bytes
            or lower the retention.
          </Note>
        {/if}
        {#if used !== null && directory.used_bytes !== null && directory.free_bytes !== null}
          {@const logs = Math.min(
            used,
            directory.size_bytes / Math.max(1, directory.used_bytes + directory.free_bytes),
          )}
          <div class="disk" role="img" aria-label="The disk is {percent(used)} full">
            <span class="logs" style:width="{100 * logs}%"></span>
            <span class="other" style:width="{100 * (used - logs)}%"></span>
            <span class="limit" style:left="{100 * storage.warning_ratio}%"></span>
          </div>
          <p class="legend quiet small">
            <span><span class="swatch logs"></span>These logs</span>
            <span><span class="swatch other"></span>Other files</span>
            <span><span class="swatch limit"></span>Warning above {percent(storage.warning_ratio)}</span>
          </p>
        {/if}
        {#if directory.offline === null}
          <dl class="facts">
            {@render fact(
              'log size',
              bytes(directory.size_bytes),
              `${exactBytes(directory.size_bytes)} in .log files.`,
            )}
            {@render fact('partitions', count(directory.partitions), 'The partitions in this directory.')}
            {@render fact('disk used', percent(used), `${bytes(directory.used_bytes)} in use, as df reports it.`)}
            {@render fact(
              'free space',
              bytes(directory.free_bytes),
              `The file system has ${bytes(directory.total_bytes)} in total.`,
            )}
            {@render fact(
              'inodes used',
              percent(directory.inodes_used_ratio),
              directory.total_inodes === null
                ? 'This file system has no fixed number of inodes.'
                : `${count(directory.free_inodes)} of ${count(directory.total_inodes)} inodes are free.`,
            )}
            {#if subject.isBroker}
              {@render fact('growth', growthOf(directory), 'The net growth of the logs over up to an hour.')}
              {@render fact('time until full', timeUntilFull(directory), 'The free space divided by the growth rate.')}
            {/if}
          </dl>
        {/if}
      </section>
    {/each}
    <section class="section" aria-labelledby="largest">
      <h2 id="largest">Largest topics</h2>
      <Table
        label="Largest topics"
        {columns}
        total={storage.largest_topics.length}
        row={(index) => storage.largest_topics[index]}
        key={(row: api.TopicUsage) => row.name}
        open={(row: api.TopicUsage) => href(['topics', row.name])}
        empty="There are no topics."
      >
        {#snippet cell(row, id)}
          {#if id === 'name'}
            <a href={href(['topics', row.name])} tabindex="-1">{row.name}</a>
            {#if row.internal}<span class="quiet small">internal</span>{/if}
          {:else if id === 'partitions'}{count(row.partitions)}
          {:else if id === 'policy'}{row.cleanup_policy}
          {:else if id === 'size'}{bytes(row.size_bytes)}
          {:else if id === 'share'}{percent(shareOf(row))}
          {:else}<span class="bar logs" style:width="{100 * shareOf(row)}%"></span>
          {/if}
        {/snippet}
      </Table>
    </section>
    {#if subject.isBroker && !subject.inCluster}<IntegritySection />{/if}
  {/if}
</div>

<style>
  .directory {
    padding-bottom: 16px;
    border-bottom: 1px solid var(--line);
  }
  h2.mono {
    font-size: var(--text);
  }
  .disk {
    position: relative;
    display: flex;
    height: 18px;
    border: 1px solid var(--line-strong);
  }
  .logs {
    min-width: 2px;
    background: var(--active);
  }
  .other {
    background: var(--closed);
  }
  .limit {
    border-left: 2px dashed var(--going-ink);
  }
  .disk .limit {
    position: absolute;
    inset-block: -4px;
  }
  .legend {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 16px;
  }
  .swatch {
    display: inline-block;
    width: 11px;
    height: 11px;
    margin-right: 5px;
    vertical-align: -1px;
  }
  .swatch.limit {
    width: 0;
  }
  .bar {
    display: block;
    height: 8px;
  }
</style>
