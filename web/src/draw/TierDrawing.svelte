<!-- The local and the remote segments of a tiered partition on one axis of offsets. -->
<script lang="ts">
  import type { Tiers } from '../lib/api';
  import { plural } from '../lib/format';
  import Legend from './Legend.svelte';
  import OffsetRows from './OffsetRows.svelte';
  import { tierPoints, tierRows, tierSigns } from './tiers';

  const { tiers }: { tiers: Tiers } = $props();

  const signs = $derived(tierSigns(tiers));
  const longest = $derived(Math.max(1, ...[...tiers.local, ...tiers.remote].map((one) => one.segments)));
</script>

<OffsetRows points={tierPoints(tiers)} rows={tierRows(tiers)} label="Local and remote segments, by offset" />
<div class="under">
  <Legend kinds={signs.map((one) => one.look)} words={Object.fromEntries(signs.map((one) => [one.look, one]))} />
  {#if longest > 1}<span class="quiet small">A bar stands for up to {plural(longest, 'segment')}.</span>{/if}
  {#if tiers.omitted_segments > 0}<span class="quiet small"
      >{plural(tiers.omitted_segments, 'older remote segment is', 'older remote segments are')} not drawn.</span
    >{/if}
</div>

<style>
  .under {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 20px;
  }
</style>
