<!-- One record, a row; what it holds as text, JSON or hex. Its contents are only ever text. -->
<script lang="ts">
  import Badge from '../../components/common/Badge.svelte';
  import Contents from '../../components/records/Contents.svelte';
  import type { Form, Formats } from '../../components/records/formats';
  import type { Addresses } from '../../components/records/whole';
  import * as api from '../../lib/api';
  import { visible } from '../../lib/contents';
  import { count, exactBytes, offset, time } from '../../lib/format';

  const {
    topic,
    partition,
    record,
    form,
    formats = {},
    life,
    batch,
    keyed,
    excerpt = null,
  }: {
    topic: string;
    partition: number;
    record: api.LogRecord;
    form: Form;
    formats?: Formats;
    life: string;
    batch: string | null;
    /** See keysChoosePartition(). */
    keyed: boolean;
    excerpt?: api.Excerpt | null;
  } = $props();

  const kind = $derived(
    record.kind === 'tombstone' ? ('tombstone' as const) : record.kind === 'data' ? null : ('control' as const),
  );

  function addressesOf(part: 'key' | 'value'): Addresses {
    const place = { topic, partition, offset: record.offset };
    const address = part === 'key' ? api.recordKeyAddress : api.recordValueAddress;
    const name = `${part}_format` as const;
    return { stored: address(place), decoded: address({ ...place, decoded: true, [name]: formats[name] }) };
  }
</script>

{#snippet contents(bytes: api.Bytes | null, what: string, addresses: Addresses | null = null)}
  {#if bytes === null}<span class="quiet">no {what}</span>{:else}<Contents {bytes} {what} {form} {addresses} />{/if}
{/snippet}

<li class="record" class:aborted={record.aborted}>
  <div class="head">
    {#if record.remote}
      <span class="offset" data-from="The record was fetched from another broker.">{offset(record.offset)}</span>
    {:else}
      <a class="offset" href={life} tabindex="-1" data-from="The batch's base offset plus the record's offset delta."
        >{offset(record.offset)}</a
      >
    {/if}
    {#if kind !== null}<Badge {kind} text={record.kind} />{/if}
    {#if record.aborted}<Badge kind="aborted" />{/if}
    {#if record.in_remote_storage}<Badge kind="stored" from="The record was read from remote storage." />{/if}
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
    {#if !record.remote}<span class="links">
        {#if batch !== null && !record.in_remote_storage}<a href={batch} aria-label="Batch of record {record.offset}"
            >batch</a
          >{/if}
        <a href={life} aria-label="Life of record {record.offset}">life of record</a>
      </span>{/if}
  </div>
  {#if record.kind === 'data' || record.kind === 'tombstone' || record.key !== null || record.value !== null}
    <dl>
      <div>
        <dt>key</dt>
        <dd>{@render contents(record.key, 'key', addressesOf('key'))}</dd>
      </div>
      <div>
        <dt>value</dt>
        <dd>{@render contents(record.value, 'value', addressesOf('value'))}</dd>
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
            <span class="quiet small"
              >excerpt of the {excerpt.decoded ? 'decoded ' : ''}{excerpt.part}, from byte {count(
                excerpt.position,
              )}</span
            >
            <Contents bytes={excerpt.bytes} what="match" {form} position={excerpt.position} />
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
    /* The names get the width of the longest, up to a limit. */
    grid-template-columns: fit-content(min(24em, 45%)) minmax(0, 1fr);
    gap: 2px 8px;
    margin-top: 3px;
  }
  dl > div {
    display: contents;
  }
  dt {
    min-width: 5.4em;
    color: var(--ink-2);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
  .header {
    font-style: italic;
  }
</style>
