<!-- One demo, step by step: play, step, back, speed; by buttons and keys. The step is in the address. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import From from '../../components/common/From.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import { changesOf, logName, readingMs, sameLog, scaleFor, sourceOf } from '../../draw/demo';
  import DemoLog from '../../draw/DemoLog.svelte';
  import Legend from '../../draw/Legend.svelte';
  import LookupDrawing from '../../draw/LookupDrawing.svelte';
  import * as api from '../../lib/api';
  import { exactBytes, offset, plural, settingMeans } from '../../lib/format';
  import type { Kind } from '../../lib/grammar';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';

  const { name, query }: { name: string; query: Query } = $props();

  const answer = loader((signal) => api.demo({ name }, signal));
  const demo = $derived(answer.value);
  const total = $derived(demo?.steps.length ?? 0);
  const at = $derived(
    Math.max(
      0,
      Math.min((/^\d{1,4}$/.test(query['step'] ?? '') ? Number(query['step']) : 1) - 1, Math.max(0, total - 1)),
    ),
  );
  const step = $derived(demo?.steps[at] ?? null);
  const before = $derived(at > 0 ? (demo?.steps[at - 1] ?? null) : null);
  const change = $derived(step === null ? null : changesOf(before, step));

  let pixels = $state(0);
  let playing = $state(false);
  let speed = $state(1);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let current = $state<HTMLElement>();

  // All steps are drawn to one scale, so that a log grows and does not shrink while it does.
  const sources = $derived(
    demo === null
      ? []
      : demo.steps.map((one, i) =>
          one.logs.map((log) => sourceOf(log, i > 0 ? sameLog(demo.steps[i - 1]?.logs ?? [], log) : null)),
        ),
  );
  const logPixels = $derived(Math.max(240, pixels - 10));
  const scale = $derived(scaleFor(sources.flat(), logPixels));

  const kinds = $derived.by(() => {
    const found = new Set<Kind>();
    for (const one of demo?.steps ?? [])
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

  function go(to: number): void {
    const next = Math.max(0, Math.min(total - 1, to));
    setQuery({ step: next === 0 ? null : next + 1 });
    if (next >= total - 1) playing = false;
  }

  $effect(() => {
    clearTimeout(timer);
    if (!playing || step === null) return;
    const from = at;
    timer = setTimeout(() => untrack(() => go(from + 1)), readingMs(step, speed));
    return () => clearTimeout(timer);
  });

  function play(): void {
    if (!playing && at >= total - 1) go(0);
    playing = !playing;
  }

  onMount(() => {
    const key = (event: KeyboardEvent): void => {
      if (event.altKey || event.ctrlKey || event.metaKey || total === 0) return;
      const target = event.target;
      if (
        target instanceof HTMLInputElement ||
        target instanceof HTMLSelectElement ||
        target instanceof HTMLTextAreaElement
      )
        return;
      const onButton = target instanceof HTMLButtonElement || target instanceof HTMLAnchorElement;
      if (event.key === ' ' && !onButton) play();
      else if (event.key === 'ArrowRight') go(at + 1);
      else if (event.key === 'ArrowLeft') go(at - 1);
      else if (event.key === 'Home') go(0);
      else if (event.key === 'End') go(total - 1);
      else return;
      event.preventDefault();
    };
    document.addEventListener('keydown', key);
    return () => document.removeEventListener('keydown', key);
  });

  $effect(() => {
    void at;
    if (current !== undefined) current.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  });

  const logsOf = (one: api.DemoStep): { log: api.DemoLog; number: number }[] =>
    one.logs.map((log, number) => ({ log, number }));
  function noteOn(log: api.DemoLog): string {
    if (!log.open) return ' (files on disk; the broker is down)';
    return log.replica === null ? '' : ` (${log.replica.says})`;
  }
  const clockText = $derived(
    step === null || demo === null ? '' : `${Math.round((step.clock_ms - demo.starts_ms) / 1000)} s`,
  );
  // Where the look-up of a step happened: the log that has its segment.
  const lookedIn = $derived(
    !step?.lookup
      ? null
      : (step.logs.find((log) => log.segments.some((one) => one.base === step.lookup?.segment)) ??
          step.logs[0] ??
          null),
  );
</script>

<svelte:head><title>{demo?.title ?? name} · Cordwood</title></svelte:head>

<div class="view">
  <div class="view-head">
    <nav class="crumbs" aria-label="Breadcrumb"><a href="/demos">Demos</a> /</nav>
    <h1>{demo?.title ?? name}</h1>
    {#if demo !== null}<span class="quiet">{demo.question}</span>{/if}
  </div>
  {#if answer.error !== null}<Problem error={answer.error} stale={demo !== null} retry={() => answer.reload()} />{/if}
  {#if demo !== null && step !== null && change !== null}
    <div class="player" role="group" aria-label="Player">
      <button type="button" onclick={() => go(0)} disabled={at === 0} aria-keyshortcuts="Home">First</button>
      <button type="button" onclick={() => go(at - 1)} disabled={at === 0} aria-keyshortcuts="ArrowLeft">← Back</button>
      <button type="button" class="main play" onclick={play} aria-keyshortcuts="Space"
        >{playing ? 'Pause' : 'Play'}</button
      >
      <button type="button" onclick={() => go(at + 1)} disabled={at >= total - 1} aria-keyshortcuts="ArrowRight"
        >Next →</button
      >
      <label
        >speed <select bind:value={speed}
          >{#each [0.5, 1, 2, 4] as one (one)}<option value={one}>{one}×</option>{/each}</select
        ></label
      >
      <span class="quiet"
        >step {at + 1} of {total}; <From of="The demo's simulated clock. It advances only when a step moves it."
          >t = {clockText}</From
        ></span
      >
    </div>
    <div class="progress" aria-hidden="true">
      <div style:width="{total <= 1 ? 100 : (at / (total - 1)) * 100}%"></div>
    </div>
    <div class="both">
      <nav class="steps" aria-label="Steps">
        <ol>
          {#each demo.steps as one, i (i)}
            <li>
              {#if i === at}
                <button type="button" class="plain now" aria-current="step" bind:this={current} onclick={() => go(i)}
                  ><span class="n">{i + 1}</span><span class="title">{one.title}</span></button
                >
              {:else}
                <button type="button" class="plain" onclick={() => go(i)}
                  ><span class="n">{i + 1}</span><span class="title">{one.title}</span></button
                >
              {/if}
            </li>
          {/each}
        </ol>
      </nav>
      <div class="stage" bind:clientWidth={pixels}>
        <section class="section" aria-labelledby="step">
          <div aria-live={playing ? 'off' : 'polite'} class="told">
            <h2 id="step">{step.title}</h2>
            <p class="mono does">{step.does}</p>
            <Sentence text={step.says} />
          </div>
          {#each logsOf(step) as { log, number } (logName(log))}
            {@const source = sources[at]?.[number]}
            {#if source !== undefined}
              <div class="log">
                <h3>{logName(log)}{noteOn(log)}</h3>
                <DemoLog
                  {log}
                  {source}
                  {scale}
                  pixels={logPixels}
                  {change}
                  groups={step.groups.filter((one) => one.topic === log.topic && one.partition === log.partition)}
                  lookup={log === lookedIn ? step.lookup : null}
                  label="Log of {logName(log)}: offsets {log.log_start} to {log.log_end}, {log.segments
                    .length} segments"
                />
              </div>
            {/if}
          {/each}
          <div class="under">
            <Legend {kinds} />
            <span class="quiet small"
              >Each cell is a record: offset, key, value. + marks a new batch, ~ a rewritten batch, and ▼ an offset
              index entry.</span
            >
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
        {#if demo.settings.length > 0}
          <section class="section" aria-labelledby="settings">
            <h3 id="settings">Settings in this demo</h3>
            <dl class="settings">
              {#each demo.settings as one (one.name)}
                <div>
                  <dt class="mono">{one.name}</dt>
                  <dd>
                    {one.value}{settingMeans(one.name, one.value) === null
                      ? ''
                      : ` (${settingMeans(one.name, one.value)})`} <span class="quiet">{one.says}</span>
                  </dd>
                </div>
              {/each}
            </dl>
          </section>
        {/if}
      </div>
    </div>
  {:else if answer.error === null}<p class="quiet">Running the demo…</p>{/if}
</div>

<style>
  .crumbs a {
    text-decoration: underline;
  }
  .player {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    align-items: center;
  }
  .play {
    min-width: 5.5em;
  }
  .player label {
    margin: 0 8px;
  }
  .progress {
    height: 3px;
    margin-top: -14px;
    background: var(--ground-3);
  }
  .progress div {
    height: 3px;
    background: var(--link);
    transition: width 200ms;
  }
  .both {
    display: grid;
    grid-template-columns: 210px minmax(0, 1fr);
    gap: 24px;
    align-items: start;
  }
  .steps button {
    display: flex;
    gap: 8px;
    width: 100%;
    padding: 4px 8px;
    text-align: left;
    color: var(--ink-2);
    border-left: 3px solid transparent;
    border-radius: 0;
  }
  .steps .n {
    min-width: 1.4em;
    color: var(--ink-3);
    text-align: right;
  }
  .steps .now .n {
    color: inherit;
  }
  .steps .now {
    color: var(--ink);
    background: var(--select);
    border-left-color: var(--link);
    font-weight: 600;
  }
  .stage {
    min-width: 0;
    display: grid;
    gap: 18px;
  }
  .told {
    /* Room for most texts, so that the drawing stays where it is from step to step. */
    min-height: 8.6em;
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
  .settings .quiet {
    display: block;
  }
  .settings > div {
    margin-bottom: 6px;
    display: grid;
    grid-template-columns: 14em minmax(0, 1fr);
    gap: 10px;
  }
  @media (max-width: 900px) {
    .both {
      grid-template-columns: minmax(0, 1fr);
      gap: 12px;
    }
    .steps ol {
      display: flex;
      flex-wrap: wrap;
    }
    /* The heading names the current step; screen readers still get every title. */
    .steps .title {
      position: absolute;
      width: 1px;
      height: 1px;
      overflow: hidden;
      clip-path: inset(50%);
    }
    .steps .n {
      text-align: center;
    }
    .steps button {
      position: relative;
      justify-content: center;
      width: 27px;
      padding: 6px 0;
      border-left: 0;
      border-bottom: 3px solid transparent;
    }
    .steps .now {
      border-bottom-color: var(--link);
    }
    .told {
      min-height: 15em;
    }
    .settings > div {
      grid-template-columns: minmax(0, 1fr);
      gap: 0;
    }
  }
</style>
