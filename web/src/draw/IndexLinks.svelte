<script lang="ts">
  // Index entries above, the bytes of the .log below, and lines between: a sparse map as one sees it.
  import type * as api from '../lib/api';
  import { bytes, count, offset, plural } from '../lib/format';

  interface Props {
    rows: readonly api.IndexEntry[];
    fileBytes: number;
    total: number;
    look: api.SegmentState;
  }
  const { rows, fileBytes: sizeSeen, total, look }: Props = $props();
  let pixels = $state(0);

  const shown = $derived(rows.filter((one) => one.position !== null));
  // While it grows the entries may know more of the file than was seen of it.
  const fileBytes = $derived(Math.max(sizeSeen, ...shown.map((one) => (one.position ?? 0) + 1)));
  const step = $derived(shown.length === 0 ? 0 : pixels / shown.length);
  const x = (position: number): number => Math.min(pixels - 1, (position / Math.max(1, fileBytes)) * pixels);
  // When a page of many entries is shown, the part of the .log that it covers is enlarged.
  const from = $derived(total > rows.length ? (shown[0]?.position ?? 0) : 0);
  const to = $derived(total > rows.length ? Math.max((shown.at(-1)?.position ?? fileBytes) + 1, from + 1) : fileBytes);
  const place = (position: number): number =>
    Math.max(0.5, Math.min(pixels - 0.5, ((position - from) / Math.max(1, to - from)) * pixels));
</script>

<div bind:clientWidth={pixels}>
  {#if pixels > 0}
    <svg
      width={pixels}
      height="118"
      role="img"
      aria-label="{plural(shown.length, 'index entry', 'index entries')} and the bytes from {count(from)} to {count(
        to,
      )} that they point to. The table below lists the entries."
    >
      {#each shown as one, i (one.number)}
        <g data-from="Entry {one.number}: offset {offset(one.offset)} at byte {count(one.position)}. {one.says}">
          <path
            d="M{(i + 0.5) * step} 22C{(i + 0.5) * step} 46 {place(one.position ?? 0)} 40 {place(one.position ?? 0)} 62"
            fill="none"
            stroke={one.fits ? 'var(--line-strong)' : 'var(--damaged)'}
            stroke-dasharray={one.fits ? undefined : '3 2'}
            stroke-width={one.fits ? 1 : 2}
          />
          <rect
            x={i * step}
            y="4"
            width={Math.max(step - (step > 3 ? 1 : 0), 0.5)}
            height="18"
            fill={one.fits ? 'var(--link)' : 'var(--damaged)'}
          />
        </g>
      {/each}
      <rect x="0" y="62" width={pixels} height="20" fill="var(--{look})" />
      <path
        d={shown.map((one) => `M${place(one.position ?? 0) + 0.25} 62v20`).join('')}
        stroke="var(--ground)"
        stroke-width="1.5"
      />
      <text x="0" y="98">byte {count(from)}</text>
      <text x={pixels} y="98" text-anchor="end">byte {count(to)}</text>
      {#if total > rows.length}
        <rect x="0" y="106" width={pixels} height="4" fill="var(--{look})" opacity="0.4" />
        <rect x={x(from)} y="104" width={Math.max(x(to) - x(from), 2)} height="8" fill="var(--ink)" />
        <text x={pixels / 2} y="98" text-anchor="middle">{bytes(to - from)} of {bytes(fileBytes)}</text>
      {/if}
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
    font: 12px var(--sans);
    font-variant-numeric: tabular-nums;
    fill: var(--ink-2);
  }
  g:hover path {
    stroke: var(--ink);
    stroke-width: 2;
  }
</style>
