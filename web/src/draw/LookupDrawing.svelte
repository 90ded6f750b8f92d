<script lang="ts">
  // A look-up: its steps as the engine took them, beside the segments, the index and the bytes that they touched.
  import type * as api from '../lib/api';
  import { count, exactBytes, offset, plural } from '../lib/format';
  import ProbeDrawing from './ProbeDrawing.svelte';
  import { probesOf } from './probes';
  import SegmentStrip from './SegmentStrip.svelte';

  interface Props {
    lookup: api.Lookup;
    segments: readonly {
      base: string;
      next: string;
      size_bytes: number;
      state: api.SegmentState;
      says: string;
      problem?: string | null;
    }[];
    /** How many entries each index has, as far as it is known. */
    entries: { offset: number | null; time: number | null };
    address?: (base: string) => string;
  }
  const { lookup, segments, entries, address }: Props = $props();

  let marked = $state<number | null>(null);
  const most = (kind: api.LookupStepKind): number =>
    Math.max(0, ...lookup.steps.filter((one) => one.kind === kind).map((one) => (one.entry ?? 0) + 1));
  const timeTotal = $derived(Math.max(entries.time ?? 0, most('time_probe')));
  const offsetTotal = $derived(Math.max(entries.offset ?? 0, most('offset_probe')));
  const timeProbes = $derived(probesOf(lookup.steps, 'time_probe', timeTotal));
  const offsetProbes = $derived(probesOf(lookup.steps, 'offset_probe', offsetTotal));
  const fileOf = (kind: api.LookupStepKind): string =>
    lookup.steps.find((one) => one.kind === kind)?.file ?? 'the index';
  // The size of a remote index is not known.
  const among = $derived(lookup.in_remote_storage ? 'among at least' : 'among');
  const scan = $derived(lookup.steps.find((one) => one.kind === 'scan') ?? null);
  const marks = $derived(
    lookup.segment === null || lookup.position === null
      ? []
      : [{ segment: lookup.segment, position: lookup.position, text: offset(lookup.found_offset) }],
  );
  const titles: Record<api.LookupStepKind, string> = {
    bounds: 'range check',
    segment: 'segment',
    time_probe: 'time index',
    offset_probe: 'offset index',
    start: 'start',
    scan: 'scan',
    records: 'records',
    answer: 'result',
    catalog: 'remote segment',
    download: 'download',
  };
  // Within its own index, which probe a step is.
  const probeNumber = (step: api.LookupStep): number | null =>
    [...timeProbes, ...offsetProbes].find((one) => one.step === step)?.number ?? null;
</script>

<div class="lookup">
  {#if !lookup.in_remote_storage}<SegmentStrip
      {segments}
      chosen={lookup.segment}
      {marks}
      {...address === undefined ? {} : { address }}
      height={30}
      label="Segments, with the searched segment and the result marked"
    />{/if}
  {#if timeProbes.length > 0}
    <figure>
      <figcaption>
        Binary search in <span class="mono">{fileOf('time_probe')}</span>: {plural(timeProbes.length, 'probe')}
        {among}
        {plural(timeTotal, 'entry', 'entries')}
      </figcaption>
      <ProbeDrawing probes={timeProbes} total={timeTotal} file={fileOf('time_probe')} byTime={true} />
    </figure>
  {/if}
  {#if offsetProbes.length > 0}
    <figure>
      <figcaption>
        Binary search in <span class="mono">{fileOf('offset_probe')}</span>: {plural(offsetProbes.length, 'probe')}
        {among}
        {plural(offsetTotal, 'entry', 'entries')}
      </figcaption>
      <ProbeDrawing probes={offsetProbes} total={offsetTotal} file={fileOf('offset_probe')} byTime={false} {marked} />
    </figure>
  {/if}
  {#if scan !== null && scan.from_position !== null && scan.to_position !== null}
    <figure>
      <figcaption>
        Scan of the batch headers in the .log file: {plural(scan.batches ?? 0, 'batch', 'batches')} in bytes {count(
          scan.from_position,
        )} to {count(scan.to_position)}{lookup.found ? '. The blue batch is the result.' : ''}
      </figcaption>
      <div class="scan" aria-hidden="true">
        {#each { length: Math.min(scan.batches ?? 1, 200) } as _, i (i)}<span class:last={i === (scan.batches ?? 1) - 1}
          ></span>{/each}
      </div>
    </figure>
  {/if}
  <ol aria-label="Lookup steps">
    {#each lookup.steps as step, i (i)}
      {@const probe = probeNumber(step)}
      <li
        onpointerenter={() => (marked = step.kind === 'offset_probe' ? probe : null)}
        onpointerleave={() => (marked = null)}
      >
        <span class="count">{i + 1}</span>
        <span class="kind"
          >{titles[step.kind]}{#if probe !== null}<span class="probe">{probe}</span>{/if}</span
        >
        <span class="says">{step.says}</span>
        <span class="cost" data-from="The bytes that this step read{step.file === null ? '' : ` from ${step.file}`}."
          >{step.bytes === 0 ? '' : exactBytes(step.bytes)}</span
        >
      </li>
    {/each}
  </ol>
</div>

<style>
  .lookup {
    display: grid;
    gap: 12px;
    min-width: 0;
  }
  figure {
    display: grid;
    gap: 6px;
    min-width: 0;
  }
  figcaption {
    color: var(--ink-2);
    overflow-wrap: anywhere;
  }
  .scan {
    display: flex;
    gap: 1px;
    height: 20px;
  }
  .scan span {
    flex: 1 1 0;
    min-width: 1px;
    max-width: 60px;
    background: var(--closed);
  }
  .scan .last {
    background: var(--link);
  }
  li {
    display: grid;
    grid-template-columns: 2em 9em minmax(0, 1fr) auto;
    gap: 2px 10px;
    padding: 3px 0;
    border-bottom: 1px solid var(--line);
  }
  li:hover {
    background: var(--ground-2);
  }
  .count {
    color: var(--ink-3);
    text-align: right;
  }
  .kind {
    color: var(--ink-2);
  }
  .probe {
    display: inline-block;
    min-width: 16px;
    margin-left: 6px;
    padding: 0 3px;
    border-radius: 8px;
    background: var(--link);
    color: var(--ground);
    font-size: 11px;
    line-height: 16px;
    text-align: center;
  }
  .says {
    overflow-wrap: anywhere;
  }
  .cost {
    color: var(--ink-2);
    white-space: nowrap;
  }
  @media (max-width: 640px) {
    li {
      grid-template-columns: 2em minmax(0, 1fr) auto;
    }
    .says {
      grid-column: 2 / 4;
      grid-row: 2;
    }
  }
</style>
