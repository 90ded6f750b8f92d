<!-- Finished repairs, newest first. -->
<script lang="ts">
  import type { Repair } from '../../lib/api';
  import { visible } from '../../lib/contents';
  import { bytes } from '../../lib/format';
  import { href } from '../../lib/router';
  import Badge from '../common/Badge.svelte';
  import Ago from './Ago.svelte';

  const { repairs }: { repairs: readonly Repair[] } = $props();

  const sorted = $derived([...repairs].sort((a, b) => b.at_ms - a.at_ms));
</script>

{#if sorted.length > 0}
  <h3>Repairs</h3>
  <ul aria-label="Repairs">
    {#each sorted as repair, index (index)}
      <li>
        <span class="quiet"><Ago ms={repair.at_ms} /></span>
        <a href={href(['topics', repair.topic, repair.partition], { tab: 'replicas' })}
          >{repair.topic}-{repair.partition}</a
        >
        on broker {repair.broker}: {visible(repair.text)}
        {#if repair.copied_bytes > 0}({bytes(repair.copied_bytes)}){/if}
        {#if repair.lost_records}<Badge kind="damaged" text="records lost" from="No replica could supply them." />{/if}
      </li>
    {/each}
  </ul>
{/if}

<style>
  li {
    max-width: 120ch;
    padding: 2px 0;
    overflow-wrap: anywhere;
  }
  a {
    text-decoration: underline;
  }
</style>
