<!-- One segment to scale, down to the byte. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import SegmentMap from '../../draw/SegmentMap.svelte';
  import { width } from '../../draw/span';
  import type * as api from '../../lib/api';
  import { count, exactBytes, bytes, offsets, plural, time } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { go, setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { numberOf, segmentOf, staleIn } from './choose';
  import SegmentChooser from './SegmentChooser.svelte';

  const { shown, query, reload }: { shown: api.Partition; query: Query; reload: () => void } = $props();

  const segment = $derived(segmentOf(shown, query));
  const position = $derived(numberOf(query, 'position'));
  const to = (parameters: Record<string, string | number>): string =>
    href(['topics', shown.topic, shown.partition], parameters);
  const damage = $derived(
    segment === null ? [] : shown.damage.filter((one) => one.file.includes(segment.base.padStart(20, '0'))),
  );
  const sections = gradually(() => 1, 1);
  let map = $state<SegmentMap>();
</script>

{#if segment === null}
  <Sentence text="This partition has no segments." />
{:else}
  <section class="section" aria-labelledby="chosen">
    <h2 id="chosen" class="visually-hidden">Choose a segment</h2>
    <SegmentChooser {shown} chosen={segment.base} tab="map" />
  </section>
  {#if sections.made >= 1}
    <section class="section" aria-labelledby="map">
      <div class="section-head">
        <h2 id="map" class="mono">{segment.base.padStart(20, '0')}.log</h2>
        <Badge kind={segment.state} />
        <span
          ><From of="The length of the .log file: {exactBytes(segment.size_bytes)}.">{bytes(segment.size_bytes)}</From
          ></span
        >
        <span
          ><From of="From the base offset in the file name to the offset of the last record."
            >{offsets(segment.base, segment.next)}</From
          ></span
        >
        <span
          ><From of="The number of 8-byte entries in the .index file."
            >{segment.offset_index_entries === null
              ? 'no index'
              : plural(segment.offset_index_entries, 'index entry', 'index entries')}</From
          ></span
        >
        <a class="right" href={to({ tab: 'index', segment: segment.base })}>Index entries</a>
      </div>
      <Sentence text={segment.says} />
      {#if segment.size_bytes === 0}
        <Sentence text="No batches have been written to this segment yet." />
      {:else}
        <SegmentMap
          bind:this={map}
          topic={shown.topic}
          partition={shown.partition}
          base={segment.base}
          fileBytes={segment.size_bytes}
          look={segment.state}
          from={numberOf(query, 'from')}
          to={numberOf(query, 'to')}
          chosen={position}
          onopen={(at) => go(to({ tab: 'batch', segment: segment.base, position: at }))}
          onread={(met) => {
            // A large log is not checked as a whole: the map may be the first to know.
            if (met.some((one) => !damage.some((known) => known.position === one.position))) reload();
          }}
          onmoved={(view) => {
            const whole = width(view) >= segment.size_bytes;
            // What is stale stays in the address until somebody moves, and with it the note that says so.
            if (whole && staleIn(shown, 'map', query).length > 0) return;
            setQuery({
              segment: segment.base,
              from: whole ? null : Math.floor(view.from),
              to: whole ? null : Math.ceil(view.to),
            });
          }}
        />
      {/if}
      {#each damage as one, i (i)}
        <Note kind="damaged">
          <p>
            {#if one.position !== null}
              Byte {count(one.position)}:
            {/if}
            {one.says}
          </p>
          {#if one.position !== null}
            <p>
              <button type="button" onclick={() => map?.goTo(one.position ?? 0, one.size_bytes ?? 100)}
                >Show it in the drawing</button
              >
            </p>
          {/if}
        </Note>
      {/each}
      <dl class="facts">
        <div>
          <dt>first timestamp</dt>
          <dd>
            <From of="The largest timestamp in the first batch (its maxTimestamp field)."
              >{time(segment.first_timestamp_ms)}</From
            >
          </dd>
        </div>
        <div>
          <dt>largest timestamp</dt>
          <dd>
            <From of="From the last entry of the .timeindex file and the batches after it."
              >{time(segment.largest_timestamp_ms)}</From
            >
          </dd>
        </div>
        <div>
          <dt>aborted transactions</dt>
          <dd><From of="The number of entries in the .txnindex file.">{count(segment.aborted_transactions)}</From></dd>
        </div>
        <div>
          <dt>deleted by retention</dt>
          <dd>
            <From of="The segment's largest timestamp plus retention.ms, if nothing changes."
              >{segment.state === 'going'
                ? 'at the next check'
                : segment.goes_at_ms === null
                  ? 'not scheduled'
                  : time(segment.goes_at_ms)}</From
            >
          </dd>
        </div>
      </dl>
    </section>
  {/if}
{/if}
