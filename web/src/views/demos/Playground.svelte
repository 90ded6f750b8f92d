<!-- The playground: the user's own settings and steps, replayed by the storage engine. Both are in the address. -->
<script lang="ts">
  import Problem from '../../components/common/Problem.svelte';
  import * as api from '../../lib/api';
  import { utc } from '../../lib/format';
  import { ApiError } from '../../lib/http';
  import { loader } from '../../lib/loader.svelte';
  import { go, here, setQuery } from '../../lib/navigation.svelte';
  import type { Query } from '../../lib/router';
  import { requestOf, stepsOf } from './playground';
  import SettingsForm from './SettingsForm.svelte';
  import StepForms from './StepForms.svelte';
  import StepView from './StepView.svelte';

  const { query }: { query: Query } = $props();

  // The response to the change that is about to enter the address, so that it is not requested twice.
  let accepted: api.Playground | null = null;
  const answer = loader((signal) => {
    const request = requestOf(query);
    const known = accepted;
    accepted = null;
    return known === null ? api.playground(request, signal) : Promise.resolve(known);
  });
  const playground = $derived(answer.value);
  const steps = $derived(stepsOf(query));

  let rejection = $state.raw<ApiError | null>(null);
  $effect(() => {
    void query;
    rejection = null;
  });

  // Changes run one after the other, so that a quick second click builds on the first.
  let pending = Promise.resolve();

  /** A change enters the address only once the server has accepted it, so a typing error loses nothing. */
  function change(changesOf: () => Query): void {
    pending = pending.then(async () => {
      const from = here.route;
      if (from.view !== 'playground') return;
      const changes = changesOf();
      const wanted = Object.fromEntries(Object.entries({ ...query, ...changes }).filter(([, value]) => value !== ''));
      try {
        const response = await api.playground(requestOf(wanted));
        if (here.route !== from) return;
        rejection = null;
        setQuery(changes, { replace: false });
        if (here.route !== from) accepted = response;
      } catch (error) {
        rejection = error instanceof ApiError ? error : new ApiError(0, String(error));
      }
    });
  }

  /** The message, with a setting's own name in place of its parameter. */
  function wordsOf({ field, message }: ApiError): string {
    if (field === null) return message;
    return field === 'steps'
      ? message.replace('steps: step', 'Step')
      : message.replace(field, field.replaceAll('_', '.'));
  }
</script>

<div class="view">
  <div class="view-head">
    <nav class="crumbs" aria-label="Breadcrumb"><a href="/demos">Demos</a> /</nav>
    <h1>Playground</h1>
    <span class="quiet">The real storage engine on an in-memory disk. To share what you see, copy the address.</span>
  </div>
  {#if answer.error !== null}
    <Problem error={answer.error} stale={playground !== null} retry={() => answer.reload()}>
      <p><a href="/playground">Start again with an empty log</a></p>
    </Problem>
  {/if}
  {#if playground !== null}
    <div class="both">
      <section class="section settings" aria-labelledby="settings">
        <h2 id="settings">Settings</h2>
        <SettingsForm
          settings={playground.settings}
          invalid={rejection?.field ?? null}
          onapply={(changes) => change(() => changes)}
        />
      </section>
      <section class="section actions" aria-labelledby="add">
        <h2 id="add">Add a step</h2>
        <StepForms
          startsMs={playground.starts_ms}
          onstep={(step) => change(() => ({ steps: [...steps, step].join('\n') }))}
          onreject={(message) => (rejection = new ApiError(400, message))}
        />
      </section>
      <div class="stage">
        <div class="bar">
          <button
            type="button"
            disabled={steps.length === 0}
            onclick={() => change(() => ({ steps: steps.slice(0, -1).join('\n') }))}>Undo step</button
          >
          <button type="button" disabled={Object.keys(query).length === 0} onclick={() => go('/playground')}
            >Reset</button
          >
          <span class="quiet">
            t = {(playground.current.clock_ms - playground.starts_ms) / 1000} s ({utc(playground.current.clock_ms)})
          </span>
        </div>
        <StepView
          steps={playground.previous === null ? [playground.current] : [playground.previous, playground.current]}
          at={playground.previous === null ? 0 : 1}
        />
        {#if playground.engine_log.length > 0}
          <section class="section" aria-labelledby="logged">
            <h3 id="logged">What the engine logged in this step</h3>
            <ul class="mono">
              {#each playground.engine_log as line, i (i)}<li>{line}</li>{/each}
            </ul>
          </section>
        {/if}
        {#if playground.history.length > 0}
          <section class="section" aria-labelledby="history">
            <h3 id="history">Your steps</h3>
            <ol aria-labelledby="history">
              {#each playground.history as does, i (i)}<li>{does}</li>{/each}
            </ol>
          </section>
        {/if}
      </div>
    </div>
    {#if rejection !== null}<div class="rejection">
        <Problem error={wordsOf(rejection)} title="Nothing was changed" />
      </div>{/if}
  {:else if answer.error === null}<p class="quiet">Running the playground…</p>{/if}
</div>

<style>
  .crumbs a {
    text-decoration: underline;
  }
  .both {
    display: grid;
    grid-template: 'settings stage' auto 'actions stage' 1fr / 330px minmax(0, 1fr);
    gap: 18px 24px;
    align-items: start;
  }
  .actions {
    grid-area: actions;
  }
  .settings {
    grid-area: settings;
  }
  .stage {
    grid-area: stage;
    display: grid;
    gap: 14px;
    min-width: 0;
  }
  /* Stays in view wherever the page is scrolled to, and moves no form. */
  .rejection {
    position: sticky;
    bottom: 8px;
    z-index: 1;
  }
  .bar {
    display: flex;
    flex-wrap: wrap;
    gap: 6px 8px;
    align-items: center;
  }
  li {
    overflow-wrap: anywhere;
  }
  ol {
    padding-left: 2.6em;
    list-style: decimal;
  }
  @media (max-width: 900px) {
    .both {
      grid-template: 'settings' 'actions' 'stage' / minmax(0, 1fr);
    }
  }
</style>
