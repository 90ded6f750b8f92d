<!-- How an offset or a time is found: the steps as the engine took them. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import From from '../../components/common/From.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import LookupDrawing from '../../draw/LookupDrawing.svelte';
  import * as api from '../../lib/api';
  import { count, doubtfulTime, exactBytes, offset, parseOffset, parseTime, time } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { kWindowSegments, offsetOf } from './choose';

  const { shown, query }: { shown: api.Partition; query: Query } = $props();

  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const wantedTime = $derived(/^-?\d{1,16}$/.test(query['time'] ?? '') ? (query['time'] ?? null) : null);
  const wantedOffset = $derived(wantedTime === null ? offsetOf(query) : null);
  const answer = loader((signal) => {
    if (wantedTime !== null) return api.lookup({ topic, partition, timestamp_ms: Number(wantedTime) }, signal);
    if (wantedOffset !== null) return api.lookup({ topic, partition, offset: wantedOffset }, signal);
    return null;
  });
  const found = $derived(wantedTime === null && wantedOffset === null ? null : answer.value);
  const to = (parameters: Record<string, string | number>): string => href(['topics', topic, partition], parameters);
  // In a long log the answer may lie in other segments than those at hand.
  const elsewhere = $derived(
    found?.in_remote_storage === true || shown.segments.some((one) => one.base === found?.segment)
      ? null
      : (found?.segment ?? null),
  );
  const others = loader((signal) =>
    elsewhere === null
      ? null
      : api.partition({ topic, partition, segments_limit: kWindowSegments, segments_at: elsewhere }, signal),
  );
  const segments = $derived(elsewhere === null ? shown.segments : (others.value?.segments ?? []));
  const segment = $derived(
    found?.in_remote_storage === true ? null : (segments.find((one) => one.base === found?.segment) ?? null),
  );

  let by = $state<'offset' | 'time'>(untrack(() => (wantedTime === null ? 'offset' : 'time')));
  let typed = $state(untrack(() => wantedOffset ?? ''));
  let typedTime = $state(untrack(() => (wantedTime === null ? '' : time(Number(wantedTime)))));
  let bad = $state<string | null>(null);

  const examples = $derived.by(() => {
    if (shown.log_start === shown.log_end) return [['log end', shown.log_end]] as const;
    const middle = ((BigInt(shown.log_start) + BigInt(shown.log_end)) / 2n).toString();
    return [
      ['first', shown.log_start],
      ['middle', middle],
      ['last', (BigInt(shown.log_end) - 1n).toString()],
      ['log end', shown.log_end],
    ] as const;
  });

  function ask(event: SubmitEvent): void {
    event.preventDefault();
    bad = null;
    if (by === 'offset') {
      const value = parseOffset(typed);
      if (value === null) bad = 'Enter the offset as a whole number, 0 or greater.';
      else setQuery({ offset: value, time: null }, { replace: false });
    } else {
      const value = parseTime(typedTime);
      if (value === null) bad = 'Enter the time as milliseconds since 1970, or as a date such as 2026-11-30 14:05.';
      else bad = doubtfulTime(typedTime);
      if (bad === null) setQuery({ time: value, offset: null }, { replace: false });
    }
  }
</script>

<section class="section" aria-labelledby="lookup">
  <h2 id="lookup">Find</h2>
  <form onsubmit={ask}>
    <label><input type="radio" name="by" value="offset" bind:group={by} /> offset</label>
    <label><input type="radio" name="by" value="time" bind:group={by} /> first record at or after a time</label>
    {#if by === 'offset'}
      <input
        aria-label="Offset"
        size="16"
        inputmode="numeric"
        autocomplete="off"
        placeholder="{shown.log_start} to {shown.log_end}"
        bind:value={typed}
        aria-invalid={bad !== null}
        aria-describedby="bad"
      />
    {:else}
      <input
        aria-label="Time"
        size="29"
        autocomplete="off"
        placeholder="2026-11-30 14:05:00"
        bind:value={typedTime}
        aria-invalid={bad !== null}
        aria-describedby="bad"
      />
    {/if}
    <button type="submit" class="main">Find</button>
    <span id="bad" class="bad" role="status">{bad ?? ''}</span>
  </form>
  <p class="quiet examples">
    Try:
    {#each examples as [name, value] (name)}<a href={to({ tab: 'lookup', offset: value })}>{name} ({offset(value)})</a>
    {/each}
    {#if shown.segments_before === 0 && shown.segments[0]?.largest_timestamp_ms}<a
        href={to({ tab: 'lookup', time: shown.segments[0].largest_timestamp_ms })}
        >largest timestamp of the oldest {shown.tiered ? 'local ' : ''}segment</a
      >{/if}
  </p>
  {#if answer.error !== null}<Problem error={answer.error} retry={() => answer.reload()} />{/if}
</section>

{#if found !== null}
  <section class="section" aria-labelledby="answer">
    <h2 id="answer">{found.found ? `Found: offset ${offset(found.found_offset)}` : 'Not found'}</h2>
    <Sentence
      >{found.says}
      {#if found.found && found.found_offset !== null}<a href={to({ tab: 'life', offset: found.found_offset })}
          >See the record</a
        >{/if}</Sentence
    >
    <dl class="facts">
      <!-- The reads from remote storage are of whole blocks, which a cache may have served. -->
      {#if !found.in_remote_storage}
        <div>
          <dt>bytes read</dt>
          <dd><From of="The total for all steps.">{exactBytes(found.bytes_read)}</From></dd>
        </div>
        <div>
          <dt>reads</dt>
          <dd><From of="File system reads and accesses to the memory-mapped index.">{count(found.reads)}</From></dd>
        </div>
      {/if}
      <div>
        <dt>time</dt>
        <dd><From of="The duration of the lookup, measured by the inspector.">{count(found.microseconds)} µs</From></dd>
      </div>
      <div>
        <dt>page faults</dt>
        <dd>
          <From of="The minor and major page faults that the kernel counted during the lookup."
            >{found.page_faults === null ? 'unknown' : count(found.page_faults)}</From
          >
        </dd>
      </div>
      {#if found.segment !== null}
        <div>
          <dt>{found.in_remote_storage ? 'remote segment' : 'segment'}</dt>
          <dd>
            <From of="The segment with the largest base offset at or below the offset.">{offset(found.segment)}</From>
          </dd>
        </div>
      {/if}
      {#if found.position !== null}
        <div>
          <dt>batch at byte</dt>
          <dd>
            {#if found.in_remote_storage}{count(found.position)}{:else}<a
                href={to({ tab: 'batch', segment: found.segment ?? '', position: found.position })}
                >{count(found.position)}</a
              >{/if}
          </dd>
        </div>
      {/if}
      {#if found.found_timestamp_ms !== null}<div>
          <dt>record timestamp</dt>
          <dd><From of="The timestamp of the record that was found.">{time(found.found_timestamp_ms)}</From></dd>
        </div>{/if}
    </dl>
    <LookupDrawing
      lookup={found}
      {segments}
      entries={{ offset: segment?.offset_index_entries ?? null, time: segment?.time_index_entries ?? null }}
      address={(base) => to({ tab: 'map', segment: base })}
    />
  </section>
{/if}

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    gap: 6px 12px;
    align-items: center;
  }
  input[type='radio'] {
    min-height: 0;
    margin: 0 2px 0 0;
    vertical-align: -2px;
  }
  .examples {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 12px;
  }
  .bad {
    color: var(--damaged-ink);
  }
</style>
