<script lang="ts">
  // A small log with every byte: batch headers and records as cells, index entries above, and positions and named
  // offsets below.
  import type { DemoGroup, DemoLog, Lookup, SegmentVerdict } from '../lib/api';
  import { exactBytes, offset, offsets } from '../lib/format';
  import { grammar, type Kind } from '../lib/grammar';
  import { batchKey, layoutLog, placeOf, segmentKey, type Change, type DrawnSource } from './demo';
  import DemoCell from './DemoCell.svelte';
  import Patterns from './Patterns.svelte';
  import { joinNames, positionLabels, rowAt, wrapLog, type LogRow, type SegmentPart } from './rows';
  import { layoutLabels, textWidth } from './strip';

  interface Props {
    log: DemoLog;
    source: DrawnSource;
    scale: number;
    /** The width available to the segments. A longer log wraps into rows. */
    pixels: number;
    change: Change;
    groups: readonly DemoGroup[];
    lookup: Lookup | null;
    label: string;
  }
  const { log, source, scale, pixels, change, groups, lookup, label }: Props = $props();
  const id = $props.id();

  const kHead = 18; // base offsets
  const kIndex = 22;
  const kCell = 75;
  const kPositions = 28; // two lines of byte positions
  const kRow = 17;
  const kLetter = 7.2;
  const top = kHead + kIndex;

  const drawn = $derived(layoutLog(source, scale));
  const verdictOf = (base: string): SegmentVerdict | undefined => log.verdicts.find((one) => one.base === base);

  /** The most complete title that fits above the segment. */
  function segmentTitle(row: LogRow, part: SegmentPart, state: Kind): string {
    const width = part === row.segments.at(-1) ? row.from + pixels - part.x : part.width;
    const base = offset(part.segment.base);
    const note = part.continued ? ', continued' : state === 'closed' ? '' : `, ${grammar[state].label}`;
    const fits = (title: string): boolean => textWidth(title, kLetter) <= width;
    const size = part.continued ? '' : ` (${exactBytes(part.segment.size_bytes)})`;
    return [`segment ${base}${note}${size}`, `segment ${base}${note}`, `${base}${note}`].find(fits) ?? base;
  }

  const points = $derived.by(() => {
    const list: { name: string; value: string; from: string; group: boolean }[] = [
      log.tiers === null
        ? { name: 'log start', value: log.log_start, from: 'the oldest offset that consumers can read', group: false }
        : { name: 'local start', value: log.tiers.local_start, from: 'the first offset on the disk', group: false },
      {
        name: 'high watermark',
        value: log.high_watermark,
        from: 'consumers can read the offsets below it',
        group: false,
      },
      {
        name: 'last stable',
        value: log.last_stable,
        from: 'read_committed consumers can read the offsets below it',
        group: false,
      },
      { name: 'log end', value: log.log_end, from: 'the offset that the next record will get', group: false },
      ...groups.map((one) => ({ name: `${one.name} committed`, value: one.committed, from: one.says, group: true })),
    ];
    if (log.recovery_point !== null)
      list.push({
        name: 'recovery point',
        value: log.recovery_point,
        from: 'every record below it has been flushed to disk',
        group: false,
      });
    const joined: { value: string; names: string[]; from: string; group: boolean }[] = [];
    for (const one of list) {
      const same = joined.find((other) => other.value === one.value);
      if (same === undefined)
        joined.push({ value: one.value, names: [one.name], from: `${one.name}: ${one.from}`, group: one.group });
      else {
        same.names.push(one.name);
        same.from += `\n${one.name}: ${one.from}`;
        same.group ||= one.group;
      }
    }
    return joined;
  });
  const bottom = top + kCell;
  const foot = bottom + kPositions;
  const inner = $derived(pixels + 10);
  const rows = $derived.by(() => {
    const wrapped = wrapLog(drawn, pixels);
    let y = 0;
    return wrapped.map((row) => {
      const marks = points
        .map((one) => ({ ...one, x: placeOf(drawn, one.value) }))
        .filter((one) => rowAt(wrapped, one.x) === row)
        .flatMap((one) =>
          joinNames(one.names, offset(one.value), (pixels - 6) / kLetter).map((text) => ({ ...one, text })),
        );
      const places = layoutLabels(
        marks.map((one) => ({ x: one.x - row.from, width: textWidth(one.text, kLetter) + 6 })),
        pixels,
        10,
      );
      const labels = marks.map((one, i) => ({
        ...one,
        left: row.from + (places[i]?.left ?? 0),
        y: foot + 12 + (places[i]?.row ?? 0) * kRow,
      }));
      const rowTop = y;
      y += Math.max(foot + 6, ...labels.map((one) => one.y + kRow)) + 6;
      const recordPositions = positionLabels(row, pixels, (cell) => cell.kind !== 'header');
      const batchPositions = positionLabels(row, pixels, (cell) => cell.kind === 'header');
      return { ...row, labels, recordPositions, batchPositions, top: rowTop, bottom: y };
    });
  });
  const height = $derived(rows.at(-1)?.bottom ?? 0);
