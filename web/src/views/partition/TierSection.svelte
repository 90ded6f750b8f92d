<!-- Where the records of a tiered partition are, and whether uploads keep up. -->
<script lang="ts">
  import From from '../../components/common/From.svelte';
  import Note from '../../components/common/Note.svelte';
  import Problem from '../../components/common/Problem.svelte';
  import Sentence from '../../components/common/Sentence.svelte';
  import TierDrawing from '../../draw/TierDrawing.svelte';
  import * as api from '../../lib/api';
  import { visible } from '../../lib/contents';
  import { ago, bytes, capital, count, exactBytes, offset, plural } from '../../lib/format';
  import { loader } from '../../lib/loader.svelte';
  import { href } from '../../lib/router';

  interface Props {
    shown: Pick<api.Partition, 'topic' | 'partition' | 'now_ms'>;
    /** Whether to link to the list of remote segments. */
    links?: boolean;
  }
  const { shown, links = false }: Props = $props();

  // Beside many remote segments, the local ones are too narrow to see.
  const kNewest = 20;
  let isZoomed = $state(false);
  const topic = $derived(shown.topic);
  const partition = $derived(shown.partition);
  const answer = loader((signal) => api.tiers({ topic, partition, ...(isZoomed ? { newest: kNewest } : {}) }, signal));
  // Each new look at the partition asks again, but does not give up a slow answer.
  $effect(() => {
    void shown.now_ms;
    answer.refresh();
  });
  const tiers = $derived(answer.value);
  const reasons = $derived(
    (['copied', 'waiting'] as const).flatMap((state) => tiers?.local.find((one) => one.state === state) ?? []),
  );
  const sized = (segments: number | null, size: number | null): string =>
    segments === null ? 'unknown' : `${plural(segments, 'segment')}, ${bytes(size)}`;
</script>

<section class="section" aria-labelledby="tiers">
  <div class="section-head">
    <h2 id="tiers">Local and remote segments</h2>
    {#if isZoomed || (tiers?.remote_segments ?? 0) > kNewest}
      <label><input type="checkbox" bind:checked={isZoomed} /> only the newest {count(kNewest)} remote segments</label>
    {/if}
    {#if links}<a class="right" href={href(['topics', topic, partition], { tab: 'remote' })}>List remote segments</a
      >{/if}
  </div>
  {#if answer.error !== null}<Problem error={answer.error} stale={tiers !== null} retry={() => answer.reload()} />{/if}
  {#if tiers !== null}
    {#if tiers.problem !== null}<Note kind="damaged">{visible(capital(tiers.problem))}.</Note>{/if}
    {#if tiers.last_error !== null}
      <Note kind="going">The last error, {ago(tiers.last_error_ms, shown.now_ms)}: {visible(tiers.last_error)}</Note>
    {/if}
    <TierDrawing {tiers} />
    <dl class="facts">
      <div>
        <dt>local</dt>
        <dd>
          <From of="{exactBytes(tiers.local_bytes)} in .log files on this broker."
            >{sized(tiers.local_segments, tiers.local_bytes)}</From
          >
        </dd>
      </div>
      <div>
        <dt>remote</dt>
        <dd>
          <From of="The copied segments in __remote_log_metadata, before any compression or encryption."
            >{sized(tiers.remote_segments, tiers.remote_bytes)}</From
          >
        </dd>
      </div>
      <div>
        <dt>copy lag</dt>
        <dd>
          <From of="The closed local segments that have not been copied yet."
            >{tiers.lag_segments === 0 ? 'none' : sized(tiers.lag_segments, tiers.lag_bytes)}</From
          >
        </dd>
      </div>
      {#if tiers.store !== null}<div>
          <dt>store</dt>
          <dd><From of="From the broker’s remote storage settings.">{visible(tiers.store)}</From></dd>
        </div>{/if}
    </dl>
    <Sentence text={tiers.says} />
    {#each reasons as one (one.state)}
      <Sentence text={one.says.replace(/^This segment/, `Local segment ${offset(one.base)}`)} />
    {/each}
  {:else if answer.error === null}<p class="quiet">Loading…</p>{/if}
</section>

<style>
  input[type='checkbox'] {
    min-height: 0;
    margin: 0 2px 0 0;
    vertical-align: -2px;
  }
</style>
