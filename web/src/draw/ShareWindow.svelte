<!-- One share partition: the records from its start offset to the last delivered one, by delivery state. -->
<script lang="ts">
  import { clock } from '../lib/about.svelte';
  import type { DeliveryState, SharePartition, ShareRange } from '../lib/api';
  import { count, duration, offset, plural } from '../lib/format';
  import { href } from '../lib/router';
  import { layOutWindow } from './share';

  const { partition }: { partition: SharePartition } = $props();

  const states: DeliveryState[] = ['available', 'acquired', 'acknowledged', 'archiving', 'archived'];
  const drawn = $derived(layOutWindow(partition));
  const name = $derived(`${partition.topic}-${partition.partition}`);
  const present = $derived(states.filter((state) => (drawn?.totals[state] ?? 0n) > 0n));
  const later = $derived(
    drawn === null || partition.log_end === null || partition.omitted_ranges > 0
      ? 0n
      : BigInt(partition.log_end) - drawn.end,
  );
  let listed = $state(false);

  function describe(range: ShareRange): string {
    const offsets =
      range.first_offset === range.last_offset
        ? offset(range.first_offset)
        : `${offset(range.first_offset)} to ${offset(range.last_offset)}`;
    const lock =
      range.lock_expires_ms === null
        ? ''
        : ` by ${range.member ?? ''} for another ${duration(Math.max(0, range.lock_expires_ms - clock.now))}`;
    return `${offsets}: ${range.state}${lock}, delivered ${plural(range.delivery_count, 'time')}`;
  }
</script>

<div class="partition" role="group" aria-label="Share partition {name}">
  <div class="head">
    <a href={href(['topics', partition.topic, partition.partition])}>{name}</a>
    {#if partition.lag !== null}<span class="quiet">lag {offset(partition.lag)}</span>{/if}
    {#each present as state (state)}
      <span class="total"><span class="swatch {state}"></span>{count(drawn?.totals[state] ?? 0n)} {state}</span>
    {/each}
  </div>
  {#if drawn === null}
    <p class="quiet">No member has fetched yet. share.auto.offset.reset will choose the start offset.</p>
  {:else}
    {#if drawn.pieces.length > 0}
      <div class="axis" role="img" aria-label="Offsets from {offset(String(drawn.start))} on, by delivery state">
        {#each drawn.pieces as piece, index (index)}
          <span
            class="piece {piece.range.state}"
            style:left="{piece.left}%"
            style:width="{piece.width}%"
            data-from={describe(piece.range)}
          ></span>
        {/each}
      </div>
    {/if}
    <div class="ends quiet small">
      <span>start offset {offset(String(drawn.start))}{drawn.pieces.length === 0 ? ', nothing in flight' : ''}</span>
      {#if drawn.pieces.length > 0}
        <span>
          {offset(String(drawn.end - 1n))}{later > 0n ? `, then ${count(later)} more in the log` : ''}
          {#if partition.omitted_ranges > 0}({plural(partition.omitted_ranges, 'later range')} not shown){/if}
        </span>
      {/if}
    </div>
    {#if drawn.pieces.length > 0}
      <details bind:open={listed}>
        <summary class="small">{plural(drawn.pieces.length, 'range')}</summary>
        {#if listed}
          <ul class="small">
            {#each partition.ranges as range, index (index)}<li>{describe(range)}</li>{/each}
          </ul>
        {/if}
      </details>
    {/if}
  {/if}
</div>

<style>
  .partition {
    display: flex;
    flex-direction: column;
    gap: 4px;
    padding: 8px 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  .head,
  .ends {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 16px;
  }
  .head a {
    text-decoration: underline;
  }
  .ends {
    justify-content: space-between;
  }
  .total {
    display: inline-flex;
    align-items: center;
    gap: 6px;
  }
  .swatch {
    width: 22px;
    height: 12px;
  }
  .axis {
    position: relative;
    height: 22px;
    overflow: hidden;
    border: 1px dashed var(--line-strong);
  }
  .piece {
    position: absolute;
    inset-block: 0;
    min-width: 2px;
    box-shadow: inset -1px 0 var(--ground);
  }
  summary {
    padding: 4px 0;
    cursor: pointer;
  }
  /* Each state also has a pattern, for readers who cannot tell the colours apart. */
  .available {
    background: repeating-linear-gradient(135deg, var(--going) 0 3px, var(--going-soft) 3px 6px);
  }
  .acquired {
    background: var(--active);
  }
  .acknowledged {
    background: radial-gradient(var(--control-soft) 1px, var(--control) 1.5px) 0 0 / 5px 5px;
  }
  .archiving {
    background: repeating-linear-gradient(90deg, var(--tombstone) 0 3px, var(--tombstone-soft) 3px 5px);
  }
  .archived {
    background: repeating-linear-gradient(0deg, var(--aborted) 0 3px, var(--aborted-soft) 3px 5px);
  }
</style>
