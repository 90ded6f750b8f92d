<!-- The parts of a view. Each is a link with an address of its own. -->
<script lang="ts">
  const {
    label,
    tabs,
    now,
  }: {
    label: string;
    tabs: readonly { id: string; title: string; href: string; count?: string | undefined }[];
    now: string;
  } = $props();
</script>

<nav aria-label={label}>
  <ul>
    {#each tabs as tab (tab.id)}
      <li>
        <a href={tab.href} aria-current={tab.id === now ? 'page' : undefined}>
          {tab.title}{#if tab.count !== undefined}<span class="count">{tab.count}</span>{/if}
        </a>
      </li>
    {/each}
  </ul>
</nav>

<style>
  nav {
    border-bottom: 1px solid var(--line);
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 2px;
  }
  a {
    display: block;
    padding: 5px 10px;
    color: var(--ink-2);
    white-space: nowrap;
    border-bottom: 2px solid transparent;
    outline-offset: -2px;
  }
  a:hover {
    color: var(--ink);
    text-decoration: none;
    background: var(--ground-2);
  }
  a[aria-current] {
    color: var(--ink);
    border-bottom-color: var(--link);
  }
  .count {
    margin-left: 5px;
    color: var(--ink-3);
    font-size: var(--text-small);
  }
</style>
