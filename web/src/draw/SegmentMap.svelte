<script lang="ts">
  // A segment to scale, from all of it down to one byte: wheel, pinch, drag and keys move the window.
  import { onMount, untrack } from 'svelte';
  import * as api from '../lib/api';
  import { bytes, count, exactBytes, offset, plural, time } from '../lib/format';
  import { colours, themeRound } from '../lib/theme.svelte';
  import { wordsOf, type Cell } from './cells';
  import Legend from './Legend.svelte';
  import { cellsInView, hitAt, mapHeight, paintMap, type Hit, type MapScene, type Mark } from './paint';
  import { paletteNames, type Palette } from './palette';
  import { between, clamp, ease, pan, toPosition, width, zoom, type Span } from './span';
  import { TileCache, verifiedFrom, type Drawn } from './tiles';

  interface Props {
    topic: string;
    partition: number;
    base: string;
    fileBytes: number;
    look: api.SegmentState;
    /** The window to begin with; null: all. */
    from?: number | null;
    to?: number | null;
    chosen?: number | null;
    marks?: readonly Mark[];
    onopen: (position: number) => void;
    onmoved?: (view: Span) => void;
    /** With the damage that an answer has met, often none. */
    onread?: (damage: readonly api.Damage[]) => void;
  }
  const {
    topic,
    partition,
    base,
    fileBytes,
    look,
    from = null,
    to = null,
    chosen = null,
    marks = [],
    onopen,
    onmoved,
    onread,
  }: Props = $props();
  const id = $props.id();

  const kLeastBytes = 24;
  const kWheelStep = 1.0016;
  const stripHeight = 26;

  let host = $state<HTMLDivElement>();
  let canvas = $state<HTMLCanvasElement>();
  let strip = $state<HTMLCanvasElement>();
  let pixels = $state(0);
  let view = $state.raw<Span>({ from: 0, to: 1 });
  let hover = $state<number | null>(null);
  let hit = $state.raw<Hit | null>(null);
  let busy = $state(false);
  let problem = $state<string | null>(null);
  let round = $state(0);
  let tableOpen = $state(false);
  let spoken = $state('');

  let palette: Palette | null = null;
  let cache: TileCache | null = null;
  let bodies = new Map<number, api.Batch>();
  let asked = new Map<number, AbortController>();
  let drawn: Drawn[] = [];
  /** What was drawn before the segment grew: it stays until the new cells are here, or the map would blink. */
  let outgrown: Drawn[] = [];
  let frame = 0;
  let settle: ReturnType<typeof setTimeout> | undefined;
  let flight: { a: Span; b: Span; began: number; lasts: number } | null = null;
  let still = false;

  const whole = $derived<Span>({ from: 0, to: Math.max(fileBytes, 1) });

  onMount(() => {
    const media = matchMedia('(prefers-reduced-motion: reduce)');
    still = media.matches;
    const onMotion = (): void => {
      still = media.matches;
    };
    media.addEventListener('change', onMotion);
    return () => {
      media.removeEventListener('change', onMotion);
      cancelAnimationFrame(frame);
      clearTimeout(settle);
      cache?.close();
      for (const one of asked.values()) one.abort();
    };
  });

  // Another segment, or one that has grown: the cells are asked for anew.
  $effect(() => {
    const query = { topic, partition, base };
    const size = fileBytes;
    untrack(() => {
      const grew = cache !== null && cacheBase === base;
      if (grew && size === grownFrom) return;
      outgrown = grew ? drawn : [];
      cache?.close();
      cacheBase = base;
      cache = new TileCache(
        size,
        async (window, signal) => {
          const map = await api.segmentMap({ ...query, ...window }, signal);
          onread?.(map.damage);
          return map;
        },
        changed,
      );
      if (!grew) {
        bodies = new Map();
        view = from !== null && to !== null && to > from ? clamp({ from, to }, whole, kLeastBytes) : whole;
      } else {
        // At the end one goes on to see the end.
        const atEnd = view.to >= grownFrom - 1;
        view = atEnd && view.from <= 0 ? whole : clamp(view, whole, kLeastBytes);
      }
      grownFrom = size;
      moved();
    });
  });
  let cacheBase = '';
  let grownFrom = 0;

  $effect(() => {
    void themeRound.value;
    void pixels;
    void chosen;
    void marks;
    void look;
    palette = colours(paletteNames);
    untrack(moved);
  });

  function changed(): void {
    problem =
      cache?.problem === undefined
        ? null
        : cache.problem instanceof Error
          ? cache.problem.message
          : String(cache.problem);
    busy = cache?.busy ?? false;
    draw();
  }

  function scene(): MapScene {
    return {
      view,
      pixels,
      ratio: devicePixelRatio || 1,
      fileBytes,
      segment: look,
      drawn,
      bodies,
      hover,
      chosen,
      marks,
      font: fonts.sans,
      mono: fonts.mono,
      formatBytes: bytes,
    };
  }
  let fonts = { sans: '12px sans-serif', mono: '12px monospace' };

  function draw(): void {
    if (frame === 0) frame = requestAnimationFrame(paint);
  }

  function paint(now: number): void {
    frame = 0;
    if (flight !== null) {
      const part = Math.min(1, (now - flight.began) / flight.lasts);
      view = between(flight.a, flight.b, ease(part));
      if (part >= 1) flight = null;
      else draw();
      arrange();
    }
    const context = canvas?.getContext('2d');
    if (!canvas || !context || palette === null || pixels === 0) return;
    const ratio = devicePixelRatio || 1;
    if (canvas.width !== Math.round(pixels * ratio)) canvas.width = Math.round(pixels * ratio);
    if (canvas.height !== Math.round(mapHeight * ratio)) canvas.height = Math.round(mapHeight * ratio);
    if (host) {
      const style = getComputedStyle(host);
      fonts = { sans: `12px ${style.getPropertyValue('--sans')}`, mono: `12px ${style.getPropertyValue('--mono')}` };
    }
    if (!busy) outgrown = [];
    drawn = outgrown.length > 0 ? outgrown : (cache?.visible(view, pixels) ?? []);
    paintMap(context, scene(), palette);
    paintStrip(ratio);
    round += 1;
  }

  /** All of the segment, and where the window is. */
  function paintStrip(ratio: number): void {
    const context = strip?.getContext('2d');
    if (!strip || !context || palette === null) return;
    if (strip.width !== Math.round(pixels * ratio)) strip.width = Math.round(pixels * ratio);
    if (strip.height !== Math.round(stripHeight * ratio)) strip.height = Math.round(stripHeight * ratio);
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, pixels, stripHeight);
    context.fillStyle = palette[look];
    context.globalAlpha = 0.45;
    context.fillRect(0, 7, pixels, stripHeight - 14);
    context.globalAlpha = 1;
    const all = cache?.visible(whole, 512) ?? [];
    for (const { map } of all) {
      for (let i = 0; i < map.cells.flags.length; i += 1) {
        const flags = map.cells.flags[i] ?? 0;
        if ((flags & 72) === 0) continue;
        context.fillStyle = flags & 64 ? palette.damaged : palette.aborted;
        const x = ((map.cells.position[i] ?? 0) / whole.to) * pixels;
        const tall = flags & 64 ? stripHeight - 8 : 4;
        context.fillRect(
          x,
          (stripHeight - tall) / 2,
          Math.max(((map.cells.size_bytes[i] ?? 0) / whole.to) * pixels, flags & 64 ? 3 : 1),
          tall,
        );
      }
    }
    const x0 = (view.from / whole.to) * pixels;
    const wide = Math.max((width(view) / whole.to) * pixels, 3);
    context.strokeStyle = palette.ink;
    context.lineWidth = 2;
    context.strokeRect(Math.min(x0 + 1, pixels - 4), 2, Math.max(wide - 2, 2), stripHeight - 4);
  }

  function arrange(): void {
    if (pixels === 0) return;
    cache?.want(view, pixels);
    busy = cache?.busy ?? false;
  }

  /** After each change of the window. */
  function moved(): void {
    arrange();
    draw();
    clearTimeout(settle);
    settle = setTimeout(settled, 160);
  }

  /** The window rests: now what costs more is asked for, the records of the batches that are wide enough to show them. */
  function settled(): void {
    if (flight !== null) {
      settle = setTimeout(settled, 160);
      return;
    }
    const wanted = new Set<number>();
    for (const cell of cellsInView({ drawn, view }, 40).cells) {
      const wide = (cell.size_bytes / width(view)) * pixels;
      if (cell.batches === 1 && wide > 200 && !(cell.flags & 64 && cell.records === 0)) wanted.add(cell.position);
    }
    for (const [position, controller] of asked) {
      if (wanted.has(position)) continue;
      controller.abort();
      asked.delete(position);
    }
    for (const position of wanted) {
      if (bodies.has(position) || asked.has(position) || asked.size > 8) continue;
      const controller = new AbortController();
      asked.set(position, controller);
      void fetchBody(position, controller);
    }
    if (hover !== null) hit = hitAt(scene(), hover);
    onmoved?.(view);
  }

  async function fetchBody(position: number, controller: AbortController): Promise<void> {
    try {
      const batch = await api.batch({ topic, partition, base, position, limit: 200 }, controller.signal);
      if (controller.signal.aborted) return;
      while (bodies.size > 60) bodies.delete(bodies.keys().next().value as number);
      bodies.set(position, batch);
      draw();
    } catch {
      // The cell stays as it is; opening the batch tells why.
    } finally {
      asked.delete(position);
    }
  }

  function show(next: Span): void {
    flight = null;
    view = next;
    moved();
  }

  function fly(next: Span): void {
    if (still) {
      show(next);
      return;
    }
    flight = { a: view, b: next, began: performance.now(), lasts: 260 };
    moved();
  }

  const target = (): Span => flight?.b ?? view;

  export function goTo(position: number, size: number): void {
    fly(clamp({ from: position - size * 1.5, to: position + size * 2.5 }, whole, kLeastBytes));
  }

  function onwheel(event: WheelEvent): void {
    const scale = event.deltaMode === 1 ? 16 : event.deltaMode === 2 ? 400 : 1;
    const dx = event.deltaX * scale;
    const dy = event.deltaY * scale;
    if (Math.abs(dx) > Math.abs(dy) || event.shiftKey) {
      event.preventDefault();
      show(pan(view, ((event.shiftKey && dx === 0 ? dy : dx) / Math.max(pixels, 1)) * width(view), whole));
      return;
    }
    // Zoomed out entirely, the wheel belongs to the page again.
    if (dy > 0 && width(view) >= width(whole) && !event.ctrlKey) return;
    event.preventDefault();
    const factor = Math.pow(kWheelStep, Math.max(-400, Math.min(400, dy)) * (event.ctrlKey ? 4 : 1));
    show(zoom(view, at(event.clientX), factor, whole, kLeastBytes));
  }

  function at(clientX: number): number {
    const left = canvas?.getBoundingClientRect().left ?? 0;
    return toPosition(view, pixels, clientX - left);
  }

  // One pointer drags, two pinch.
  const pointers = new Map<number, number>();
  let dragged = false;
  let began = 0;

  function onpointerdown(event: PointerEvent): void {
    if (event.button !== 0) return;
    pointers.set(event.pointerId, event.clientX);
    canvas?.setPointerCapture(event.pointerId);
    began = event.clientX;
    if (pointers.size === 1) dragged = false;
  }

  function onpointermove(event: PointerEvent): void {
    const before = pointers.get(event.pointerId);
    if (before === undefined) {
      hover = at(event.clientX);
      hit = hitAt(scene(), hover);
      draw();
      return;
    }
    if (pointers.size === 1) {
      if (Math.abs(event.clientX - began) > 4) dragged = true;
      if (dragged) show(pan(view, ((before - event.clientX) / Math.max(pixels, 1)) * width(view), whole));
    } else {
      const other = [...pointers].find(([one]) => one !== event.pointerId)?.[1] ?? event.clientX;
      const apart = Math.max(12, Math.abs(before - other));
      const now = Math.max(12, Math.abs(event.clientX - other));
      dragged = true;
      show(zoom(view, at((event.clientX + other) / 2), apart / now, whole, kLeastBytes));
    }
    pointers.set(event.pointerId, event.clientX);
  }

  function onpointerup(event: PointerEvent): void {
    const had = pointers.delete(event.pointerId);
    if (!had || dragged || pointers.size > 0) return;
    const found = hitAt(scene(), at(event.clientX));
    if (found !== null) open(found.cell);
  }

  function leave(): void {
    hover = null;
    hit = null;
    draw();
  }

  function open(cell: Cell): void {
    if (cell.batches === 1) onopen(cell.position);
    else
      fly(
        clamp(
          { from: cell.position - cell.size_bytes * 0.1, to: cell.position + cell.size_bytes * 1.1 },
          whole,
          kLeastBytes,
        ),
      );
  }

  /** Moves the mark to the cell before or behind it, and keeps it in sight. */
  function step(by: number): void {
    const now = hit?.cell ?? null;
    const place =
      now === null ? view.from + width(view) / 2 : by > 0 ? now.position + now.size_bytes : now.position - 1;
    if (place < 0 || place >= fileBytes) return;
    if (place < view.from || place >= view.to) show(pan(view, place - (view.from + width(view) / 2), whole));
    drawn = cache?.visible(view, pixels) ?? [];
    const next = hitAt(scene(), place);
    if (next === null) return;
    hover = next.cell.position + Math.min(next.cell.size_bytes / 2, 1);
    hit = next;
    spoken = describe(next);
    draw();
  }

  function onkeydown(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const now = target();
    const middle =
      hit !== null && hit.cell.position < now.to && hit.cell.position >= now.from
        ? hit.cell.position
        : (now.from + now.to) / 2;
    switch (event.key) {
      case '+':
      case '=':
        fly(zoom(now, middle, 0.5, whole, kLeastBytes));
        break;
      case '-':
      case '_':
        fly(zoom(now, middle, 2, whole, kLeastBytes));
        break;
      case '0':
        fly(whole);
        break;
      case 'ArrowLeft':
        fly(pan(now, -width(now) / 4, whole));
        break;
      case 'ArrowRight':
        fly(pan(now, width(now) / 4, whole));
        break;
      case 'Home':
        fly(pan(now, -whole.to, whole));
        break;
      case 'End':
        fly(pan(now, whole.to, whole));
        break;
      case ',':
      case 'p':
        step(-1);
        break;
      case '.':
      case 'n':
        step(1);
        break;
      case 'Enter':
        if (hit !== null) open(hit.cell);
        break;
      default:
        return;
    }
    event.preventDefault();
  }

  function stripTo(event: PointerEvent): void {
    if (event.buttons !== 1) return;
    const left = strip?.getBoundingClientRect().left ?? 0;
    const place = ((event.clientX - left) / Math.max(pixels, 1)) * whole.to;
    show(pan(view, place - (view.from + view.to) / 2, whole));
  }

  function describe(one: Hit): string {
    const { cell, record } = one;
    if (record !== null) {
      const kind =
        record.kind === 'data' ? 'Record' : record.kind === 'tombstone' ? 'Tombstone' : `Marker (${record.kind})`;
      return `${kind} ${offset(record.offset)}, at index ${record.index_in_batch} in the batch at byte ${count(cell.position)}: ${exactBytes(record.size_bytes)}, ${time(record.timestamp_ms)}.`;
    }
    const words = wordsOf(cell.flags);
    const range =
      cell.base === cell.last ? `offset ${offset(cell.base)}` : `offsets ${offset(cell.base)} to ${offset(cell.last)}`;
    const what = cell.batches === 1 ? 'Batch' : `${plural(cell.batches, 'batch', 'batches')} drawn as one cell,`;
    const when = cell.timestamp_ms < 0 ? '' : `, largest timestamp ${time(cell.timestamp_ms)}`;
    return (
      `${what} at byte ${count(cell.position)}: ${exactBytes(cell.size_bytes)}, ${plural(cell.records, 'record')}, ${range}${when}` +
      `${words.length === 0 ? '' : `; ${cell.batches > 1 ? 'includes: ' : ''}${words.join(', ')}`}.${one.header ? ' This part is the batch header.' : ''}`
    );
  }

  const table = $derived.by(() => {
    void round;
    return tableOpen ? cellsInView({ drawn, view }, 100) : { cells: [], more: false };
  });
  const sight = $derived(
    `Bytes ${count(Math.floor(view.from))} to ${count(Math.ceil(view.to))} of ${count(fileBytes)}` +
      (width(view) >= width(whole) ? ': the whole segment.' : `: ${bytes(width(view))} in view.`),
  );
  const zoomed = $derived(width(view) < width(whole));
  const checked = $derived.by(() => {
    void round;
    const from = Math.max(0, Math.floor(view.from));
    const maps = drawn.map((one) => one.map);
    if (maps.length === 0) return '';
    const to = verifiedFrom(maps, from);
    return to >= Math.min(view.to, fileBytes)
      ? 'Every batch in view was checked for corruption.'
      : to <= from
        ? 'Zoom in to verify the checksums in view.'
        : `Checksums were verified up to byte ${count(to)}. Zoom in to verify the rest.`;
  });
