<!-- One record, a row; what it holds as text, JSON or hex. Its contents are only ever text. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import type * as api from '../../lib/api';
  import { textOf, visible } from '../../lib/contents';
  import { count, exactBytes, offset, time } from '../../lib/format';
  import { hexLines, prettyJson } from './show';

  const {
    record,
    form,
    life,
    batch,
    keyed,
    excerpt = null,
  }: {
    record: api.LogRecord;
    form: 'text' | 'json' | 'hex';
    life: string;
    batch: string | null;
    /** See keysChoosePartition(). */
    keyed: boolean;
    excerpt?: api.Excerpt | null;
  } = $props();

  const kind = $derived(
    record.kind === 'tombstone' ? ('tombstone' as const) : record.kind === 'data' ? null : ('control' as const),
  );

  /** What scrolls is a stop of the tabulator key, for the arrow keys; what does not is none. */
  function reachable(element: HTMLElement): { destroy: () => void } {
    // A row that `content-visibility` skips is not observed until it comes near the window, so assume that it scrolls.
    element.tabIndex = 0;
    const observer = new ResizeObserver(() => {
      if (element.scrollHeight > element.clientHeight) element.tabIndex = 0;
      else if (element !== document.activeElement) element.removeAttribute('tabindex');
    });
    observer.observe(element);
    return {
      destroy: () => {
        observer.disconnect();
      },
    };
  }
</script>

{#snippet block(text: string, label: string)}
  <pre role="group" use:reachable aria-label={label}>{text}</pre>
{/snippet}

{#snippet contents(bytes: api.Bytes | null, what: string, position: number = 0)}
  {#if bytes === null}
    <span class="quiet">no {what}</span>
  {:else}
    {@const text = textOf(bytes)}
    {@const json = form === 'json' ? (bytes.json ?? bytes.decoded) : null}
    {@const asHex = form === 'hex' || (text === null && json === null)}
    {@const hexIsCut = asHex && !bytes.withheld && bytes.hex.length < 2 * bytes.size_bytes}
    {#if bytes.withheld}
      <span class="quiet">withheld, because it may contain a secret</span>
    {:else if bytes.size_bytes === 0}
      <span class="quiet">empty</span>
    {:else if asHex}
      {@render block(hexLines(bytes.hex, position), `${what} in hex`)}
    {:else if json !== null}
      {@render block(visible(prettyJson(json)), `${what} as JSON`)}
    {:else}
      {@render block(text ?? '', `${what} as text`)}
    {/if}
    {#if bytes.decoded !== null && (form !== 'json' || bytes.withheld)}<pre
        class="decoded"
        role="group"
        use:reachable
        aria-label="{what}, decoded">{visible(bytes.decoded)}</pre>{/if}
    {#if bytes.truncated || hexIsCut}
      <span class="quiet small">truncated; the full size is {exactBytes(bytes.size_bytes)}</span>
    {/if}
    <!-- A long log message with a colour code in it counts as binary, but its text reaches further than its hex. -->
    {#if hexIsCut && form !== 'hex' && bytes.text !== null}
      <details>
        <summary class="quiet small">Show as text</summary>
        {@render block(visible(bytes.text), `${what} as text`)}
      </details>
    {/if}
  {/if}
{/snippet}

<li class="record" class:aborted={record.aborted}>
  <div class="head">
    <a class="offset" href={life} tabindex="-1" data-from="The batch's base offset plus the record's offset delta."
      >{offset(record.offset)}</a
    >
    {#if kind !== null}<Badge {kind} text={record.kind} />{/if}
    {#if record.aborted}<Badge kind="aborted" />{/if}
    <span class="quiet" data-from="The batch's base timestamp plus the record's delta, or the log append time."
      >{time(record.timestamp_ms)}</span
    >
    <span class="quiet" data-from="The record's uncompressed size, including its length field."
      >{exactBytes(record.size_bytes)}</span
    >
    {#if keyed && record.partition_of_key !== null}<span
        class="quiet"
        data-from="The partition that the Java client chooses for this key by default: its murmur2 hash, modulo the topic's current number of partitions. Other clients, such as librdkafka, may choose differently."
        >Java client’s default: partition {count(record.partition_of_key)}</span
      >{/if}
    <span class="links">
      {#if batch !== null}<a href={batch} aria-label="Batch of record {record.offset}">batch</a>{/if}
      <a href={life} aria-label="Life of record {record.offset}">life of record</a>
    </span>
  </div>
  {#if record.kind === 'data' || record.kind === 'tombstone' || record.key !== null || record.value !== null}
    <dl>
      <div>
        <dt>key</dt>
        <dd>{@render contents(record.key, 'key')}</dd>
      </div>
      <div>
        <dt>value</dt>
        <dd>{@render contents(record.value, 'value')}</dd>
      </div>
      {#each record.headers as one, i (i)}
        <div>
          <dt class="header" data-from="A record header.">{visible(one.key)}</dt>
          <dd>{@render contents(one.value, 'value')}</dd>
        </div>
      {/each}
      {#if excerpt !== null}
        <div>
          <dt>match</dt>
          <dd>
            <span class="quiet small">excerpt of the {excerpt.part}, from byte {count(excerpt.position)}</span>
            {@render contents(excerpt.bytes, 'match', excerpt.position)}
          </dd>
        </div>
      {/if}
    </dl>
  {/if}
</li>

<style>
  .record {
    padding: 6px 0 6px 10px;
    border-left: 3px solid var(--closed);
    border-bottom: 1px solid var(--line);
    min-width: 0;
  }
  .record.aborted {
    border-left: 3px dashed var(--aborted);
  }
  .head {
    display: flex;
    flex-wrap: wrap;
    gap: 2px 14px;
    align-items: baseline;
  }
  .offset {
    font-weight: 600;
    min-width: 5em;
  }
  .links {
    display: flex;
    gap: 12px;
    margin-left: auto;
  }
  dl {
    display: grid;
    gap: 2px;
    margin-top: 3px;
  }
  dl > div {
    display: grid;
    grid-template-columns: 5em minmax(0, 1fr);
    gap: 8px;
  }
  dt {
    color: var(--ink-2);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
  .header {
    font-style: italic;
  }
  pre {
    margin: 0;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    max-height: 16em;
    overflow-y: auto;
  }
  .decoded {
    color: var(--control-ink);
  }
</style>
