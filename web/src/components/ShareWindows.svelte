<!-- The section of a share group's page that shows its partitions. -->
<script lang="ts">
  import ShareWindow from '../draw/ShareWindow.svelte';
  import type { SharePartition } from '../lib/api';
  import { count } from '../lib/format';
  import Sentence from './common/Sentence.svelte';

  const { partitions }: { partitions: readonly SharePartition[] } = $props();

  const kPartitionsPerStep = 50;
  let limit = $state(kPartitionsPerStep);
</script>

<section class="section" aria-labelledby="windows">
  <div class="section-head">
    <h2 id="windows">Share partitions</h2>
    <Sentence
      text="All records before a start offset are finished. Later ones are available for delivery, acquired by a member, acknowledged, or archived because they were rejected or delivered too often."
    />
  </div>
  <div>
    {#each partitions.slice(0, limit) as partition, index (index)}
      <ShareWindow {partition} />
    {:else}
      <p class="quiet">No partition of this group is known here.</p>
    {/each}
  </div>
  {#if partitions.length > limit}
    <div>
      <button type="button" onclick={() => (limit += kPartitionsPerStep)}>
        Show more ({count(partitions.length - limit)} left)
      </button>
    </div>
  {/if}
</section>