</script>

<div class="map" bind:this={host}>
  <div class="tools" role="toolbar" aria-label="Zoom" aria-controls="{id}-canvas">
    <button
      type="button"
      onclick={() => fly(zoom(target(), (target().from + target().to) / 2, 0.5, whole, kLeastBytes))}
      title="Zoom in (+)">+</button
    >
    <button
      type="button"
      disabled={!zoomed}
      onclick={() => fly(zoom(target(), (target().from + target().to) / 2, 2, whole, kLeastBytes))}
      title="Zoom out (-)">−</button
    >
    <button type="button" disabled={!zoomed} onclick={() => fly(whole)} title="Show the whole segment (0)">All</button>
    <span class="sight">{sight}</span>
    <span class="checked">{checked}</span>
    <span class="busy" role="status">{busy ? 'loading…' : ''}</span>
  </div>
  <div class="stage" bind:clientWidth={pixels}>
    <canvas
      bind:this={strip}
      class="strip"
      style:height="{stripHeight}px"
      onpointerdown={stripTo}
      onpointermove={stripTo}
      aria-hidden="true"
    ></canvas>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions, a11y_no_interactive_element_to_noninteractive_role -->
    <canvas
      bind:this={canvas}
      id="{id}-canvas"
      class="main"
      class:hand={zoomed}
      style:height="{mapHeight}px"
      tabindex="0"
      role="application"
      aria-roledescription="segment map"
      aria-label="Segment {base}, batches by byte position. {sight} Press plus or minus to zoom, the arrow keys to pan, comma or period to select the previous or next batch, and Enter to open it. The table below has the same data."
      aria-describedby="{id}-says"
      {onwheel}
      {onpointerdown}
      {onpointermove}
      {onpointerup}
      onpointercancel={(event) => pointers.delete(event.pointerId)}
      onpointerleave={leave}
      {onkeydown}
    ></canvas>
  </div>
  <p class="says" id="{id}-says">
    {#if problem !== null}
      <span class="bad">{problem}</span>
      <button
        type="button"
        onclick={() => {
          cache?.retry();
          problem = null;
          moved();
        }}>Retry</button
      >
    {:else if hit !== null}
      {describe(hit)}
    {:else}
      Each cell is a batch, and its width shows its size. A shorter cell stands for several batches that are too narrow
      to draw. The blue marks show where the offset index points. Scroll or press + and − to zoom, drag to pan, and
      click a batch to open it.
    {/if}
  </p>
  <p class="visually-hidden" aria-live="polite">{spoken}</p>
  <Legend kinds={[look, 'control', 'aborted', 'tombstone', 'damaged']} />
  <details bind:open={tableOpen}>
    <summary>Show the batches in view as a table</summary>
    {#if tableOpen}
      <div class="scroll">
        <table>
          <thead>
            <tr>
              <th scope="col" class="number">position</th>
              <th scope="col" class="number">bytes</th>
              <th scope="col" class="number">batches</th>
              <th scope="col" class="number">records</th>
              <th scope="col" class="number">first offset</th>
              <th scope="col" class="number">last offset</th>
              <th scope="col">largest timestamp</th>
              <th scope="col">flags</th>
            </tr>
          </thead>
          <tbody>
            {#each table.cells as cell (cell.position)}
              <tr>
                <td class="number"
                  ><button type="button" class="link" onclick={() => open(cell)}>{count(cell.position)}</button></td
                >
                <td class="number">{count(cell.size_bytes)}</td>
                <td class="number">{count(cell.batches)}</td>
                <td class="number">{count(cell.records)}</td>
                <td class="number">{offset(cell.base)}</td>
                <td class="number">{offset(cell.last)}</td>
                <td>{cell.timestamp_ms < 0 ? '–' : time(cell.timestamp_ms)}</td>
                <td>{cell.batches > 1 && cell.flags !== 0 ? 'includes: ' : ''}{wordsOf(cell.flags).join(', ')}</td>
              </tr>
            {/each}
          </tbody>
        </table>
      </div>
      {#if table.more}<p>Only the first 100 rows are listed. Zoom in to see the rest.</p>{/if}
    {/if}
  </details>
</div>

<style>
  .map {
    display: grid;
    gap: 6px;
    min-width: 0;
  }
  .tools {
    display: flex;
    align-items: center;
    gap: 6px;
    flex-wrap: wrap;
  }
  .tools button {
    min-width: 32px;
  }
  .sight {
    color: var(--ink-2);
    margin-left: 6px;
  }
  .checked {
    color: var(--ink-3);
  }
  .busy {
    color: var(--ink-3);
    min-width: 60px;
  }
  .stage {
    min-width: 0;
  }
  canvas {
    display: block;
    width: 100%;
  }
  .strip {
    cursor: ew-resize;
    touch-action: none;
    margin-bottom: 6px;
  }
  .main {
    touch-action: pan-y;
    cursor: pointer;
  }
  .main.hand {
    touch-action: none;
  }
  .main:focus-visible {
    outline: 2px solid var(--focus);
    outline-offset: 3px;
  }
  .says {
    margin: 0;
    min-height: 2.9em;
  }
  .bad {
    color: var(--damaged-ink);
  }
  .scroll {
    overflow: auto;
    max-height: 420px;
  }
  table {
    border-collapse: collapse;
  }
  th,
  td {
    padding: 2px 12px 2px 0;
    text-align: left;
    white-space: nowrap;
  }
  .number {
    text-align: right;
  }
  .link {
    border: 0;
    background: none;
    padding: 0;
    color: var(--link);
    text-decoration: underline;
    font: inherit;
    cursor: pointer;
  }
</style>
