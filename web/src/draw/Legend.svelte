<script lang="ts">
  // What the colours and signs of a drawing mean.
  import { grammar, isPatterned, type Kind } from '../lib/grammar';
  import Patterns from './Patterns.svelte';

  interface Props {
    kinds: readonly Kind[];
    /** For a drawing in which a sign has a meaning of its own. */
    words?: Partial<Record<Kind, { label: string; says: string }>>;
  }
  const { kinds, words = {} }: Props = $props();
  const id = $props.id();
</script>

<ul class="legend" aria-label="Legend">
  {#each kinds as kind (kind)}
    {@const { label, says } = words[kind] ?? grammar[kind]}
    <li title={says}>
      <svg width="22" height="12" aria-hidden="true">
        <Patterns {id} />
        {#if kind === 'deleted'}
          <rect x="0.5" y="0.5" width="21" height="11" fill="none" stroke="var(--deleted-ink)" stroke-dasharray="3 2" />
        {:else}
          <rect width="22" height="12" fill="var(--{kind})" />
          {#if isPatterned(kind)}<rect width="22" height="12" fill="url(#{id}-{kind})" />{/if}
          {#if kind === 'active'}<path
              d="M15 2L19 6L15 10"
              stroke="var(--ground)"
              stroke-width="1.6"
              fill="none"
            />{/if}
        {/if}
      </svg>
      {label}
    </li>
  {/each}
</ul>

<style>
  .legend {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 16px;
    margin: 0;
    padding: 0;
    list-style: none;
    color: var(--ink-2);
    font-size: var(--text-small);
  }
  li {
    display: flex;
    align-items: center;
    gap: 6px;
    cursor: help;
  }
</style>
