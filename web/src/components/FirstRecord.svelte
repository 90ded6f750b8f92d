<!-- The commands that send a first record to this broker. Without `topic`, they create one first. -->
<script lang="ts">
  import { subject } from '../lib/about.svelte';
  import { commandConfigOption, securityLabel } from '../lib/listeners';

  const { topic }: { topic?: string } = $props();

  const address = $derived.by(() => {
    const advertised = subject.value?.bootstrap_server ?? 'localhost:9092';
    // A broker that listens on all interfaces can be reached under the name that this page came from.
    return advertised.startsWith(':') ? location.hostname + advertised : advertised;
  });
  const listener = $derived(subject.value?.listener_security[0]);
  const credentials = $derived(commandConfigOption(listener));
  const options = $derived(`--bootstrap-server ${address}${credentials} --topic ${topic ?? 'greetings'}`);
  const commands = $derived([
    ...(topic === undefined ? [`cordwood topics ${options} --create`] : []),
    `echo hello | cordwood console-producer ${options}`,
  ]);
</script>

<section class="section first" aria-labelledby="first-record">
  <h2 id="first-record">Send your first record</h2>
  <p>
    {topic === undefined ? 'No topics have been created yet.' : 'This topic is empty.'} Point any Kafka client at
    <code>{address}</code>, or run:
  </p>
  {#each commands as command (command)}<pre>{command}</pre>{/each}
  {#if listener !== undefined && credentials !== ''}
    <p>
      This listener uses {securityLabel(listener)}. Put the client's settings for it into
      <code>client.properties</code>.
    </p>
  {/if}
</section>

<style>
  .first {
    padding: 12px;
    border-left: 3px solid var(--active);
    background: var(--ground-2);
  }
  pre {
    margin: 0;
    padding: 5px 10px;
    border: 1px solid var(--line);
    background: var(--ground);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    line-height: 1.7;
  }
</style>
