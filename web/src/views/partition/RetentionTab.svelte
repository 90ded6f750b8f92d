<!-- What retention makes of each segment, and what it would make of it under other settings. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Badge from '../../components/common/Badge.svelte';
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import Table from '../../components/common/Table.svelte';
  import Legend from '../../draw/Legend.svelte';
  import SegmentStrip from '../../draw/SegmentStrip.svelte';
  import { clock, subject } from '../../lib/about.svelte';
  import * as api from '../../lib/api';
  import {
    ago,
    bytes,
    capital,
    count,
    duration,
    exactBytes,
    isNever,
    offset,
    plural,
    settingFrom,
    settingMeans,
    time,
  } from '../../lib/format';
  import { gradually } from '../../lib/gradually.svelte';
  import { loader } from '../../lib/loader.svelte';
  import { setQuery } from '../../lib/navigation.svelte';
  import { href, type Query } from '../../lib/router';
  import { lossesOf } from './losses';
  import { placeOf, valueAt } from './slider';

  const { shown, query }: { shown: api.Partition; query: Query } = $props();

  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const longOf = (name: string): string | undefined =>
    /^-?\d{1,18}$/.test(query[name] ?? '') ? query[name] : undefined;
  const whatMs = $derived(longOf('retention_ms'));
  const whatBytes = $derived(longOf('retention_bytes'));
  const whatLater = $derived(longOf('later_ms'));
  const whatPolicy = $derived(query['policy']);
  const startMs = untrack(() => shown.now_ms);
  // Asked again with each look at the directory: sizes, settings and the time all change verdicts.
  const answer = loader((signal) => {
    void shown.now_ms;
    return api.retention(
      {
        topic,
        partition,
        ...(whatMs === undefined ? {} : { retention_ms: whatMs }),
        ...(whatBytes === undefined ? {} : { retention_bytes: whatBytes }),
        ...(whatPolicy === undefined ? {} : { cleanup_policy: whatPolicy }),
        ...(whatLater === undefined ? {} : { at_ms: startMs + Number(whatLater) }),
      },
      signal,
    );
  });
  const settings = $derived(shown.settings.map((one) => one.value).join());
  const kept = loader((signal) => {
    void settings;
    return api.retention({ topic, partition }, signal);
  });
  const shownNow = $derived(answer.value);
  const sections = gradually(() => (shownNow === null ? 0 : 2), 1);
  const asks = $derived(
    whatMs !== undefined || whatBytes !== undefined || whatLater !== undefined || whatPolicy !== undefined,
  );

  const kLeastMs = 1000;
  const kMostMs = 366 * 86_400_000;
  const kLeastBytes = 1024;
  // Of the first look, or the slider would creep as the log grows.
  const mostBytes = untrack(() => Math.max(1024 * 1024, shown.size_bytes * 4, shown.tiered ? 2 ** 44 : 0));
  // The last place of each slider is "no limit".
  const kSteps = 1000;
  /** An answer has no more. */
  const kMostVerdicts = 2000;
  const place = (value: string | undefined, least: number, most: number): number =>
    value === undefined || Number(value) < 0 ? kSteps : Math.round(placeOf(Number(value), least, most) * (kSteps - 1));
  const valueOf = (step: number, least: number, most: number): string =>
    step >= kSteps ? '-1' : String(valueAt(step / (kSteps - 1), least, most));

  let timer: ReturnType<typeof setTimeout> | undefined;
  function later(changes: Record<string, string | null>): void {
    clearTimeout(timer);
    timer = setTimeout(() => setQuery(changes), 120);
  }

  const msNow = $derived(whatMs ?? kept.value?.retention_ms.value ?? '-1');
  const bytesNow = $derived(whatBytes ?? kept.value?.retention_bytes.value ?? '-1');
  let msTyped = $state<string | null>(null);
  let bytesTyped = $state<string | null>(null);
  let laterTyped = $state<string | null>(null);
  const msShown = $derived(msTyped ?? msNow);
  const bytesShown = $derived(bytesTyped ?? bytesNow);
  const laterShown = $derived(laterTyped ?? whatLater ?? '0');
  $effect(() => {
    void [whatMs, whatBytes, whatLater];
    untrack(() => {
      msTyped = null;
      bytesTyped = null;
      laterTyped = null;
    });
  });

  const drawn = $derived(
    (shownNow?.verdicts ?? []).map((one) => ({
      base: one.base,
      next: one.next,
      size_bytes: one.size_bytes,
      state: one.goes ? ('going' as const) : one.active ? ('active' as const) : ('closed' as const),
      says: one.says,
    })),
  );
  const now = $derived(
    shownNow?.what_if === true && whatLater !== undefined
      ? shownNow.now_ms
      : subject.isBroker
        ? clock.now
        : (shownNow?.now_ms ?? 0),
  );
  const groups = $derived(lossesOf(shown.groups, shownNow?.verdicts ?? [], shownNow?.tiered ?? null));
  const tiered = $derived(shownNow?.tiered ?? null);
  const losers = $derived(groups.filter((one) => one.lost > 0n).length);
  const rules: Record<string, string> = $derived({
    none: 'kept',
    log_start: 'below log start',
    size: tiered === null ? 'retention.bytes' : 'local size limit',
    time: tiered === null ? 'retention.ms' : 'local age limit',
  });
  /** The columns beside it tell what becomes of the segment, and when: here is the reason alone. */
  const whyOf = (one: api.SegmentVerdict): string => {
    const why = one.says
      .replace(/^This segment (is kept|will be deleted): /, '')
      .replace(/ It will be deleted (in|once|from) .*$/, '');
    return capital(why);
  };
  const to = (parameters: Record<string, string | number>): string => href(['topics', topic, partition], parameters);
