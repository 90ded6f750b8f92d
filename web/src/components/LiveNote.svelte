<!-- Says when the numbers have stopped following, since when, and what is done about it. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { subject } from '../lib/about.svelte';
  import { live } from '../lib/live.svelte';
  import { duration, time } from '../lib/format';
  import Note from './common/Note.svelte';

  let now = $state(Date.now());
  onMount(() => {
    const timer = setInterval(() => {
      if (live.state === 'lost') now = Date.now();
    }, 1000);
    return () => {
      clearInterval(timer);
    };
  });

  const since = $derived(live.lastMs === null ? '' : ` The numbers were last updated at ${time(live.lastMs)}.`);
</script>

<div class="place" role="status">
  {#if subject.isRestarting}
    <div class="note">
      <Note kind="going">Broker {subject.value?.node_id} is stopping or starting. This page will reconnect.</Note>
    </div>
  {:else if subject.isLocalCluster && subject.error === null}
    {#if !subject.isBroker}
      <div class="note">
        <Note kind="deleted">
          Broker {subject.value?.node_id} is stopped, so its topics are read from its directories. See the
          <a href="/cluster">cluster</a>.
        </Note>
      </div>
    {/if}
  {:else if live.state === 'lost'}
    <div class="note">
      <Note kind="damaged">
        The connection to the broker was lost.{live.reason === null ? '' : ` ${live.reason}`}{since}
        {#if live.retryAtMs !== null}
          <span aria-hidden="true"
            >Retrying in {duration(Math.max(0, Math.ceil((live.retryAtMs - now) / 1000) * 1000))}.</span
          >
        {/if}
        <button type="button" onclick={() => live.resume()}>Retry now</button>
      </Note>
    </div>
  {/if}
</div>

<style>
  .note {
    padding: 10px var(--edge) 0;
  }
</style>
