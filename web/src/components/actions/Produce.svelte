<!-- Produces one record, as a client does; says beforehand which partition the key chooses. -->
<script lang="ts">
  import * as api from '../../lib/api';
  import { count, exactBytes, plural } from '../../lib/format';
  import { murmur2, partitionOfKey } from '../../lib/murmur2';
  import { href } from '../../lib/router';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';

  const {
    topic,
    partitions,
    partition: given,
    onclose,
    ondone,
  }: { topic: string; partitions: number; partition?: number; onclose: () => void; ondone: () => void } = $props();

  // The inspector's limit for the body of a request.
  const kMaxBodyBytes = 2 << 20;

  let key = $state('');
  let hasKey = $state(true);
  let value = $state('');
  let tombstone = $state(false);
  // svelte-ignore state_referenced_locally (what the dialog was opened with)
  let partition = $state(given === undefined ? '' : String(given));
  let headers = $state<{ key: string; value: string }[]>([]);
  const doing = new Doing();

  const says = $derived.by(() => {
    if (partition !== '') return `The record will be written to partition ${partition}.`;
    if (!hasKey || key === '') return 'A record without a key can be written to any partition.';
    const hash = murmur2(new TextEncoder().encode(key));
    const positive = hash & 0x7fffffff;
    return `The key’s murmur2 hash is ${count(hash)}${hash < 0 ? `, or ${count(positive)} without the sign bit` : ''}. With ${plural(partitions, 'partition')}, that selects partition ${partitionOfKey(key, partitions)}.`;
  });
  const body: api.ProduceBody = $derived({
    partition: partition === '' ? null : Number(partition),
    key: hasKey && key !== '' ? key : null,
    value: tombstone ? null : value,
    headers: headers.filter((header) => header.key !== ''),
  });
  const problem = $derived.by(() => {
    if (tombstone && body.key === null) return 'A tombstone needs a key.';
    if (headers.some((header) => header.key === '' && header.value !== '')) return 'A header needs a key.';
    const size = new TextEncoder().encode(JSON.stringify(body)).length;
    if (size <= kMaxBodyBytes) return null;
    return `The record is too large: its request has ${exactBytes(size)}, and the limit is ${exactBytes(kMaxBodyBytes)}.`;
  });
  let rejectedPaste = $state(false);

  // A browser silently drops or replaces the line breaks of text that is pasted into a one-line field.
  function guardPaste(event: ClipboardEvent): void {
    rejectedPaste = /[\r\n]/.test((event.clipboardData?.getData('text') ?? '').replace(/[\r\n]+$/, ''));
    if (rejectedPaste) event.preventDefault();
  }

  async function submit(): Promise<void> {
    rejectedPaste = false;
    if (await doing.run(() => api.produce({ topic }, body))) ondone();
  }
</script>

<Dialog
  title="Produce a record to {topic}"
  action="Produce"
  busy={doing.busy}
  ready={problem === null}
  onsubmit={() => void submit()}
  {onclose}
>
  <div class="pair">
    <label class="grow"
      >Key <input
        bind:value={key}
        disabled={!hasKey}
        onpaste={guardPaste}
        autocomplete="off"
        spellcheck="false"
      /></label
    >
    <label class="check"
      ><input type="checkbox" checked={!hasKey} onchange={(event) => (hasKey = !event.currentTarget.checked)} /> no key</label
    >
  </div>
  <div class="pair">
    <label class="grow">Value <textarea rows="4" bind:value disabled={tombstone} spellcheck="false"></textarea></label>
    <label class="check"><input type="checkbox" bind:checked={tombstone} /> tombstone</label>
  </div>
  <label>
    Partition
    <select bind:value={partition}>
      <option value="">chosen by the key</option>
      {#each { length: Math.min(partitions, 1000) } as _, at (at)}<option value={String(at)}>{at}</option>{/each}
    </select>
  </label>
  {#each headers as header, at (at)}
    <div class="pair">
      <label class="grow">Header key <input bind:value={header.key} onpaste={guardPaste} /></label>
      <label class="grow">Header value <input bind:value={header.value} onpaste={guardPaste} /></label>
    </div>
  {/each}
  {#if headers.length < 10}
    <p><button type="button" onclick={() => headers.push({ key: '', value: '' })}>Add a header</button></p>
  {/if}
  {#if rejectedPaste}<p role="alert">Nothing was pasted, because only the value can have line breaks here.</p>{/if}
  <p class="quiet">{problem ?? says}</p>
  {#snippet result()}
    <Outcome {doing} />
    {#if doing.done?.partition !== null && doing.done?.partition !== undefined && doing.done.offset !== null}
      <p>
        <a
          href={href(['topics', topic, doing.done.partition], { tab: 'records', offset: doing.done.offset })}
          onclick={onclose}
        >
          View the record in {topic}-{doing.done.partition} at offset {doing.done.offset}
        </a>
      </p>
    {/if}
  {/snippet}
</Dialog>

<style>
  .pair {
    display: flex;
    gap: 10px;
    align-items: flex-end;
  }
  .grow {
    flex: 1;
    min-width: 0;
  }
  .check {
    flex-direction: row !important;
    align-items: center;
    gap: 5px !important;
    min-height: 26px;
    white-space: nowrap;
  }
  .check input {
    min-height: 0;
  }
</style>
