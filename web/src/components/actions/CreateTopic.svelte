<!-- Creates a topic and opens it. The broker validates the name and the settings. -->
<script lang="ts">
  import { subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import { go } from '../../lib/navigation.svelte';
  import { href } from '../../lib/router';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';
  import { parseSettings } from './settings';

  const { onclose }: { onclose: () => void } = $props();

  let name = $state('');
  let partitions = $state<number | null>(null);
  let replicationFactor = $state<number | null>(null);
  let lines = $state('');
  const settings = $derived(parseSettings(lines));
  const doing = new Doing();

  async function submit(): Promise<void> {
    if (typeof settings === 'string') return;
    const topic = { name: name.trim(), partitions, settings, replication_factor: replicationFactor };
    if (await doing.run(() => api.createTopic(topic))) go(href(['topics', topic.name]));
  }
</script>

<Dialog
  title="Create a topic"
  action="Create"
  busy={doing.busy}
  ready={name.trim() !== '' && typeof settings !== 'string'}
  onsubmit={() => void submit()}
  {onclose}
>
  <label>Name <input bind:value={name} autocomplete="off" autocapitalize="off" spellcheck="false" /></label>
  <label>Partitions <input type="number" min="1" placeholder="broker default" bind:value={partitions} /></label>
  {#if subject.inCluster}
    <label
      >Replication factor <input
        type="number"
        min="1"
        placeholder="broker default"
        bind:value={replicationFactor}
      /></label
    >
  {/if}
  <label>
    Settings (optional, one name=value per line)
    <textarea rows="3" bind:value={lines} placeholder="cleanup.policy=compact" spellcheck="false"></textarea>
  </label>
  {#if typeof settings === 'string'}<p class="quiet">{settings}</p>{/if}
  {#snippet result()}<Outcome {doing} />{/snippet}
</Dialog>
