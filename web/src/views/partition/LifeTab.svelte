<!-- The life of one record, as a story from top to bottom. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import From from '../../components/common/From.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import * as api from '../../lib/api';
  import { keysChoosePartition } from '../../lib/contents';
  import { ago, count, offset, parseOffset, time } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { offsetOf } from './choose';
  import RecordRow from './RecordRow.svelte';

  const { shown, query }: { shown: api.Partition; query: Query } = $props();

  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const last = $derived.by(() => {
    const end = BigInt(shown.log_end) - 1n;
    const start = BigInt(shown.log_start);
    return (end > start ? end : start).toString();
  });
  const wanted = $derived(offsetOf(query) ?? untrack(() => last));
  // A life may cost a walk through the log, so it is asked for again only when something has passed the record.
  const passed = $derived(
    [
      shown.log_start,
      shown.segments_before === 0 ? (shown.segments[0]?.base ?? null) : null,
      shown.recovery_point,
      shown.high_watermark,
      shown.last_stable,
      ...shown.groups.map((one) => one.committed),
    ]
      .map((mark) => mark !== null && BigInt(mark) > BigInt(wanted))
      .join(),
  );
  const answer = loader((signal) => {
    void passed;
    return api.life({ topic, partition, offset: wanted }, signal);
  });
  const life = $derived(answer.value);
  const to = (parameters: Record<string, string | number | undefined>): string =>
    href(['topics', topic, partition], parameters);

  let typed = $state(untrack(() => wanted));
  let bad = $state<string | null>(null);
  $effect(() => {
    typed = wanted;
    bad = null;
  });
  function jump(event: SubmitEvent): void {
    event.preventDefault();
    const value = parseOffset(typed);
    if (value === null) bad = 'Enter the offset as a whole number, 0 or greater.';
    else setQuery({ offset: value }, { replace: false });
  }

  const titles: Record<api.LifeStage, string> = {
    partition_choice: 'The producer chooses a partition',
    batch: 'The record is added to a batch',
    append: 'The broker appends the batch',
    index: 'The index locates the batch',
    durable: 'The record is flushed to disk',
    replicate: 'The followers fetch the batch',
    high_watermark: 'The high watermark passes the record',
    read: 'A group reads the record',
    upload: 'The segment is copied to remote storage',
    local_delete: 'The local copy is deleted',
    end: 'The record is deleted',
  };
  const beside = (by: bigint): string => {
    const value = BigInt(wanted) + by;
    return (value < 0n ? 0n : value).toString();
  };
</script>

<section class="section" aria-labelledby="life">
  <div class="section-head">
    <h2 id="life">The life of record {offset(wanted)}</h2>
    <form onsubmit={jump}>
      <label
        >offset <input
          size="12"
          inputmode="numeric"
          autocomplete="off"
          bind:value={typed}
          aria-invalid={bad !== null}
          aria-describedby="bad-life"
        /></label
      >
      <button type="submit">Go</button>
    </form>
    <span id="bad-life" class="bad" role="status">{bad ?? ''}</span>
    <span class="right steps"
      ><a href={to({ tab: 'life', offset: beside(-1n) })}>← previous record</a>
      <a href={to({ tab: 'life', offset: beside(1n) })}>next record →</a></span
    >
  </div>
  {#if answer.error !== null}<Problem
      error={answer.error}
      stale={life !== null && life.record.offset === wanted}
      retry={() => answer.reload()}
    />{/if}
  {#if life !== null && life.record.offset === wanted}
    <ul>
      <RecordRow
        topic={shown.topic}
        partition={shown.partition}
        keyed={keysChoosePartition(shown.internal, shown.topic_partitions)}
        record={life.record}
        form="text"
        batch={to({ tab: 'batch', segment: life.record.segment, position: life.record.position })}
        life={to({ tab: 'life', offset: life.record.offset })}
      />
    </ul>
    <ol class="story">
      {#each life.steps as step, i (i)}
        <li class:done={step.done}>
          <svg class="dot" width="18" height="18" aria-hidden="true">
            {#if step.done}<circle cx="9" cy="9" r="6" fill="var(--link)" /><path
                d="M6 9l2.2 2.4L12.2 6.8"
                fill="none"
                stroke="var(--ground)"
                stroke-width="1.7"
              />
            {:else}<circle
                cx="9"
                cy="9"
                r="5.5"
                fill="var(--ground)"
                stroke="var(--line-strong)"
                stroke-width="1.6"
                stroke-dasharray="3 2"
              />{/if}
          </svg>
          <div class="body">
            <h3>
              {titles[step.stage]}
              {#if step.at_ms !== null}<span class="when"
                  ><From of={time(step.at_ms)}>{ago(step.at_ms, shown.now_ms)}</From></span
                >{/if}
              {#if !step.done}<span class="when">not yet</span>{/if}
            </h3>
            <Sentence text={step.says} />
            {#if step.facts.length > 0}
              <dl>
                {#each step.facts as fact, j (j)}
                  <div>
                    <dt>{fact.name}</dt>
                    <dd><From of={fact.from}>{count(fact.value)}</From></dd>
                  </div>
                {/each}
              </dl>
            {/if}
          </div>
        </li>
      {/each}
    </ol>
  {:else if answer.error === null}<p class="quiet">Loading…</p>{/if}
</section>

<style>
  form,
  .steps {
    display: flex;
    gap: 6px 12px;
    align-items: baseline;
    flex-wrap: wrap;
  }
  .bad {
    color: var(--damaged-ink);
  }
  .story {
    margin-top: 10px;
  }
  .story li {
    display: grid;
    grid-template-columns: 18px minmax(0, 1fr);
    gap: 12px;
    position: relative;
    padding-bottom: 16px;
  }
  .story li:not(:last-child)::before {
    content: '';
    position: absolute;
    left: 8px;
    top: 18px;
    bottom: -2px;
    border-left: 2px dashed var(--line-strong);
  }
  .story li.done:not(:last-child)::before {
    border-left: 2px solid var(--link);
  }
  .when {
    margin-left: 8px;
    color: var(--ink-2);
    font-weight: 400;
    font-size: var(--text-small);
  }
  .body dl {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 20px;
    margin-top: 2px;
  }
  .body dl div {
    display: flex;
    gap: 6px;
  }
  dt {
    color: var(--ink-2);
  }
  dd {
    overflow-wrap: anywhere;
  }
</style>
