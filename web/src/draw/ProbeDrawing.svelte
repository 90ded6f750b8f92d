<script lang="ts">
  // The binary search in an index: all entries left to right, the range that is still open as a bar, each probe numbered, one line below
  // the other.
  import { count, offset, plural, time } from '../lib/format';
  import type { Probe } from './probes';

  interface Props {
    probes: readonly Probe[];
    total: number;
    file: string;
    byTime: boolean;
    marked?: number | null;
  }
  const { probes, total, file, byTime, marked = null }: Props = $props();
  let pixels = $state(0);
  const kLine = 22;
  const x = (entry: number): number => 10 + (total <= 1 ? 0.5 : entry / (total - 1)) * Math.max(0, pixels - 20);
  const value = (one: Probe): string => (byTime ? time(one.step.timestamp_ms) : offset(one.step.offset));
  const height = $derived(26 + probes.length * kLine + 8);
</script>

<div bind:clientWidth={pixels}>
  {#if pixels > 0}
    <svg
      width={pixels}
      {height}
      role="img"
      aria-label="Binary search among {plural(total, 'entry', 'entries')} of {file}: {plural(
        probes.length,
        'probe',
      )}, listed below"
    >
      <rect x="10" y="2" width={Math.max(0, pixels - 20)} height="8" fill="var(--closed)" />
      <text x="10" y="22">entry 0</text>
      <text x={pixels - 10} y="22" text-anchor="end">{count(Math.max(0, total - 1))}</text>
      {#each probes as one, i (one.number)}
        {@const y = 30 + i * kLine}
        {@const at = x(one.entry)}
        {@const text = `${value(one)}`}
        <g data-from="{file}, entry {one.entry}: {one.step.says}" class:marked={marked === one.number}>
          <rect
            x={x(one.from)}
            y={y + 4}
            width={Math.max(x(one.to) - x(one.from), 2)}
            height="7"
            fill="var(--closed-soft)"
            stroke="var(--line-strong)"
            stroke-width="0.5"
          />
          <path d="M{at} 10V{y}" stroke="var(--line-strong)" stroke-width="0.7" stroke-dasharray="2 2" />
          <circle cx={at} cy={y + 7.5} r="8.5" fill="var(--link)" />
          <text x={at} y={y + 11.5} text-anchor="middle" class="number">{one.number}</text>
          <text
            x={at + (at > pixels * 0.5 ? -13 : 13)}
            y={y + 12}
            text-anchor={at > pixels * 0.5 ? 'end' : 'start'}
            class="value">{text}</text
          >
        </g>
      {/each}
    </svg>
  {/if}
</div>

<style>
  div {
    min-width: 0;
  }
  svg {
    display: block;
  }
  text {
    font: 11px var(--sans);
    font-variant-numeric: tabular-nums;
    fill: var(--ink-3);
  }
  .number {
    fill: var(--ground);
    font-weight: 600;
  }
  .value {
    fill: var(--ink);
    paint-order: stroke;
    stroke: var(--ground);
    stroke-width: 4px;
    stroke-linejoin: round;
  }
  .marked circle {
    stroke: var(--ink);
    stroke-width: 2.5;
  }
</style>
