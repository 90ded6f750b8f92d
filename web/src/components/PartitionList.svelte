<!-- Partitions by topic, as in "orders 0, 1, 2". -->
<script lang="ts">
  import type { TopicPartitions } from '../lib/api';
  import { href } from '../lib/router';

  const { topics }: { topics: readonly TopicPartitions[] } = $props();
</script>

{#each topics as each, index (index)}
  <span class="topic"><a href={href(['topics', each.topic])}>{each.topic}</a> {each.partitions.join(', ')}</span>
{:else}
  <span class="quiet">no partitions</span>
{/each}

<style>
  .topic {
    margin-right: 16px;
    overflow-wrap: anywhere;
  }
  a {
    text-decoration: underline;
  }
</style>