</script>

<div class="log" role="region" aria-label={label}>
  <svg width={inner} {height} role="group" aria-label={label}>
    <Patterns {id} />
    {#each rows as row, number (number)}
      <g transform="translate({2 - row.from} {row.top})">
        {#each row.segments as one (`${one.segment.base}${one.gone ? ' gone' : ''}`)}
          {@const segment = one.segment}
          {@const state = one.gone ? 'deleted' : segment.state}
          {@const verdict = verdictOf(segment.base)}
          <g class:fresh={change.newSegments.has(segmentKey(log, segment))}>
            <text x={one.x} y="12" class="base" class:gone={state === 'deleted'}>{segmentTitle(row, one, state)}</text>
            <rect
              x={one.x - 1.5}
              y={top - 2.5}
              width={one.width + 3}
              height={kCell + 5}
              fill={state === 'deleted' ? 'var(--deleted-soft)' : `var(--${state}-soft)`}
              stroke={state === 'deleted' ? 'var(--deleted-ink)' : `var(--${state})`}
              stroke-width={state === 'active' ? 2 : 1.2}
              stroke-dasharray={state === 'deleted' ? '4 3' : undefined}
              data-from="{segment.base}.log, {grammar[state].label}: {exactBytes(segment.size_bytes)}, {offsets(
                segment.base,
                segment.next,
              )}.{verdict ? `\n${verdict.says}` : ''}"
            />
            {#if state === 'active' && !one.continues}<path
                d="M{one.x + one.width + 2} {top + kCell / 2 - 6}l5 6l-5 6"
                fill="none"
                stroke="var(--active)"
                stroke-width="2"
              />{/if}
            {#each one.batches as batch (batch.batch.base)}
              {@const key = batchKey(log, segment, batch.batch)}
              {@const fresh = !one.gone && change.newBatches.has(key)}
              {@const changed = !one.gone && change.changedBatches.has(key)}
              <g class:fresh opacity={state === 'deleted' ? 0.45 : 1}>
                {#if log.replica !== null && batch.cells[0]?.kind === 'header'}
                  <text
                    x={batch.x + 2}
                    y={top - 7}
                    class="entry"
                    data-from="The leader of epoch {batch.batch.leader_epoch} appended this batch."
                    >epoch {batch.batch.leader_epoch}</text
                  >
                {/if}
                {#each batch.cells as cell (cell.position)}
                  <DemoCell {cell} batch={batch.batch} segment={state} {top} height={kCell} patterns={id} />
                {/each}
                {#if fresh || changed}
                  <rect
                    x={batch.x + 0.5}
                    y={top - 0.5}
                    width={Math.max(batch.width - 2, 2)}
                    height={kCell + 1}
                    fill="none"
                    stroke="var(--ink)"
                    stroke-width="2"
                    stroke-dasharray={changed ? '5 3' : undefined}
                  />
                  {#if batch.width >= 30}<text x={batch.x + batch.width - 14} y={top + 15} class="sign"
                      >{changed ? '~' : '+'}</text
                    >{/if}
                {/if}
              </g>
            {/each}
            {#if one.torn !== null}
              <g
                data-from="{exactBytes(one.torn.bytes)} after the last complete batch. A crash interrupted this write."
              >
                <rect
                  x={one.torn.x}
                  y={top}
                  width={Math.max(one.torn.width - 1, 3)}
                  height={kCell}
                  fill="var(--damaged)"
                />
                <rect
                  x={one.torn.x}
                  y={top}
                  width={Math.max(one.torn.width - 1, 3)}
                  height={kCell}
                  fill="url(#{id}-damaged)"
                />
                <text x={one.torn.x + 2} y={top - 6} class="damaged">torn</text>
              </g>
            {/if}
            {#if !one.gone}
              {#each segment.offset_index as entry, i (i)}
                {#if entry.position !== null && one.batches.some((each) => each.cells[0]?.position === entry.position)}
                  {@const x = one.origin + entry.position * scale}
                  <g data-from="{segment.base}.index, entry {i}: offset {entry.offset} at byte {entry.position}.">
                    <path d="M{x + 1} {top - 4}l-4 -7h8z" fill="var(--link)" />
                    <text x={x + 7} y={top - 7} class="entry">{offset(entry.offset)}</text>
                  </g>
                {/if}
              {/each}
            {/if}
          </g>
        {/each}
        {#each row.recordPositions as { x, text } (x)}
          <path d="M{x} {bottom}v14" class="tick" />
          <text x={x + 2} y={bottom + 15} class="position">{text}</text>
        {/each}
        {#each row.batchPositions as { x, text } (x)}
          <path d="M{x} {bottom}v{kPositions}" class="tick" />
          <text x={x + 2} y={foot} class="entry">{text}</text>
        {/each}
        {#if lookup !== null && lookup.segment !== null && lookup.position !== null}
          {@const hit = row.segments.find((one) => one.segment.base === lookup.segment)}
          {#if hit !== undefined}
            {@const batch = hit.batches.find((one) => one.batch.position === lookup.position)}
            {#if batch !== undefined}<rect
                x={batch.x - 1}
                y={top - 3}
                width={batch.width + 1}
                height={kCell + 6}
                fill="none"
                stroke="var(--focus)"
                stroke-width="3"
              />{/if}
          {/if}
        {/if}
        {#each row.labels as one (one.text)}
          {@const { x, y } = one}
          <path d="M{x} {foot + 3}V{y + 4}" stroke={one.group ? 'var(--ink)' : 'var(--link)'} stroke-width="1.2" />
          {#if one.group}<path d="M{x} {foot + 2}l4 6h-8z" fill="var(--ink)" />{:else}<circle
              cx={x}
              cy={foot + 5}
              r="3"
              fill="var(--link)"
            />{/if}
        {/each}
        <!-- Behind all lines, so that none goes through a text. -->
        {#each row.labels as one (one.text)}
          <g data-from={one.from}>
            <rect x={one.left} y={one.y} width={textWidth(one.text, kLetter) + 4} height="15" fill="var(--ground)" />
            <text x={one.left + 2} y={one.y + 12}>{one.text}</text>
          </g>
        {/each}
      </g>
    {/each}
  </svg>
</div>

<style>
  .log {
    min-width: 0;
  }
  svg {
    display: block;
  }
  text {
    font: 12px var(--sans);
    font-variant-numeric: tabular-nums;
    fill: var(--ink);
  }
  .base {
    fill: var(--ink-2);
    font-weight: 600;
  }
  .gone {
    text-decoration: line-through;
    fill: var(--deleted-ink);
  }
  .position {
    font-size: 11px;
    font-weight: 600;
  }
  .tick {
    stroke: var(--line-strong);
  }
  .entry {
    font-size: 11px;
    fill: var(--ink-2);
  }
  .sign {
    font-weight: 700;
    paint-order: stroke;
    stroke: var(--ground);
    stroke-width: 5px;
  }
  .damaged {
    fill: var(--damaged-ink);
    font-size: 11px;
  }
  .fresh {
    animation: arrive 500ms ease-out;
  }
  @keyframes arrive {
    from {
      opacity: 0;
      transform: translateX(14px);
    }
  }
  @media (prefers-reduced-motion: reduce) {
    .fresh {
      animation: none;
    }
  }
</style>
