<!-- One step of a demo or of the playground: its text, its logs, what changed, and its lookup. -->
<script lang="ts">
  import From from '../../components/common/From.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import { changesOf, logName, sameLog, scaleFor, sourceOf } from '../../draw/demo';
  import DemoLog from '../../draw/DemoLog.svelte';
  import Legend from '../../draw/Legend.svelte';
  import LookupDrawing from '../../draw/LookupDrawing.svelte';
  import TierDrawing from '../../draw/TierDrawing.svelte';
  import type * as api from '../../lib/api';
  import { exactBytes, offset, plural } from '../../lib/format';
  import type { Kind } from '../../lib/grammar';

  interface Props {
    steps: readonly api.DemoStep[];
    /** The index of the step to show. */
    at: number;
    /** Steps that advance by themselves are not announced to screen readers. */
    playing?: boolean;
  }
  const { steps, at, playing = false }: Props = $props();

  const step = $derived(steps[at] ?? null);
  const change = $derived(step === null ? null : changesOf(steps[at - 1] ?? null, step));
  let pixels = $state(0);

  // All steps are drawn to one scale, so that a growing log does not shrink.
  const sources = $derived(
    steps.map((one, i) => one.logs.map((log) => sourceOf(log, sameLog(steps[i - 1]?.logs ?? [], log)))),
  );
  const logPixels = $derived(Math.max(240, pixels - 10));
  const scale = $derived(scaleFor(sources.flat(), logPixels));
  const hasCompressed = $derived(
    step?.logs.some((log) => log.segments.some((one) => one.batches.some((batch) => batch.codec !== 'none'))),
  );

  const kinds = $derived.by(() => {
    const found = new Set<Kind>();
    for (const one of steps)
      for (const log of one.logs)
        for (const segment of log.segments) {
          found.add(segment.state);
          if (segment.torn_bytes > 0 || segment.batches.some((batch) => batch.corrupt)) found.add('damaged');
          for (const batch of segment.batches)
            for (const record of batch.records) {
              if (record.kind === 'tombstone') found.add('tombstone');
              else if (record.kind !== 'data') found.add('control');
              if (record.aborted) found.add('aborted');
            }
        }
    return (['active', 'closed', 'going', 'deleted', 'tombstone', 'control', 'aborted', 'damaged'] as const).filter(
      (kind) => found.has(kind),
    );
  });

  function noteOn(log: api.DemoLog): string {
    if (!log.open) return ' (files on disk; the broker is down)';
    return log.replica === null ? '' : ` (${log.replica.says})`;
  }
  // The log that has the segment of the step's lookup.
  const lookedIn = $derived(
    !step?.lookup
      ? null
      : (step.logs.find((log) => log.segments.some((one) => one.base === step.lookup?.segment)) ??
          step.logs[0] ??
          null),
  );
</script>

{#if step !== null && change !== null}
  <section class="section" aria-labelledby="step" bind:clientWidth={pixels}>
    <div aria-live={playing ? 'off' : 'polite'} class="told">
      <h2 id="step">{step.title}</h2>
      <p class="mono does">{step.does}</p>
      <Sentence text={step.says} />
    </div>
    {#each step.logs as log, number (logName(log))}
      {@const source = sources[at]?.[number]}
      {#if source !== undefined}
        <div class="log">
          <h3>{logName(log)}{noteOn(log)}</h3>
          {#if log.tiers !== null}<TierDrawing tiers={log.tiers} />
            <h3 class="disk">On the broker’s disk</h3>{/if}
          <DemoLog
            {log}
            {source}
            {scale}
            pixels={logPixels}
            {change}
            groups={step.groups.filter((one) => one.topic === log.topic && one.partition === log.partition)}
            lookup={log === lookedIn ? step.lookup : null}
            label="Log of {logName(log)}: offsets {log.log_start} to {log.log_end}, {log.segments.length} segments"
          />
        </div>
      {/if}
    {/each}
    <div class="under">
      <Legend {kinds} />
      <span class="quiet small">
        Each cell is as wide as its bytes. A record shows its offset, key, value and size, with its byte position in
        bold under it. The plain cell before the records is the batch header. Its position, one line lower, is where an
        index entry (▼) points. + marks a new batch, and ~ a rewritten one.
        {#if hasCompressed}Compressed records have no positions of their own, so those of a batch share one cell.{/if}
      </span>
    </div>
    {#if change.lines.length > 0}
      <p class="changes"><span class="quiet">Changes in this step:</span> {change.lines.join(' · ')}</p>
    {/if}
    {#each step.groups as group, i (i)}
      <p class="group">
        <b>{group.name}</b> on {group.topic}-{group.partition}: committed <From of="The group's committed offset."
          >{offset(group.committed)}</From
        >;
        <span
          class:bad={group.reads_next === null}
          data-from={group.reads_next === null
            ? 'The consumer gets an exception.'
            : `The consumer reads next at offset ${offset(group.reads_next)}.`}>{group.says}</span
        >
      </p>
    {/each}
    {#if step.lookup !== null && lookedIn !== null}
      <h3>The lookup</h3>
      {#if step.lookup.says !== step.says}<Sentence text={step.lookup.says} />{/if}
      <LookupDrawing
        lookup={step.lookup}
        segments={lookedIn.segments.map((one) => ({
          ...one,
          says: `${exactBytes(one.size_bytes)} in ${plural(one.batches.length, 'batch', 'batches')}.`,
        }))}
        entries={{
          offset: lookedIn.segments.find((one) => one.base === step.lookup?.segment)?.offset_index.length ?? null,
          time: lookedIn.segments.find((one) => one.base === step.lookup?.segment)?.time_index.length ?? null,
        }}
      />
    {/if}
    {#if step.facts.length > 0}
      <dl class="facts">
        {#each step.facts as fact, i (i)}<div>
            <dt>{fact.name}</dt>
            <dd><From of={fact.from}>{fact.value}</From></dd>
          </div>{/each}
      </dl>
    {/if}
  </section>
{/if}

<style>
  .told {
    min-height: var(--told-height, 5.5em);
  }
  .does {
    color: var(--ink-2);
    margin: 2px 0 4px;
  }
  .log {
    display: grid;
    gap: 2px;
    min-width: 0;
  }
  .disk {
    margin-top: 12px;
  }
  .under {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 20px;
  }
  .changes {
    min-height: 1.5em;
    overflow-wrap: anywhere;
  }
  .bad {
    color: var(--damaged-ink);
  }
</style>
