<script lang="ts">
  // The records of one key on the axis of offsets: those that go are hollow, the one that stays is full, a tombstone is a cross.
  import { plural } from '../lib/format';
  import { shareOf, type OffsetAxis } from './offsets';

  interface Props {
    offsets: readonly string[];
    survives: string | null;
    tombstone: boolean;
    axis: OffsetAxis;
  }
  const { offsets, survives, tombstone, axis }: Props = $props();
  let pixels = $state(0);
  const x = (value: string): number => 6 + Math.min(1, Math.max(0, shareOf(axis, value))) * Math.max(0, pixels - 12);
</script>

<div bind:clientWidth={pixels}>
  <svg
    width={pixels}
    height="16"
    role="img"
    aria-label="{plural(offsets.length, 'record')}; {tombstone ? 'the latest is a tombstone' : 'the latest is kept'}"
  >
    <path d="M6 8H{pixels - 6}" stroke="var(--line)" />
    {#each offsets as one, i (one)}
      {@const last = i === offsets.length - 1}
      {#if last && tombstone}
        <rect x={x(one) - 5} y="3" width="10" height="10" fill="var(--tombstone)" /><path
          d="M{x(one)} 5v6M{x(one) - 3} 8h6"
          stroke="var(--ground)"
          stroke-width="1.4"
        />
      {:else if one === survives}
        <rect x={x(one) - 5} y="3" width="10" height="10" fill="var(--link)" />
      {:else}
        <rect
          x={x(one) - 3.5}
          y="4.5"
          width="7"
          height="7"
          fill="var(--ground)"
          stroke="var(--deleted-ink)"
          stroke-dasharray="2 1.5"
        />
      {/if}
    {/each}
  </svg>
</div>

<style>
  div {
    min-width: 0;
  }
  svg {
    display: block;
  }
</style>
