<!-- Of a long log: which of its segments are drawn, and the way to the others. -->
<script lang="ts">
  import type * as api from '../../lib/api';
  import { count } from '../../lib/format';
  import { href } from '../../lib/router';

  const { shown, tab }: { shown: api.Partition; tab: string } = $props();

  const end = $derived(shown.segments_before + shown.segments.length);
  const older = $derived((BigInt(shown.segments[0]?.base ?? '1') - 1n).toString());
  const to = (around?: string): string => href(['topics', shown.topic, shown.partition], { tab, around });
</script>

{#if shown.segments.length < shown.segments_total}
  <p>
    <span class="quiet"
      >Segments {count(shown.segments_before + 1)} to {count(end)} of {count(shown.segments_total)} are shown.</span
    >
    {#if shown.segments_before > 0}<a href={to(shown.log_start)}>oldest</a> <a href={to(older)}>← older</a>{/if}
    {#if end < shown.segments_total}<a href={to(shown.segments.at(-1)?.next)}>newer →</a> <a href={to()}>newest</a>{/if}
  </p>
{/if}

<style>
  p {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 14px;
  }
</style>
