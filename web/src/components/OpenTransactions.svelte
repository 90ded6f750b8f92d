<!-- A table of open transactions as their partitions see them. The first hanging one is explained below it. -->
<script lang="ts">
  import { clock, subject } from '../lib/about.svelte';
  import type { OpenTransaction } from '../lib/api';
  import { ago, count, offset } from '../lib/format';
  import { commandConfigOption } from '../lib/listeners';
  import { href, transactionHref } from '../lib/router';
  import Badge from './common/Badge.svelte';
  import Note from './common/Note.svelte';
  import Table from './common/Table.svelte';

  interface Props {
    total: number;
    row: (index: number) => OpenTransaction | undefined;
    onneed?: (from: number, to: number) => void;
    /** The page that a row opens. The other of the two is left out if it is the page that shows the table. */
    leadsTo: 'partition' | 'transaction' | 'both';
  }
  const { total, row, onneed = () => undefined, leadsTo }: Props = $props();

  const kExplainedRows = 100;
  const hanging = $derived(
    Array.from({ length: Math.min(total, kExplainedRows) }, (_, index) => row(index)).find(
      (one) => one?.standing === 'hanging',
    ),
  );

  const partitionHref = (one: OpenTransaction): string => href(['topics', one.topic, one.partition]);
  function target(one: OpenTransaction): string {
    if (leadsTo !== 'transaction') return partitionHref(one);
    return one.transactional_id === null ? '/transactions' : transactionHref(one.transactional_id);
  }

  const columns = $derived([
    ...(leadsTo === 'transaction' ? [] : [{ id: 'partition', label: 'Partition' }]),
    ...(leadsTo === 'partition' ? [] : [{ id: 'transaction', label: 'Transaction' }]),
    {
      id: 'first',
      label: 'First offset',
      width: '110px',
      narrow: '26%',
      number: true,
      wide: leadsTo === 'both',
      from: 'the first record of the transaction in this partition',
    },
    {
      id: 'blocked',
      label: 'Blocked',
      width: '90px',
      number: true,
      wide: true,
      from: 'high watermark minus first offset: read_committed consumers wait for these offsets',
    },
    {
      id: 'written',
      label: 'Last write',
      width: '140px',
      number: true,
      wide: true,
      from: 'the timestamp of the producer’s last batch',
    },
    { id: 'stable', label: 'Last stable offset', width: '150px', wide: true },
    { id: 'standing', label: 'Status', width: '130px', narrow: '30%' },
  ]);
  const credentials = $derived(commandConfigOption(subject.value?.listener_security[0]));
</script>

<Table
  label="Open transactions"
  {columns}
  {total}
  {row}
  {onneed}
  key={(one: OpenTransaction) => `${one.topic}-${one.partition} ${one.producer_id}`}
  open={target}
  cellFrom={(one: OpenTransaction, id: string) => (id === 'standing' || id === 'stable' ? one.says : undefined)}
  empty="No partition has an open transaction."
>
  {#snippet cell(one, id)}
    {#if id === 'partition'}<a href={partitionHref(one)} tabindex="-1">{one.topic}-{one.partition}</a>
    {:else if id === 'transaction'}
      {#if one.transactional_id === null}producer {one.producer_id}{:else}<a
          href={transactionHref(one.transactional_id)}
          tabindex="-1">{one.transactional_id}</a
        >{/if}
    {:else if id === 'first'}{offset(one.first_offset)}
    {:else if id === 'blocked'}{count(one.blocked_offsets)}
    {:else if id === 'written'}{ago(one.last_write_ms, clock.now)}
    {:else if id === 'stable'}
      {#if one.holds_last_stable}<Badge kind="going" text="holds it back" from="" />{/if}
    {:else if one.standing === 'hanging'}<Badge kind="damaged" text="hanging" from="" />
    {:else}<span class="quiet">{one.standing}</span>
    {/if}
  {/snippet}
</Table>
{#if hanging !== undefined}
  <Note kind="damaged">
    <p>Producer {hanging.producer_id} in {hanging.topic}-{hanging.partition}: {hanging.says} To abort it, run:</p>
    <p>
      <code
        >kafka-transactions --bootstrap-server HOST:PORT{credentials} abort --topic {hanging.topic} --partition {hanging.partition}
        --start-offset
        {hanging.first_offset}</code
      >
    </p>
  </Note>
{/if}

<style>
  p {
    overflow-wrap: anywhere;
  }
</style>