</script>

{#if answer.error !== null}<Problem error={answer.error} stale={shownNow !== null} retry={() => answer.reload()} />{/if}
{#if shownNow !== null}
  <section class="section" aria-labelledby="verdict">
    <div class="section-head">
      <h2 id="verdict">{shownNow.what_if ? 'What retention would do' : 'What retention does'}</h2>
      {#if shownNow.what_if}<Badge
          kind={null}
          text="preview only"
          from="The values below are only a preview. The topic's settings have not changed."
        />{/if}
    </div>
    <Sentence text={shownNow.says} />
    <SegmentStrip
      segments={drawn}
      label="Segments, with those to be deleted marked"
      address={(base) => to({ tab: 'map', segment: base })}
    />
    <Legend kinds={['active', 'closed', 'going']} />
    <dl class="facts">
      <div>
        <dt>deleted {tiered === null ? '' : 'locally '}at the next check</dt>
        <dd>
          <From of="Computed by the same code that the broker uses for retention."
            >{plural(shownNow.goes_segments, 'segment')}</From
          >
        </dd>
      </div>
      <div>
        <dt>bytes</dt>
        <dd><From of={exactBytes(shownNow.goes_bytes)}>{bytes(shownNow.goes_bytes)}</From></dd>
      </div>
      <div>
        <dt>offsets</dt>
        <dd><From of="The number of offsets in these segments.">{count(shownNow.goes_records)}</From></dd>
      </div>
      <div>
        <dt>checked every</dt>
        <dd>
          <From of="log.retention.check.interval.ms: {shownNow.check_interval_ms}"
            >{isNever(shownNow.check_interval_ms) ? 'never' : duration(shownNow.check_interval_ms)}</From
          >
        </dd>
      </div>
      {#each [shownNow.retention_ms, shownNow.retention_bytes, shownNow.cleanup_policy] as one (one.name)}
        <div>
          <dt>{one.name}, {one.source}</dt>
          <dd>
            <From of="{one.name} = {one.value}, from: {settingFrom(one)}. {one.says}"
              >{settingMeans(one.name, one.value) ?? one.value}</From
            >
          </dd>
        </div>
      {/each}
    </dl>
  </section>

  {#if tiered !== null}
    <section class="section" aria-labelledby="remote-retention">
      <h2 id="remote-retention">In remote storage</h2>
      <Sentence text={tiered.says} />
      <dl class="facts">
        <div>
          <dt>remote size</dt>
          <dd><From of="The size of the copied segments.">{bytes(tiered.remote_bytes)}</From></dd>
        </div>
        <div>
          <dt>deleted remotely</dt>
          <dd>
            <From of="Computed by the same code that the leader uses for remote retention."
              >{plural(tiered.goes_segments, 'segment')}, {bytes(tiered.goes_bytes)}</From
            >
          </dd>
        </div>
        <div>
          <dt>log start afterwards</dt>
          <dd><From of="The records from this offset on stay readable.">{offset(tiered.new_log_start)}</From></dd>
        </div>
        {#each [['local.retention.ms', tiered.local_retention_ms], ['local.retention.bytes', tiered.local_retention_bytes]] as const as [name, value] (name)}
          <div>
            <dt>{name} in effect</dt>
            <dd>
              <From of="It limits only the copy on the broker’s disk.">{settingMeans(name, value) ?? value}</From>
            </dd>
          </div>
        {/each}
      </dl>
    </section>
  {/if}

  {#if sections.made >= 1}
    <section class="section" aria-labelledby="what-if">
      <div class="section-head">
        <h2 id="what-if">What if</h2>
        <span class="quiet">Try other values here. The topic's settings do not change.</span>
        <button
          type="button"
          class="right"
          disabled={!asks}
          onclick={() => setQuery({ retention_ms: null, retention_bytes: null, later_ms: null, policy: null })}
          >Reset</button
        >
      </div>
      <div class="sliders">
        <label for="what-ms">retention.ms</label>
        <input
          id="what-ms"
          type="range"
          min="0"
          max={kSteps}
          value={place(msShown, kLeastMs, kMostMs)}
          aria-valuetext={Number(msShown) < 0 ? 'no limit' : duration(Number(msShown))}
          oninput={(event) => {
            msTyped = valueOf(Number(event.currentTarget.value), kLeastMs, kMostMs);
            later({ retention_ms: msTyped });
          }}
        />
        <output for="what-ms">{Number(msShown) < 0 ? 'no limit' : duration(Number(msShown))}</output>
        <label for="what-bytes">retention.bytes</label>
        <input
          id="what-bytes"
          type="range"
          min="0"
          max={kSteps}
          value={place(bytesShown, kLeastBytes, mostBytes)}
          aria-valuetext={Number(bytesShown) < 0 ? 'no limit' : bytes(Number(bytesShown))}
          oninput={(event) => {
            bytesTyped = valueOf(Number(event.currentTarget.value), kLeastBytes, mostBytes);
            later({ retention_bytes: bytesTyped });
          }}
        />
        <output for="what-bytes">{Number(bytesShown) < 0 ? 'no limit' : bytes(Number(bytesShown))}</output>
        <label for="what-later">time of the check</label>
        <input
          id="what-later"
          type="range"
          min="0"
          max={kSteps}
          value={Number(laterShown) <= 0 ? 0 : Math.round(placeOf(Number(laterShown), 60_000, kMostMs) * kSteps)}
          aria-valuetext={Number(laterShown) <= 0 ? 'now' : `in ${duration(Number(laterShown))}`}
          oninput={(event) => {
            const step = Number(event.currentTarget.value);
            laterTyped = step === 0 ? '0' : String(valueAt(step / kSteps, 60_000, kMostMs));
            later({ later_ms: step === 0 ? null : laterTyped });
          }}
        />
        <output for="what-later">{Number(laterShown) <= 0 ? 'now' : `in ${duration(Number(laterShown))}`}</output>
        <label for="what-policy">cleanup.policy</label>
        <select
          id="what-policy"
          value={whatPolicy ?? shownNow.cleanup_policy.value}
          onchange={(event) =>
            setQuery({
              policy: event.currentTarget.value === kept.value?.cleanup_policy.value ? null : event.currentTarget.value,
            })}
        >
          {#each new Set(['delete', 'compact', 'compact,delete', shownNow.cleanup_policy.value]) as one (one)}<option
              value={one}>{one}</option
            >{/each}
        </select>
        <span></span>
      </div>
    </section>
  {/if}

  {#if groups.length > 0}
    <section class="section" aria-labelledby="readers">
      <div class="section-head">
        <h2 id="readers">Groups that read this partition</h2>
        <Sentence
          text={losers === 0
            ? 'The next check will not delete any unread records.'
            : `The next check will delete records that ${plural(losers, 'group')} ${losers === 1 ? 'has' : 'have'} not read.`}
        />
      </div>
      <ul class="readers">
        {#each groups.slice(0, 20) as one, index (index)}
          <li>
            <a href={href(['groups', one.group], { at: `${topic}-${partition}` })}>{one.group}</a>
            {#if one.lost > 0n}<Badge
                kind="going"
                text="loses {plural(one.lost, 'offset')}"
                from="The log start offset after the next check, minus the group's committed offset."
              />{/if}
            <span class="quiet"
              >{one.says}{one.goesAtMs !== null && one.goesAtMs > now
                ? ` If the group does not advance, its next record will be deleted ${ago(one.goesAtMs, now)}.`
                : ''}</span
            >
          </li>
        {/each}
      </ul>
      {#if groups.length > 20}<p class="quiet">
          {plural(groups.length - 20, 'more group')}
          {groups.length === 21 ? 'reads' : 'read'} this partition.
        </p>{/if}
    </section>
  {/if}

  {#if sections.made >= 2}
    <section class="section" aria-labelledby="verdicts">
      <h2 id="verdicts">{tiered === null ? 'Segment by segment' : 'Local segments, one by one'}</h2>
      <Table
        label="Retention by segment"
        columns={[
          { id: 'base', label: 'base offset', width: '120px', number: true },
          { id: 'size', label: 'size', width: '90px', number: true, from: 'The length of the .log file.', wide: true },
          { id: 'verdict', label: 'status', width: '150px' },
          {
            id: 'when',
            label: 'deleted',
            width: '130px',
            number: true,
            from: 'When retention.ms expires the segment, or how much the log must grow before retention.bytes deletes it.',
          },
          { id: 'says', label: 'reason', wide: true },
        ]}
        total={shownNow.verdicts.length}
        row={(i) => shownNow.verdicts[i]}
        key={(one) => one.base}
        cell={verdictCell}
        open={(one) => to({ tab: 'map', segment: one.base })}
        cellFrom={(one, id) =>
          id === 'when' && one.goes_at_ms !== null
            ? `${time(one.goes_at_ms)}. ${one.says}`
            : id === 'size'
              ? exactBytes(one.size_bytes)
              : one.says}
        empty="This partition has no segments."
      />
      {#if shownNow.verdicts.length >= kMostVerdicts && shownNow.verdicts.length < shown.segments_total}<Note
          kind="closed"
          >Only the oldest {count(shownNow.verdicts.length)} of {count(shown.segments_total)} segments are listed.</Note
        >{/if}
    </section>
  {/if}
{:else if answer.error === null}
  <p class="quiet">Loading…</p>
{/if}

{#snippet verdictCell(one: api.SegmentVerdict, id: string)}
  {#if id === 'base'}{offset(one.base)}{:else if id === 'size'}{bytes(
      one.size_bytes,
    )}{:else if id === 'verdict'}{#if one.goes}<Badge
        kind="going"
        text={rules[one.rule] ?? one.rule}
      />{:else if one.active}<Badge kind="active" text="kept" />{:else}<Badge
        kind="closed"
        text="kept"
      />{/if}{:else if id === 'when'}{#if one.goes}next check{:else if one.goes_at_ms !== null}{one.goes_at_ms > now
        ? `in ${duration(one.goes_at_ms - now)}`
        : 'next check'}{:else if one.goes_after_bytes !== null}after {bytes(
        one.goes_after_bytes,
      )}{:else}–{/if}{:else}{whyOf(one)}{/if}
{/snippet}

<style>
  .readers {
    display: grid;
    gap: 4px;
  }
  .readers a {
    margin-right: 4px;
    text-decoration: underline;
  }
  .sliders {
    display: grid;
    grid-template-columns: max-content minmax(80px, 520px) minmax(7em, max-content);
    gap: 6px 14px;
    align-items: center;
  }
  .sliders input {
    padding: 0;
    accent-color: var(--link);
    min-width: 0;
  }
  .sliders select {
    justify-self: start;
  }
  .sliders label {
    color: var(--ink-2);
  }
  @media (max-width: 640px) {
    .sliders {
      grid-template-columns: minmax(0, 1fr) 6.5em;
    }
    .sliders label {
      grid-column: 1 / 3;
      margin-bottom: -6px;
    }
  }
</style>
