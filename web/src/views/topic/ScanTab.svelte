<!-- The Search and Follow tabs of a topic: filters, progress and the matching records. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { bytes, count, minus, percent, plural } from '../../lib/format';
  import { setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';
  import { kMaxMatches, Scan } from '../../lib/scan.svelte';
  import { session } from '../../lib/session.svelte';
  import FilterForm from './FilterForm.svelte';
  import { filtersOf } from './filters';
  import MatchList from './MatchList.svelte';

  const { topic, keyed, kind, query }: { topic: string; keyed: boolean; kind: 'search' | 'follow'; query: Query } =
    $props();

  const form = $derived(query['as'] === 'json' || query['as'] === 'hex' ? query['as'] : 'text');
  // A string, so that a change of the format does not restart the scan.
  const typed = $derived.by(() => {
    const { key, text, regex, partition, from, until } = query;
    return JSON.stringify({ key, text, regex, partition, ...(kind === 'search' ? { from, until } : {}) });
  });
  let restarts = $state(0);
  let scan = $state.raw<Scan | null>(null);
  let invalid = $state<string | null>(null);

  $effect(() => {
    void restarts;
    const fields = JSON.parse(typed) as Query;
    return untrack(() => {
      const filters = filtersOf(fields, Date.now() + subject.skewMs);
      invalid = typeof filters === 'string' ? filters : null;
      scan = null;
      if (typeof filters === 'string') return undefined;
      const request = kind === 'search' ? api.search : api.follow;
      const started = new Scan(kind, (position, signal) => request({ topic, ...filters, ...position }, signal));
      scan = started;
      started.run();
      return () => started.stop();
    });
  });

  // A restarted broker may have a new token. Following continues once that has been entered.
  $effect(() => {
    void session.round;
    untrack(() => {
      if (kind === 'follow' && scan?.error?.status === 401) scan.run();
    });
  });

  const last = $derived(scan?.last ?? null);
  const share = $derived(
    last === null ? 0 : last.total_offsets === '0' ? 1 : Number(last.scanned_offsets) / Number(last.total_offsets),
  );
  const status = $derived.by(() => {
    if (scan === null) return '';
    if (scan.state === 'running' && scan.reconnecting) return 'The connection was lost. Reconnecting…';
    if (kind === 'follow')
      return scan.state === 'running' ? 'Following.' : scan.state === 'failed' ? 'Stopped.' : 'Paused.';
    const found = plural(scan.found, 'match', 'matches');
    if (scan.state === 'running') return 'Searching…';
    if (scan.state === 'complete') return `Search complete: ${found}.`;
    return scan.state === 'stopped' ? `Search cancelled: ${found} so far.` : `${found} so far.`;
  });
  const behind = $derived(last === null || last.caught_up ? 0n : minus(last.total_offsets, last.scanned_offsets));
</script>

<section class="section" aria-label={kind === 'search' ? 'Search' : 'Follow'}>
  <FilterForm {query} {kind} onsubmit={() => (restarts += 1)} />
  {#if invalid !== null}<Problem error={invalid} title="The filter is invalid" />{/if}
  {#if scan !== null}
    {@const running = scan.state === 'running'}
    <div class="status">
      {#if kind === 'search'}<progress value={share} aria-label="Search progress"></progress>{/if}
      <span role="status">{status}</span>
      <span class="quiet">
        {#if kind === 'follow'}
          {plural(scan.found, 'record')} received{behind > 0n ? `, ${plural(behind, 'offset')} behind` : ''}. The newest
          {kMaxMatches.follow} are kept, newest first.
        {:else if last !== null}
          Searched {percent(share)} of {plural(last.total_offsets, 'offset')} and read {bytes(scan.scannedBytes)}.
        {/if}
      </span>
      <span class="controls">
        {#if running || scan.state === 'stopped' || scan.state === 'more'}
          <button type="button" onclick={() => (running ? scan?.stop() : scan?.run())}>
            {kind === 'follow' ? (running ? 'Pause' : 'Resume') : running ? 'Cancel' : 'Continue'}
          </button>
        {/if}
        {#if kind === 'follow'}<button type="button" onclick={() => scan?.clear()}>Clear</button>{/if}
        <select aria-label="Format" value={form} onchange={(event) => setQuery({ as: event.currentTarget.value })}>
          <option value="text">Text</option>
          <option value="json">JSON</option>
          <option value="hex">Hex</option>
        </select>
      </span>
    </div>
    {#if scan.error !== null}
      <Problem
        error={scan.error}
        title={kind === 'search' ? 'The search failed' : 'Following has stopped'}
        retry={scan.error.status === 400 ? undefined : () => (restarts += 1)}
      />
    {/if}
    {#each scan.warnings as warning (warning)}<Note kind="damaged">{warning}</Note>{/each}
    {#if scan.interrupted}
      <Note kind="going">
        Following was interrupted, for example by a broker restart, and continued with the newest records. Records
        written in between may be missing here; use Search to find them.
      </Note>
    {/if}
    {#if scan.deleted > 0n}
      <Note kind="going">Retention deleted {plural(scan.deleted, 'offset')} that had not been read yet.</Note>
    {/if}
    {#if scan.skipped > 0n}
      <p class="quiet">Skipped {plural(scan.skipped, 'offset')} to keep up. With a filter, nothing is skipped.</p>
    {/if}
    {#if last !== null && last.waiting_offsets !== '0'}
      <Note kind="control">
        An <a href="/transactions">open transaction</a> holds back {plural(last.waiting_offsets, 'offset')}. The records
        will appear when it ends.
      </Note>
    {/if}
    {#if kind === 'search' && scan.found > scan.matches.length}
      <p class="quiet">Only the last {count(scan.matches.length)} matches are listed.</p>
    {/if}
    {#if scan.matches.length > 0}
      <MatchList {topic} {keyed} matches={scan.matches} {form} {kind} />
    {:else if scan.state === 'complete'}
      <p class="quiet">No records match.</p>
    {:else if kind === 'follow' && running && !scan.reconnecting && last !== null}
      <p class="quiet">Waiting for new records…</p>
    {/if}
    {#if scan.state === 'more'}<p><button type="button" onclick={() => scan?.run()}>Find more</button></p>{/if}
  {/if}
</section>

<style>
  .status {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 10px;
    padding: 6px 0;
    border-bottom: 1px solid var(--line-strong);
  }
  progress {
    width: 120px;
    accent-color: var(--active);
  }
  .controls {
    display: flex;
    gap: 6px;
    margin-left: auto;
  }
</style>
