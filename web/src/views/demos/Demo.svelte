<!-- One demo, step by step: play, step, back, speed; by buttons and keys. The step is in the address. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import From from '../../components/common/From.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import { readingMs } from '../../draw/demo';
  import * as api from '../../lib/api';
  import { settingMeans } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';
  import StepView from './StepView.svelte';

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

  let playing = $state(false);
  let speed = $state(1);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let current = $state<HTMLElement>();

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

  const clockText = $derived(
    step === null || demo === null ? '' : `${Math.round((step.clock_ms - demo.starts_ms) / 1000)} s`,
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
  {#if demo !== null && step !== null}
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
      <div class="stage">
        <StepView steps={demo.steps} {at} {playing} />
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
    /* Space for most texts, so that the drawing stays in place from step to step. */
    --told-height: 8.6em;
    min-width: 0;
    display: grid;
    gap: 18px;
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
    .stage {
      --told-height: 15em;
    }
    .settings > div {
      grid-template-columns: minmax(0, 1fr);
      gap: 0;
    }
  }
</style>
