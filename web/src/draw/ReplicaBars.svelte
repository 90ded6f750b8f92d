<!-- A partition's replicas on one offset axis, with the high watermark as a line through all of them. -->
<script lang="ts">
  import Badge from '../components/common/Badge.svelte';
  import From from '../components/common/From.svelte';
  import Ago from '../components/integrity/Ago.svelte';
  import { kConditions } from '../components/integrity/conditions';
  import { clock } from '../lib/about.svelte';
  import type { Replica, Replication } from '../lib/api';
  import { inspectorHref } from '../lib/cluster';
  import { ago, capital, offset, time } from '../lib/format';
  import { layOutReplicas, roleOf, type Stretch } from './replicas';

  /** `path` is this view's address, which the links open in the other brokers' inspectors. */
  const { replication, path }: { replication: Replication; path: string } = $props();

  const layout = $derived(layOutReplicas(replication));
  const watermark = $derived(layout?.highWatermark ?? null);
  const kSources = {
    log: 'From the replica’s own log.',
    leader: 'From the replica’s last fetch, as the leader recorded it.',
    unknown: 'This broker does not know it.',
  };
  const kRoles = {
    leader: { kind: 'active', from: 'Producers write to this replica, and the followers fetch from it.' },
    'in sync': { kind: null, from: 'It is in the ISR, so it has every committed record and may become the leader.' },
    'catching up': { kind: 'going', from: 'A reassignment is adding it. It joins the ISR once it has caught up.' },
    eligible: {
      kind: 'going',
      from: 'It has left the ISR but has every committed record, so it may be elected (ELR).',
    },
    'out of sync': { kind: 'going', from: 'It is not in the ISR. It rejoins once it has caught up with the leader.' },
  } as const;
  const isBehind = (replica: Replica): boolean => replica.lag !== '0' || !replica.in_sync;
</script>

