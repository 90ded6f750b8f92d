<!-- The Search and Follow tabs of a topic: filters, progress and the matching records. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import FormatChooser from '../../components/records/FormatChooser.svelte';
  import { formOf } from '../../components/records/formats';
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { visible } from '../../lib/contents';
  import { bytes, count, minus, percent, plural } from '../../lib/format';
  import { href, type Query } from '../../lib/router';
  import { kMaxMatches, Scan } from '../../lib/scan.svelte';
  import { session } from '../../lib/session.svelte';
  import Export from './Export.svelte';
  import FilterForm from './FilterForm.svelte';
  import { filtersOf, type Filters } from './filters';
  import MatchList from './MatchList.svelte';

  const { topic, keyed, kind, query }: { topic: string; keyed: boolean; kind: 'search' | 'follow'; query: Query } =
    $props();

  // A string, so that a change of how records are shown does not restart the scan.
  const typed = $derived.by(() => {
    const { key, text, field, regex, partition, keys, values, from, until, start } = query;
    const searchOnly = kind === 'search' ? { from, until, start } : {};
    return JSON.stringify({ key, text, field, regex, partition, keys, values, ...searchOnly });
  });
  let applied = $state.raw<Filters>({});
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
      applied = filters;
      const request = kind === 'search' ? api.search : api.follow;
      const started = new Scan(
        kind,
        (position, signal) => request({ topic, ...filters, ...position }, signal),
        filters.order,
      );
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
  const isIncomplete = $derived(last !== null && (last.incomplete || last.undecoded_total > 0));
  const share = $derived.by(() => {
    if (last === null) return 0;
    const covered = last.total_offsets === '0' ? 1 : Number(last.scanned_offsets) / Number(last.total_offsets);
    // Rounding must not turn a gap into 100%.
    return last.incomplete ? Math.min(covered, 0.99) : covered;
  });
  const status = $derived.by(() => {
    if (scan === null) return '';
    if (scan.state === 'running' && scan.reconnecting) return 'The connection was lost. Reconnecting…';
    if (kind === 'follow')
      return scan.state === 'running' ? 'Following.' : scan.state === 'failed' ? 'Stopped.' : 'Paused.';
    const found = plural(scan.found, 'match', 'matches');
    if (scan.state === 'running') return 'Searching…';
    if (scan.state === 'complete') return `Search ${isIncomplete ? 'incomplete' : 'complete'}: ${found}.`;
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
      </span>
    </div>
    <div class="section-head">
      {#if kind === 'search' && scan.found > 0}{#key applied}<Export {topic} filters={applied} />{/key}{/if}
      <FormatChooser {query} />
    </div>
    {#if scan.error !== null}
      <Problem
        error={scan.error}
        title={kind === 'search' ? 'The search failed' : 'Following has stopped'}
        retry={scan.error.status === 400 ? undefined : () => (restarts += 1)}
      />
    {/if}
    {#if last !== null}
      {@const unlisted = last.unread_total + last.retrying.length - last.warnings.length}
      {#each last.warnings as warning, at (at)}<Note kind="damaged">{visible(warning)}</Note>{/each}
      {#if unlisted > 0}<Note kind="damaged">{plural(unlisted, 'more part')} could not be read.</Note>{/if}
      {#if last.undecoded_total > 0}
        <Note kind="going">
          <p>{plural(last.undecoded_total, 'record')} could not be decoded, and might match.</p>
          {#each last.undecoded as { partition, offset, reason }, at (at)}
            <p>
              <a href={href(['topics', topic, partition], { tab: 'records', offset })}
                >Partition {partition}, offset {offset}</a
              >: {visible(reason)}.
            </p>
          {/each}
        </Note>
      {/if}
    {/if}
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
      <MatchList {topic} {keyed} matches={scan.matches} form={formOf(query)} formats={applied} {kind} />
    {:else if scan.state === 'complete'}
      <p class="quiet">{isIncomplete ? 'None of the records that could be read match.' : 'No records match.'}</p>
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
