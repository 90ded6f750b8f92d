<!-- Records and bytes a second over the last minutes. Its numbers are beside it as text; the picture is an aid. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import type UPlot from 'uplot';
  import 'uplot/dist/uPlot.min.css';
  import { subject } from '../lib/about.svelte';
  import * as api from '../lib/api';
  import { live, withHistory, type Rates } from '../lib/live.svelte';
  import { loader } from '../lib/loader.svelte';
  import { bytes, bytesPerSecond, count, perSecond } from '../lib/format';
  import { colours, themeRound } from '../lib/theme.svelte';
  import From from './common/From.svelte';

  const {
    rates: sinceOpened,
    topic,
    of,
    first = null,
  }: {
    rates: Rates;
    /** Whose history to load. Without it, that of all topics. */
    topic?: string;
    of: string;
    /** What was answered before the first event came. */
    first?: { records: number | null; bytes: number | null } | null;
  } = $props();

  // The history is loaded again after a pause, to fill the gap. The first live event has no rate yet, so it is left out.
  const isStreaming = $derived(live.state !== 'paused' && live.state !== 'resting' && live.state !== 'lost');
  const history = loader((signal) =>
    isStreaming
      ? api
          .rates(topic === undefined ? {} : { topic }, signal)
          .then((series) => ({ series, liveFromMs: Date.now() + subject.skewMs + 500 }))
      : null,
  );
  const rates = $derived(
    history.value === null ? sinceOpened : withHistory(history.value.series, sinceOpened, history.value.liveFromMs),
  );

  const kHeight = 96;
  // A minute at first, then the five that are kept: steps, or the picture would change its scale all the time.
  const windowS = $derived((rates.atMs.at(-1) ?? 0) - (rates.atMs[0] ?? 0) <= 60_000 ? 60 : 300);

  const charts = [
    { id: 'records', title: 'records per second', from: 'Records written over the last few seconds' },
    { id: 'bytes', title: 'bytes per second', from: 'Bytes written over the last few seconds' },
  ] as const;
  type Which = (typeof charts)[number]['id'];

  const boxes = $state<Record<Which, HTMLElement | null>>({ records: null, bytes: null });
  // Loaded apart: reading it is a long task's worth, and most views have no chart.
  let library = $state.raw<typeof UPlot | null>(null);
  // The timer keeps the first drawing out of the task that evaluates the module.
  void import('uplot').then((module) => setTimeout(() => (library = module.default)));
  let plots: Partial<Record<Which, UPlot>> = {};

  const now = $derived({
    records: rates.records.at(-1) ?? first?.records ?? null,
    bytes: rates.bytes.at(-1) ?? first?.bytes ?? null,
  });
  const most = $derived({
    records: rates.records.length === 0 ? now.records : Math.max(0, ...rates.records),
    bytes: rates.bytes.length === 0 ? now.bytes : Math.max(0, ...rates.bytes),
  });
  const origin = (from: string, which: Which): string =>
    now[which] === null ? 'Not measured yet.' : `${from}, for ${of}.`;
  const show = (which: Which, value: number | null): string =>
    which === 'bytes' ? bytesPerSecond(value) : perSecond(value);

  function make(Plot: typeof UPlot, which: Which, box: HTMLElement): UPlot {
    const colour = colours(['ink-2', 'line', 'active', 'active-soft']);
    const font = '11px ' + getComputedStyle(document.body).fontFamily;
    return new Plot(
      {
        width: Math.max(120, box.clientWidth),
        height: kHeight,
        legend: { show: false },
        cursor: { show: false },
        padding: [6, 16, 0, 0],
        scales: {
          x: { time: false, range: (_, __, max) => [max - windowS, max] },
          y: { range: (_, __, max) => [0, nice(max, which === 'bytes')] },
        },
        axes: [
          {
            stroke: colour['ink-2'],
            font,
            size: 20,
            gap: 2,
            grid: { show: false },
            ticks: { stroke: colour.line, size: 3 },
            splits: (plot) => {
              const end = plot.scales['x']?.max ?? 0;
              const step = windowS / 5;
              return [5, 4, 3, 2, 1, 0].map((back) => end - back * step);
            },
            values: (plot, splits) => splits.map((at) => minutes(at - (plot.scales['x']?.max ?? 0))),
          },
          {
            stroke: colour['ink-2'],
            font,
            size: 66,
            gap: 4,
            grid: { stroke: colour.line, width: 1 },
            ticks: { show: false },
            splits: (plot) => {
              const top = plot.scales['y']?.max ?? 1;
              return [0, top / 2, top];
            },
            values: (_, splits) =>
              splits.map((value) =>
                which === 'bytes' ? bytes(value) : value < 10 ? String(Math.round(value * 10) / 10) : count(value),
              ),
          },
        ],
        series: [{}, { stroke: colour.active, fill: colour['active-soft'], width: 1.5, points: { show: false } }],
      },
      data(which),
      box,
    );
  }

  const data = (which: Which): UPlot.AlignedData => [rates.atMs.map((ms) => ms / 1000), rates[which]];

  // A scale that changes seldom: 1, 2 or 5 times a power of ten (of two for bytes).
  function nice(max: number, binary: boolean): number {
    if (max <= 0) return binary ? 1024 : 10;
    if (binary) return 2 ** Math.ceil(Math.log2(max * 1.05));
    const power = 10 ** Math.floor(Math.log10(max * 1.05));
    return ([1, 2, 5, 10].find((step) => step * power >= max * 1.05) ?? 10) * power;
  }

  const minutes = (seconds: number): string =>
    Math.round(seconds) === 0
      ? 'now'
      : windowS === 60
        ? `−${Math.round(-seconds)} s`
        : `−${Math.round(-seconds / 60)} min`;

  onMount(() => {
    const observer = new ResizeObserver(() => {
      for (const { id } of charts) {
        const box = boxes[id];
        if (box !== null) plots[id]?.setSize({ width: Math.max(120, box.clientWidth), height: kHeight });
      }
    });
    for (const { id } of charts) {
      const box = boxes[id];
      if (box !== null) observer.observe(box);
    }
    return () => {
      observer.disconnect();
    };
  });

  $effect(() => {
    // A canvas does not follow the theme by itself.
    void themeRound.value;
    const Plot = library;
    for (const { id } of charts) {
      const box = boxes[id];
      if (box === null || Plot === null) continue;
      plots[id]?.destroy();
      plots[id] = untrack(() => make(Plot, id, box));
    }
    return () => {
      for (const { id } of charts) plots[id]?.destroy();
      plots = {};
    };
  });

  $effect(() => {
    void rates;
    for (const { id } of charts) plots[id]?.setData(data(id));
  });
</script>

<div class="rates">
  {#each charts as chart (chart.id)}
    <figure>
      <figcaption>
        {chart.title}
        <span class="now"><From of={origin(chart.from, chart.id)}>{show(chart.id, now[chart.id])}</From></span>
        <span class="quiet">peak {show(chart.id, most[chart.id])}</span>
      </figcaption>
      <div
        class="plot"
        bind:this={boxes[chart.id]}
        role="img"
        aria-label="{chart.title} of {of} over the last five minutes"
      ></div>
    </figure>
  {/each}
</div>

<style>
  .rates {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(320px, 100%), 1fr));
    gap: 8px 24px;
  }
  figure {
    min-width: 0;
  }
  figcaption {
    display: flex;
    gap: 8px;
    align-items: baseline;
    font-size: var(--text-small);
    color: var(--ink-2);
  }
  .now {
    min-width: 6em;
    color: var(--ink);
    font-size: var(--text);
  }
  .plot {
    height: 96px;
    overflow: hidden;
  }
</style>
