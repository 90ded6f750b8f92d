<!-- The guided demos, by the question that each answers. -->
<script lang="ts">
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import * as api from '../../lib/api';
  import { plural } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { href, type Query } from '../../lib/router';

  // An address of this view has no parameters.
  const { query: _ }: { query: Query } = $props();
  const answer = loader((signal) => api.demos(signal));
</script>

<svelte:head><title>Demos · Cordwood</title></svelte:head>

<div class="view">
  <div class="view-head"><h1>Demos</h1></div>
  <Sentence
    text="These demos show how Kafka stores and replicates data, one step at a time. Each runs Cordwood's real code on an in-memory disk with a simulated clock, so your own data is not affected."
  />
  <p>To choose the settings and steps yourself, open the <a href="/playground">playground</a>.</p>
  {#if answer.error !== null}<Problem
      error={answer.error}
      stale={answer.value !== null}
      retry={() => answer.reload()}
    />{/if}
  {#if answer.value !== null}
    <ol>
      {#each answer.value.rows as one, i (one.name)}
        <li>
          <span class="count">{i + 1}</span>
          <div>
            <h2><a href={href(['demos', one.name])}>{one.title}</a></h2>
            <p>{one.question}</p>
          </div>
          <span class="steps">{plural(one.steps, 'step')}</span>
        </li>
      {:else}<li>There are no demos.</li>{/each}
    </ol>
  {/if}
</div>

<style>
  ol {
    max-width: 900px;
  }
  li {
    display: grid;
    grid-template-columns: 2em minmax(0, 1fr) auto;
    gap: 4px 10px;
    padding: 10px 0;
    border-bottom: 1px solid var(--line);
    align-items: baseline;
  }
  .count,
  .steps {
    color: var(--ink-2);
  }
  .count {
    text-align: right;
  }
</style>
