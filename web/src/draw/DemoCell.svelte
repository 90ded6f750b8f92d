<!-- One cell of a demo's log: a batch header, a record, or the compressed records of a batch. -->
<script lang="ts">
  import type { DemoBatch } from '../lib/api';
  import type { Kind } from '../lib/grammar';
  import type { DrawnCell } from './demo';
  import {
    cellLabels,
    cellOffsets,
    cellSize,
    describeCell,
    kLabelLetter,
    kLabelPadding,
    labelWidth,
  } from './demoCells';
  import { textWidth } from './strip';

  interface Props {
    cell: DrawnCell;
    batch: DemoBatch;
    /** The state of its segment. */
    segment: Kind;
    top: number;
    height: number;
    /** The id given to the drawing's Patterns. */
    patterns: string;
  }
  const { cell, batch, segment, top, height, patterns }: Props = $props();

  const look = $derived.by((): Kind => {
    if (batch.corrupt) return 'damaged';
    if (cell.kind !== 'record') return segment;
    if (cell.record.kind === 'tombstone') return 'tombstone';
    if (cell.record.kind !== 'data') return 'control';
    return cell.record.aborted ? 'aborted' : segment;
  });
  const box = $derived({ x: cell.x, y: top, width: Math.max(cell.width - 1, 0.5), height });
  const offsets = $derived(cellOffsets(cell, batch));
  const lines = $derived.by(() => {
    const letters = Math.floor((cell.width - kLabelPadding) / kLabelLetter);
    const labels = cellLabels(cell, batch);
    if (letters < 3 || (cell.kind === 'header' && labels.some((text) => text.length > letters))) return [];
    const size = cellSize(cell);
    return [
      ...labels.map((text) => (text.length > letters ? `${text.slice(0, letters - 1)}…` : text)),
      labelWidth(size) <= cell.width ? size : '',
    ];
  });
</script>

<g class={cell.kind} data-from={describeCell(cell, batch)}>
  {#if cell.kind === 'header'}
    <rect {...box} class="head" />
  {:else}
    <rect {...box} fill="var(--{look})" />
    {#if look !== 'active' && look !== 'closed' && look !== 'deleted'}
      <rect {...box} fill="url(#{patterns}-{look})" opacity="0.55" />
    {/if}
    {#if cell.width >= textWidth(offsets, 7.2) + 7}
      <rect
        x={cell.x + 2}
        y={top + 4}
        width={Math.min(cell.width - 5, textWidth(offsets, 7.2) + 6)}
        height="15"
        class="backdrop"
      />
      <text x={cell.x + 5} y={top + 16} class="number">{offsets}</text>
    {/if}
  {/if}
  {#each lines as text, i (i)}
    {#if text !== ''}
      {#if cell.kind !== 'header'}
        <rect
          x={cell.x + 1}
          y={top + 22 + i * 17}
          width={labelWidth(text) - 2}
          height="15"
          class="backdrop"
          opacity="0.88"
        />
      {/if}
      <text x={cell.x + 2} y={top + 33 + i * 17} class="content">{text}</text>
    {/if}
  {/each}
</g>

<style>
  text {
    fill: var(--ink);
  }
  .number {
    font: 600 12px var(--sans);
  }
  .content {
    font: 11px var(--mono);
  }
  .backdrop {
    fill: var(--ground);
  }
  .head {
    fill: var(--ground);
    stroke: var(--line-strong);
    stroke-width: 0.6;
  }
  .header text {
    fill: var(--ink-2);
  }
</style>
