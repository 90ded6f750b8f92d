<script lang="ts">
  // Segments side by side, to scale by bytes; oldest left. What each is, is told on hover and focus.
  import { bytes, exactBytes, offset, offsets } from '../lib/format';
  import { gradually } from '../lib/gradually.svelte';
  import { grammar, type Kind } from '../lib/grammar';
  import Patterns from './Patterns.svelte';
  import { layoutBars, runsOf } from './strip';

  interface One {
    base: string;
    next: string;
    size_bytes: number;
    state: 'active' | 'closed' | 'going' | 'deleted';
    says: string;
    problem?: string | null;
    /** How many segments behind it share its bar. */
    more?: number;
  }
  interface Props {
    segments: readonly One[];
    /** Where a click on one leads. */
    address?: (base: string) => string;
    chosen?: string | null;
    /** Points within segments, such as the steps of a look-up. */
    marks?: readonly { segment: string; position: number; to_position?: number | null; text: string }[];
    height?: number;
    label: string;
  }
  const { segments: all, address, chosen = null, marks = [], height = 46, label }: Props = $props();
  const id = $props.id();

  const segments = $derived(
    runsOf(all, (one) => one.state).map((run): One => ({
      ...run[0],
      next: (run.at(-1) ?? run[0]).next,
      size_bytes: run.reduce((sum, one) => sum + one.size_bytes, 0),
      more: run.length - 1,
    })),
  );

  const drawn = gradually(() => segments.length, 30, 8);
  let pixels = $state(0);
  const kMarkRow = 16;
  const bars = $derived(
    layoutBars(
      segments.map((one) => one.size_bytes),
      pixels,
      3,
      5,
    ),
  );
  const top = $derived(marks.length > 0 ? kMarkRow : 0);
  const placedMarks = $derived(
    marks.flatMap((mark) => {
      const number = segments.findIndex((one) => one.base === mark.segment);
      const bar = bars[number];
      const one = segments[number];
      if (bar === undefined || one === undefined) return [];
      const place = (position: number): number =>
        bar.x + (one.size_bytes === 0 ? 0 : Math.min(1, position / one.size_bytes)) * bar.width;
      return [{ ...mark, x: place(mark.position), to: mark.to_position ? place(mark.to_position) : null }];
    }),
  );
  const kindOf = (one: One): Kind => one.state;
  const tip = (one: One): string =>
    `${one.base}.log${one.more ? ` and ${one.more} more` : ''}, ${grammar[kindOf(one)].label}: ${exactBytes(one.size_bytes)}, ${offsets(one.base, one.next)}.\n${one.says}` +
    (one.problem ? `\n${one.problem}` : '');
</script>

<div class="strip" bind:clientWidth={pixels}>
  <svg width={pixels} height={height + top + 34} role="group" aria-label={label}>
    <Patterns {id} />
    {#each segments.slice(0, drawn.made) as one, i (one.base)}
      {@const bar = bars[i]}
      {#if bar !== undefined}
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <svelte:element
          this={address ? 'a' : 'g'}
          href={address?.(one.base)}
          data-from={tip(one)}
          aria-label="Segment {one.base}, {grammar[kindOf(one)].label}, {bytes(one.size_bytes)}"
          role={address ? undefined : 'img'}
          class="one"
          class:chosen={chosen === one.base}
        >
          {#if one.state === 'deleted'}
            <rect
              x={bar.x + 0.5}
              y={top + 0.5}
              width={Math.max(bar.width - 1, 1)}
              height={height - 1}
              fill="var(--deleted-soft)"
              stroke="var(--deleted-ink)"
              stroke-dasharray="4 3"
            />
          {:else}
            <rect x={bar.x} y={top} width={bar.width} {height} fill="var(--{one.state})" />
            {#if one.state === 'going'}<rect
                x={bar.x}
                y={top}
                width={bar.width}
                {height}
                fill="url(#{id}-going)"
              />{/if}
            {#if one.state === 'active'}
              {@const end = bar.x + bar.width}
              <path
                d="M{end - 8} {top + height / 2 - 6}l6 6l-6 6"
                fill="none"
                stroke="var(--ground)"
                stroke-width="2"
                opacity={bar.width > 14 ? 1 : 0}
              />
            {/if}
          {/if}
          {#if one.problem}
            <path
              d="M{bar.x + bar.width / 2 - 8} {top + 9}l4 -6l4 6l4 -6l4 6"
              fill="none"
              stroke="var(--ground)"
              stroke-width="5"
            /><path
              d="M{bar.x + bar.width / 2 - 8} {top + 9}l4 -6l4 6l4 -6l4 6"
              fill="none"
              stroke="var(--damaged)"
              stroke-width="2.4"
            />
          {/if}
          {#if chosen === one.base}<rect
              x={bar.x}
              y={top}
              width={bar.width}
              {height}
              fill="none"
              stroke="var(--ink)"
              stroke-width="2"
            />{/if}
          {#if bar.width > 58}
            <rect
              x={bar.x + 5}
              y={top + height / 2 - 9}
              width={bytes(one.size_bytes).length * 7 + 8}
              height="18"
              fill="var(--ground)"
            />
            <text x={bar.x + 9} y={top + height / 2 + 4} class="in">{bytes(one.size_bytes)}</text>
          {/if}
        </svelte:element>
        {#if bar.width > one.base.length * 7 + 10}
          <path d="M{bar.x + 0.5} {top + height}v6" stroke="var(--line-strong)" />
          <text x={bar.x + 4} y={top + height + 14} class="under">{offset(one.base)}</text>
        {/if}
      {/if}
    {/each}
    {#each placedMarks as mark, i (i)}
      {#if mark.to !== null}<rect
          x={mark.x}
          y={top + height - 4}
          width={Math.max(mark.to - mark.x, 2)}
          height="4"
          fill="var(--ink)"
        />{/if}
      <path d="M{mark.x} {top - 3}v{height + 3}" stroke="var(--ink)" stroke-width="1.5" />
      <text
        x={Math.min(Math.max(mark.x, mark.text.length * 3.5), pixels - mark.text.length * 3.5)}
        y={top - 5}
        text-anchor="middle"
        class="mark">{mark.text}</text
      >
    {/each}
    {#if segments.length > 0}
      <text x={pixels} y={top + height + 30} text-anchor="end" class="under"
        >next offset {offset(segments.at(-1)?.next)}</text
      >
      <text x="0" y={top + height + 30} class="under">first offset {offset(segments[0]?.base)}</text>
    {/if}
  </svg>
</div>

<style>
  .strip {
    min-width: 0;
  }
  svg {
    display: block;
    overflow: visible;
  }
  text {
    font: 12px var(--sans);
    font-variant-numeric: tabular-nums;
    fill: var(--ink-2);
  }
  .in,
  .mark {
    fill: var(--ink);
  }
  a.one {
    cursor: pointer;
  }
  a.one:hover rect:first-of-type {
    filter: brightness(1.08);
  }
  a.one:focus-visible {
    outline: 2px solid var(--focus);
    outline-offset: 2px;
  }
</style>
