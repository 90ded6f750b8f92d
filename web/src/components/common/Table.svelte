<!-- A dense table that stays quick with any number of rows: only those in sight are in the page, all of one height, columns of fixed
     width so that nothing jumps while numbers change. Arrow keys move from cell to cell (each tells where its number is from), Enter
     opens a row. Rows may arrive later: `row(index)` gives undefined for those, `onneed` says which are in sight. -->
<script lang="ts" generics="T">
  import { onMount, tick, untrack, type Snippet } from 'svelte';
  import { gradually } from '../../lib/gradually.svelte';
  import { go } from '../../lib/navigation.svelte';
  import { moved, visible } from './virtual';

  interface Column {
    id: string;
    label: string;
    /** A CSS width; the one column without takes what is left. */
    width?: string;
    number?: boolean;
    /** Its width on narrow windows; without any they share what there is. */
    narrow?: string;
    /** Not shown on narrow windows. */
    wide?: boolean;
    /** Where its numbers come from: the tip of its head and its cells. */
    from?: string;
    /** Whether its head sorts. */
    sorts?: boolean;
  }

  const {
    label,
    columns,
    total,
    row,
    key,
    cell,
    open,
    onneed,
    sort,
    onsort,
    empty = 'There are no rows.',
    cellFrom,
    selected,
  }: {
    label: string;
    columns: readonly Column[];
    total: number;
    row: (index: number) => T | undefined;
    key: (row: T, index: number) => string | number;
    cell: Snippet<[T, string]>;
    /** The address that a row opens. */
    open?: (row: T) => string;
    onneed?: (from: number, to: number) => void;
    sort?: { id: string; descending: boolean } | undefined;
    onsort?: (id: string) => void;
    empty?: string;
    /** A tip of one cell, where it is more than its column's. */
    cellFrom?: (row: T, id: string) => string | undefined;
    selected?: (row: T) => boolean;
  } = $props();

  let table = $state<HTMLTableElement>();
  let body = $state<HTMLTableSectionElement>();
  let narrow = $state(false);
  let rowHeight = $state(26);
  let above = $state(0);
  let windowHeight = $state(800);
  let at = $state({ row: 0, column: 0 });

  const shown = $derived(columns.filter((column) => !narrow || column.wide !== true));
  const inSight = $derived(visible(total, rowHeight, above, windowHeight));
  const cursor = $derived({
    row: Math.max(0, Math.min(at.row, total - 1)),
    column: Math.min(at.column, shown.length - 1),
  });
  // Tab finds a way in, even where the cursor's row was scrolled out of the page.
  const tabRow = $derived(Math.max(inSight.from, Math.min(cursor.row, inSight.to - 1)));
  // Rows are made from that one outwards: at first, and again after a jump that leaves none of them in sight.
  const kFirstRows = 5;
  // No more are made while they are awaited, since their answer would fill all of them in one task.
  const awaited = $derived(total > 0 && (row(inSight.from) === undefined || row(inSight.to - 1) === undefined));
  const rows = gradually(() => (awaited ? 0 : inSight.to - inSight.from), 5, kFirstRows);
  const span = $derived({
    from: Math.max(inSight.from, tabRow - rows.made),
    to: Math.min(inSight.to, tabRow + rows.made),
  });
  const indexes = $derived.by(() => {
    const list: number[] = [];
    for (let index = span.from; index < span.to; index += 1) list.push(index);
    return list;
  });

  function measure(): void {
    if (body === undefined || table === undefined) return;
    const style = getComputedStyle(table);
    const height = parseFloat(style.getPropertyValue('--row'));
    if (height > 0) rowHeight = height;
    narrow = matchMedia('(max-width: 640px)').matches;
    const top = body.getBoundingClientRect().top;
    const before = inSight;
    above = -top;
    windowHeight = innerHeight;
    if (inSight.from >= before.to || inSight.to <= before.from) rows.made = kFirstRows;
  }

  onMount(() => {
    let frame = 0;
    const soon = (): void => {
      if (frame === 0)
        frame = requestAnimationFrame(() => {
          frame = 0;
          measure();
        });
    };
    measure();
    addEventListener('scroll', soon, { passive: true });
    addEventListener('resize', soon);
    const observer = new ResizeObserver(soon);
    observer.observe(document.body);
    return () => {
      cancelAnimationFrame(frame);
      removeEventListener('scroll', soon);
      removeEventListener('resize', soon);
      observer.disconnect();
    };
  });

  $effect(() => {
    const { from, to } = inSight;
    if (onneed !== undefined && to > from) untrack(() => onneed(from, to));
  });

  async function focusCell(): Promise<void> {
    if (body === undefined) return;
    const top = body.getBoundingClientRect().top + cursor.row * rowHeight;
    const head = rowHeight * 2;
    if (top < head) scrollBy({ top: top - head });
    else if (top + rowHeight > innerHeight) scrollBy({ top: top + rowHeight - innerHeight + 4 });
    measure();
    await tick();
    const target = body.querySelector(`[data-cell="${cursor.row}-${cursor.column}"]`);
    if (target instanceof HTMLElement) target.focus({ preventScroll: true });
  }

  function keydown(event: KeyboardEvent): void {
    if (
      event.altKey ||
      event.metaKey ||
      (event.target instanceof Element && event.target.closest('button, input, select') !== null)
    )
      return;
    if (event.key === 'Enter') {
      const item = row(cursor.row);
      if (item === undefined || open === undefined) return;
      event.preventDefault();
      go(open(item));
      return;
    }
    const page = Math.max(1, Math.floor(innerHeight / rowHeight) - 4);
    const next = moved(event.key, cursor, { rows: total, columns: shown.length }, page, event.ctrlKey);
    if (next === null) return;
    event.preventDefault();
    at = next;
    void focusCell();
  }

  function click(event: MouseEvent, item: T): void {
    if (open === undefined || event.defaultPrevented || event.button !== 0) return;
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    if (event.target instanceof Element && event.target.closest('a, button, input') !== null) return;
    if (getSelection()?.isCollapsed === false) return;
    go(open(item));
  }

  function focused(event: FocusEvent): void {
    const target = event.target instanceof Element ? event.target.closest('[data-cell]') : null;
    const [r, c] = (target?.getAttribute('data-cell') ?? '').split('-').map(Number);
    if (r !== undefined && c !== undefined && !Number.isNaN(r)) at = { row: r, column: c };
  }

  const tipOf = (item: T, column: Column): string | undefined => cellFrom?.(item, column.id) ?? column.from;