{#snippet part(stretch: Stretch | null, name: string)}
  {#if stretch !== null}
    <span class="part {name}" style:left="{100 * stretch.from}%" style:width="{100 * (stretch.to - stretch.from)}%"
    ></span>
  {/if}
{/snippet}

<figure>
  {#if watermark !== null}
    <div class="row">
      <div class="scale">
        <span class="mark" style:left="{100 * watermark}%" style:translate="{-100 * watermark}%"
          >high watermark {offset(replication.high_watermark)}</span
        >
      </div>
    </div>
  {/if}
  <ul aria-label="Replicas">
    {#each replication.replicas as replica, index (replica.broker)}
      {@const bar = layout?.bars[index] ?? null}
      {@const role = roleOf(replica)}
      <li class="row">
        <div class="name">
          {#if replica.inspector_url === null}<strong>Broker {replica.broker}</strong>
          {:else}<a href={inspectorHref(replica.inspector_url, path)}><strong>Broker {replica.broker}</strong></a>{/if}
          <Badge kind={kRoles[role].kind} text={role} from={kRoles[role].from} />
          {#if replica.integrity !== null}<Badge {...kConditions[replica.integrity.condition]} />{/if}
          {#if replica.fenced}<Badge kind="deleted" text="fenced" from="Its broker is down or starting." />{/if}
          {#if replica.removing}<Badge kind={null} text="leaving" from="A reassignment will remove it." />{/if}
        </div>
        <div class="track" class:stale={!replica.in_sync} aria-hidden="true">
          {#if bar !== null}
            {@render part(bar.missing, 'missing')}
            {@render part(bar.committed, 'committed')}
            {@render part(bar.uncommitted, 'uncommitted')}
            {#if bar.startsEarlier}<span class="cut"></span>{/if}
          {/if}
          {#if watermark !== null}<span class="watermark" style:left="{100 * watermark}%"></span>{/if}
        </div>
        <p class="numbers quiet small">
          {#if replica.log_end === null}
            <span>offsets unknown</span>
          {:else}
            <span>log start <From of={kSources[replica.source]}>{offset(replica.log_start)}</From></span>
            <span>log end <From of={kSources[replica.source]}>{offset(replica.log_end)}</From></span>
          {/if}
          {#if !replica.is_leader && replica.lag !== null}<span>lag {offset(replica.lag)}</span>{/if}
          {#if isBehind(replica) && replica.last_fetch_ms !== null}
            <span>last fetch {ago(Math.min(replica.last_fetch_ms, clock.now), clock.now)}</span>
          {/if}
          {#if isBehind(replica) && replica.caught_up_ms !== null}
            <span>last caught up {ago(Math.min(replica.caught_up_ms, clock.now), clock.now)}</span>
          {/if}
          {#if replica.fetcher !== null && replica.fetcher !== 'fetching'}
            <span>{capital(replica.fetcher)}{replica.problem === null ? '' : `: ${replica.problem}`}</span>
          {/if}
          {#if replica.integrity !== null && replica.integrity.scrubbed_ms !== null}
            <span>scrubbed <Ago ms={replica.integrity.scrubbed_ms} /></span>
          {:else if replica.integrity?.condition === 'intact'}
            <span>not scrubbed yet</span>
          {/if}
          {#if replica.truncation !== null}
            {@const { at_ms: atMs, old_end: before, new_end: after } = replica.truncation}
            <span
              >truncated from {offset(before)} to {offset(after)}
              <From of={time(atMs)}>{ago(Math.min(atMs, clock.now), clock.now)}</From></span
            >
          {/if}
        </p>
      </li>
    {/each}
  </ul>
  {#if layout !== null}
    <figcaption class="row quiet small">
      <div class="axis"><span>offset {offset(layout.first)}</span><span>{offset(layout.end)}</span></div>
      <p class="numbers">
        <span><span class="swatch committed"></span>Below the high watermark</span>
        <span><span class="swatch uncommitted"></span>Not committed</span>
        <span><span class="swatch missing"></span>Not fetched yet</span>
        {#if layout.bars.some((bar) => bar?.startsEarlier === true)}<span>Only the end of the log is drawn.</span>{/if}
      </p>
    </figcaption>
  {/if}
</figure>

<style>
  figure {
    max-width: 1100px;
  }
  .row {
    display: grid;
    grid-template-columns: 230px minmax(0, 1fr);
    gap: 2px 12px;
  }
  li.row {
    padding: 5px 0;
  }
  .row > :not(.name) {
    grid-column: -2;
  }
  .name {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    align-content: start;
    gap: 2px 6px;
    grid-row: span 2;
    padding-top: 2px;
  }
  .scale,
  .track {
    position: relative;
    height: 22px;
  }
  .track {
    background: var(--ground-2);
  }
  .mark {
    position: absolute;
    white-space: nowrap;
    font-weight: 600;
  }
  .part,
  .cut,
  .watermark {
    position: absolute;
    inset-block: 0;
  }
  .part {
    min-width: 2px;
  }
  .committed {
    background: var(--active);
  }
  .stale .committed {
    background: var(--closed);
  }
  .uncommitted {
    background: repeating-linear-gradient(135deg, var(--going) 0 3px, var(--going-soft) 3px 6px);
  }
  .missing {
    border: 1px dashed var(--line-strong);
  }
  .cut {
    width: 40px;
    background: linear-gradient(to right, var(--ground), transparent);
  }
  .watermark {
    inset-block: -5px -2px;
    margin-left: -1px;
    border-left: 2px solid var(--ink);
  }
  .numbers {
    display: flex;
    flex-wrap: wrap;
    gap: 0 16px;
    overflow-wrap: anywhere;
  }
  .axis {
    display: flex;
    justify-content: space-between;
    border-top: 1px solid var(--line-strong);
  }
  .swatch {
    display: inline-block;
    width: 11px;
    height: 11px;
    margin-right: 5px;
    vertical-align: -1px;
  }
  @media (max-width: 640px) {
    .row {
      grid-template-columns: minmax(0, 1fr);
    }
    .name {
      grid-row: auto;
      padding-bottom: 4px;
    }
  }
</style>
