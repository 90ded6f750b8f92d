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
  <Sentence text="There is no segment to look into." />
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
          ><From of="The base offset in the file's name, and that of its last record."
            >{offsets(segment.base, segment.next)}</From
          ></span
        >
        <span
          ><From of="Entries of the .index file: its size divided by 8."
            >{segment.offset_index_entries === null
              ? 'no index'
              : plural(segment.offset_index_entries, 'index entry', 'index entries')}</From
          ></span
        >
        <a class="right" href={to({ tab: 'index', segment: segment.base })}>Index entries</a>
      </div>
      <Sentence text={segment.says} />
      {#if segment.size_bytes === 0}
        <Sentence text="It is empty: no batch has been written to it yet." />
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
            <From of="The largest timestamp of its first batch: maxTimestamp in the header."
              >{time(segment.first_timestamp_ms)}</From
            >
          </dd>
        </div>
        <div>
          <dt>largest timestamp</dt>
          <dd>
            <From of="The last entry of the .timeindex file, and the batches behind it."
              >{time(segment.largest_timestamp_ms)}</From
            >
          </dd>
        </div>
        <div>
          <dt>aborted transactions</dt>
          <dd><From of="Entries of the .txnindex file.">{count(segment.aborted_transactions)}</From></dd>
        </div>
        <div>
          <dt>retention takes it</dt>
          <dd>
            <From of="Its largest timestamp plus retention.ms, should nothing change."
              >{segment.state === 'going'
                ? 'at the next check'
                : segment.goes_at_ms === null
                  ? 'not foreseen'
                  : time(segment.goes_at_ms)}</From
            >
          </dd>
        </div>
      </dl>
    </section>
  {/if}
{/if}