</script>

<!-- svelte-ignore a11y_no_noninteractive_element_to_interactive_role (a table whose cells take the arrow keys is a grid) -->
<table
  bind:this={table}
  role="grid"
  aria-label={label}
  aria-rowcount={total + 1}
  aria-colcount={shown.length}
  tabindex="-1"
  onkeydown={keydown}
  onfocusin={focused}
>
  <colgroup>
    {#each shown as column (column.id)}<col style:width={narrow ? column.narrow : column.width} />{/each}
  </colgroup>
  <thead>
    <tr aria-rowindex="1">
      {#each shown as column (column.id)}
        <th
          scope="col"
          class:number={column.number}
          aria-sort={sort?.id === column.id ? (sort.descending ? 'descending' : 'ascending') : undefined}
        >
          {#if column.sorts === true && onsort !== undefined}
            <button type="button" class="plain" data-from={column.from} onclick={() => onsort(column.id)}>
              {column.label}<span class="arrow" aria-hidden="true"
                >{sort?.id === column.id ? (sort.descending ? ' ▾' : ' ▴') : ''}</span
              >
            </button>
          {:else}
            <span data-from={column.from}>{column.label}</span>
          {/if}
        </th>
      {/each}
    </tr>
  </thead>
  <tbody bind:this={body}>
    {#if span.from > 0}<tr class="space" aria-hidden="true"
        ><td colspan={shown.length} style:height="{span.from * rowHeight}px"></td></tr
      >{/if}
    {#each indexes as index (index)}
      {@const item = row(index)}
      <!-- svelte-ignore a11y_click_events_have_key_events (the table's own keys do this) -->
      <tr
        aria-rowindex={index + 2}
        aria-selected={item !== undefined && selected !== undefined ? selected(item) : undefined}
        class:opens={open !== undefined && item !== undefined}
        data-key={item === undefined ? undefined : key(item, index)}
        onclick={(event) => {
          if (item !== undefined) click(event, item);
        }}
      >
        {#each shown as column, place (column.id)}
          <td
            class:number={column.number}
            tabindex={tabRow === index && cursor.column === place ? 0 : -1}
            data-cell="{index}-{place}"
            data-from={item === undefined ? undefined : tipOf(item, column)}
          >
            {#if item !== undefined}{@render cell(item, column.id)}{:else if place === 0}<span class="quiet">…</span
              >{/if}
          </td>
        {/each}
      </tr>
    {/each}
    {#if span.to < total}<tr class="space" aria-hidden="true"
        ><td colspan={shown.length} style:height="{(total - span.to) * rowHeight}px"></td></tr
      >{/if}
    {#if total === 0}<tr class="none"><td colspan={shown.length}>{empty}</td></tr>{/if}
  </tbody>
</table>

<style>
  /* Its text lines up with what is above and below; the colour of a row reaches further. */
  table {
    width: calc(100% + 16px);
    margin: 0 -8px;
    table-layout: fixed;
    border-collapse: separate;
    border-spacing: 0;
  }
  th {
    position: sticky;
    top: 0;
    z-index: 2;
    height: var(--row);
    padding: 0 8px;
    overflow: hidden;
    background: var(--ground);
    border-bottom: 1px solid var(--line-strong);
    color: var(--ink-2);
    font-size: var(--text-small);
    font-weight: 500;
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  th button {
    font-size: inherit;
    font-weight: inherit;
    color: inherit;
    line-height: inherit;
    text-decoration: none;
    vertical-align: baseline;
    cursor: pointer;
  }
  th button:hover:not(:disabled) {
    background: none;
    color: var(--ink);
  }
  th[aria-sort] {
    color: var(--ink);
  }
  th.number,
  td.number {
    text-align: right;
  }
  td {
    height: var(--row);
    padding: 0 8px;
    overflow: hidden;
    border-bottom: 1px solid var(--line);
    text-overflow: ellipsis;
    white-space: nowrap;
    cursor: inherit;
  }
  td:focus-visible {
    outline-offset: -2px;
  }
  tr.opens {
    cursor: pointer;
  }
  tr.opens:hover td {
    background: var(--ground-2);
  }
  tr[aria-selected='true'] td {
    background: var(--select);
  }
  tr.space td {
    padding: 0;
    border: 0;
  }
  tr.none td {
    height: auto;
    padding: 8px;
    color: var(--ink-2);
    white-space: normal;
  }
  @media (max-width: 640px) {
    table {
      width: calc(100% + 10px);
      margin: 0 -5px;
    }
    th,
    td {
      padding: 0 5px;
    }
  }
</style>
