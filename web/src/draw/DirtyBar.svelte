<script lang="ts">
  // The log as the cleaner sees it: clean, dirty, too young, active; to scale by bytes.
  import type * as api from '../lib/api';
  import { bytes, exactBytes, offset } from '../lib/format';
  import { gradually } from '../lib/gradually.svelte';
  import { layoutBars, runsOf } from './strip';

  interface Props {
    segments: readonly api.CleanedSegment[];
    firstDirty: string;
    firstUncleanable: string;
    address: (base: string) => string;
  }
  const { segments: all, firstDirty, firstUncleanable, address }: Props = $props();
  const id = $props.id();
  const segments = $derived(
    runsOf(all, (one) => one.standing).map((run) => ({
      ...run[0],
      size_bytes: run.reduce((sum, one) => sum + one.size_bytes, 0),
      more: run.length - 1,
    })),
  );
  const drawn = gradually(() => segments.length, 50, 8);
  let pixels = $state(0);
  const bars = $derived(
    layoutBars(
      segments.map((one) => one.size_bytes),
      pixels,
      3,
      5,
    ),
  );
  // Neighbours of one standing share a name below.
  const runs = $derived.by(() => {
    const found: { standing: string; from: number; to: number; bytes: number }[] = [];
    segments.forEach((one, i) => {
      const bar = bars[i];
      if (bar === undefined) return;
      const last = found.at(-1);
      if (last?.standing === one.standing) {
        last.to = bar.x + bar.width;
        last.bytes += one.size_bytes;
      } else found.push({ standing: one.standing, from: bar.x, to: bar.x + bar.width, bytes: one.size_bytes });
    });
    return found;
  });
  const fill = (standing: string): string => (standing === 'active' ? 'var(--active)' : 'var(--closed)');
</script>

<div bind:clientWidth={pixels}>
  <svg width={pixels} height="76" role="group" aria-label="Segments by compaction state">
    <defs>
      <pattern id="{id}-dirty" width="6" height="6" patternUnits="userSpaceOnUse">
        <circle cx="1.5" cy="1.5" r="1.1" fill="var(--ground)" /><circle
          cx="4.5"
          cy="4.5"
          r="1.1"
          fill="var(--ground)"
        />
      </pattern>
      <pattern id="{id}-young" width="6" height="6" patternUnits="userSpaceOnUse"
        ><path d="M3 0V6" stroke="var(--ground)" stroke-width="1.6" /></pattern
      >
    </defs>
    {#each segments.slice(0, drawn.made) as one, i (one.base)}
      {@const bar = bars[i]}
      {#if bar !== undefined}
        <a
          href={address(one.base)}
          aria-label="Segment {one.base}: {one.standing}, {bytes(one.size_bytes)}"
          data-from="{one.base}.log {one.more > 0 ? `and ${one.more} more are` : 'is'} {one.standing}: {exactBytes(
            one.size_bytes,
          )}"
        >
          <rect x={bar.x} y="2" width={bar.width} height="28" fill={fill(one.standing)} />
          {#if one.standing === 'dirty'}<rect
              x={bar.x}
              y="2"
              width={bar.width}
              height="28"
              fill="url(#{id}-dirty)"
            />{/if}
          {#if one.standing === 'too young'}<rect
              x={bar.x}
              y="2"
              width={bar.width}
              height="28"
              fill="url(#{id}-young)"
            />{/if}
        </a>
      {/if}
    {/each}
    {#each runs as run, i (i)}
      <path d="M{run.from} 34v4H{Math.max(run.to, run.from + 2)}v-4" fill="none" stroke="var(--line-strong)" />
      {#if run.to - run.from > 60}<text x={run.from + 2} y="52">{run.standing}, {bytes(run.bytes)}</text>{/if}
    {/each}
    <text x="0" y="70" class="quiet"
      >dirty from offset {offset(firstDirty)}; uncleanable from {offset(firstUncleanable)}</text
    >
  </svg>
</div>

<style>
  div {
    min-width: 0;
    overflow: hidden;
  }
  svg {
    display: block;
  }
  text {
    font: 12px var(--sans);
    font-variant-numeric: tabular-nums;
    fill: var(--ink-2);
  }
</style>
