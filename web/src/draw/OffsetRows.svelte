<script lang="ts">
  // One axis of offsets and, on it, named numbers and rows of spans: epochs, transactions, groups, damage.
  import { offset } from '../lib/format';
  import { gradually } from '../lib/gradually.svelte';
  import { isPatterned } from '../lib/grammar';
  import { axisOf, offsetTicks, shareOf } from './offsets';
  import Patterns from './Patterns.svelte';
  import type { Point, RowSpan } from './rowSpans';
  import { layoutLabels, textWidth } from './strip';

  interface Props {
    points: readonly Point[];
    rows: readonly { name: string; spans: readonly RowSpan[] }[];
    label: string;
  }
  const { points, rows, label }: Props = $props();
  const id = $props.id();

  const drawn = gradually(() => Math.max(0, ...rows.map((row) => row.spans.length)), 30);
  let pixels = $state(0);
  const kLine = 18;
  const narrow = $derived(pixels < 560);
  const left = $derived(narrow ? 0 : 110);
  const wide = $derived(Math.max(0, pixels - left - 8));

  const axis = $derived(
    axisOf([
      ...points.map((one) => one.value),
      ...rows.flatMap((row) => row.spans.flatMap((one) => [one.first, one.end])),
    ]),
  );
  const x = (value: string): number => left + shareOf(axis, value) * wide;

  // Numbers that are equal share a label.
  const joined = $derived.by(() => {
    const found: { value: string; names: string[]; from: string }[] = [];
    for (const one of points) {
      const same = found.find((other) => other.value === one.value);
      if (same === undefined) found.push({ value: one.value, names: [one.name], from: `${one.name}: ${one.from}` });
      else {
        same.names.push(one.name);
        same.from += `\n${one.name}: ${one.from}`;
      }
    }
    return found;
  });
  const texts = $derived(joined.map((one) => `${one.names.join(' = ')} ${offset(one.value)}`));
  const labels = $derived(
    layoutLabels(
      joined.map((one, i) => ({ x: x(one.value) - left, width: Math.min(textWidth(texts[i] ?? '', 6.7) + 6, wide) })),
      wide,
      8,
    ),
  );
  // Room for two at least: labels of a live log meet and part, and what is below must not move with them.
  const labelRows = $derived(Math.max(2, ...labels.map((one) => one.row + 1)));
  const axisTop = $derived(labelRows * kLine + 8);
  const ticks = $derived(offsetTicks(axis, Math.max(2, Math.floor(wide / 110))));
  const rowTop = (i: number): number => axisTop + 30 + i * (narrow ? 38 : 24);
  const height = $derived(rowTop(rows.length) + 4);
</script>

<div bind:clientWidth={pixels}>
  {#if pixels > 0}
    <svg width={pixels} {height} role="group" aria-label={label}>
      <Patterns {id} />
      {#each ticks as tick (tick)}
        {@const half = textWidth(offset(tick.toString()), 6.8) / 2}
        <path d="M{x(tick.toString())} {axisTop}V{height - 4}" stroke="var(--line)" />
        <text
          x={Math.max(half, Math.min(x(tick.toString()), pixels - Math.max(20, half)))}
          y={axisTop + 18}
          text-anchor="middle"
          class="tick">{offset(tick.toString())}</text
        >
      {/each}
      <path d="M{left} {axisTop}H{left + wide}" stroke="var(--line-strong)" />
      {#each joined as one, i (one.value)}
        {@const place = labels[i]}
        {#if place !== undefined}
          {@const at = x(one.value)}
          <path d="M{at} {place.row * kLine + 15}V{axisTop + 4}" stroke="var(--link)" />
          <circle cx={at} cy={axisTop} r="3.5" fill="var(--link)" />
        {/if}
      {/each}
      <!-- Behind all lines, so that none goes through a text. -->
      {#each joined as one, i (one.value)}
        {@const place = labels[i]}
        {#if place !== undefined}
          <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
          <g data-from={one.from} tabindex="0" role="img" aria-label="{texts[i]}. {one.from}">
            <rect
              x={left + place.left}
              y={place.row * kLine}
              width={textWidth(texts[i] ?? '', 6.7) + 4}
              height={kLine - 2}
              fill="var(--ground)"
            />
            <text x={left + place.left + 2} y={place.row * kLine + 12} class="name">{texts[i]}</text>
          </g>
        {/if}
      {/each}
      {#each rows as row, i (i)}
        <text x="0" y={narrow ? rowTop(i) : rowTop(i) + 12} class="row">{row.name}</text>
        {#each row.spans.slice(0, drawn.made) as span, j (j)}
          {@const from = x(span.first)}
          {@const to = span.end === null ? left + wide : x(span.end)}
          {@const y = rowTop(i) + (narrow ? 6 : 1)}
          <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
          <g data-from={span.from} tabindex="0" role="img" aria-label="{row.name}: {span.text}. {span.from}">
            {#if span.look === 'group'}
              <path d="M{from} {y}l6 8l-6 8l-6 -8z" fill="var(--ink)" />
            {:else}
              <rect x={from} {y} width={Math.max(to - from - 1, 2)} height="15" fill="var(--{span.look})" />
              {#if isPatterned(span.look)}
                <rect x={from} {y} width={Math.max(to - from - 1, 2)} height="15" fill="url(#{id}-{span.look})" />
              {/if}
              {#if span.look === 'damaged'}<path
                  d="M{from - 6} {y + 12}l3.5 -8l3.5 8l3.5 -8l3.5 8"
                  fill="none"
                  stroke="var(--damaged)"
                  stroke-width="2.2"
                />{/if}
              {#if span.end === null}<path
                  d="M{to - 6} {y + 3}l5 4.5l-5 4.5"
                  fill="none"
                  stroke="var(--ground)"
                  stroke-width="1.6"
                />{/if}
            {/if}
            {#if to - from > textWidth(span.text) + 14 && span.look !== 'group'}
              <rect x={from + 4} y={y + 1} width={textWidth(span.text, 6.4) + 6} height="13" fill="var(--ground)" />
              <text x={from + 7} y={y + 12} class="name small">{span.text}</text>
            {:else if span.look === 'group'}
              <text
                x={from + (from > pixels - 120 ? -9 : 9)}
                y={y + 12}
                text-anchor={from > pixels - 120 ? 'end' : 'start'}
                class="name small">{span.text}</text
              >
            {/if}
          </g>
        {/each}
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
    font: 12px var(--sans);
    font-variant-numeric: tabular-nums;
    fill: var(--ink-2);
  }
  .tick {
    fill: var(--ink-3);
    font-size: 11px;
  }
  .name {
    fill: var(--ink);
  }
  .small {
    font-size: 11px;
  }
  g:focus-visible {
    outline: 2px solid var(--focus);
  }
</style>
