<!-- Whose data this is, the ways to the views, the theme. -->
<script lang="ts">
  import { subject } from '../lib/about.svelte';
  import { live } from '../lib/live.svelte';
  import type { Route } from '../lib/router';
  import { theme, type Theme } from '../lib/theme.svelte';

  const { route }: { route: Route } = $props();

  const parents: Partial<Record<Route['view'], string>> = {
    topic: 'topics',
    partition: 'topics',
    group: 'groups',
    transaction: 'transactions',
    demo: 'demos',
    playground: 'demos',
    acls: 'settings',
  };
  const section = $derived(parents[route.view] ?? route.view);

  const links = $derived([
    ...(subject.inCluster ? [{ id: 'cluster', href: '/cluster', title: 'Cluster' }] : []),
    { id: 'topics', href: '/topics', title: 'Topics' },
    { id: 'groups', href: '/groups', title: 'Groups' },
    { id: 'transactions', href: '/transactions', title: 'Transactions' },
    { id: 'storage', href: '/storage', title: 'Storage' },
    { id: 'settings', href: '/settings', title: 'Settings' },
    { id: 'demos', href: '/demos', title: 'Demos' },
    { id: 'about', href: '/about', title: 'About' },
  ]);

  const about = $derived(subject.value);
  const where = $derived(
    about === null
      ? ''
      : about.mode === 'broker'
        ? `broker ${about.node_id ?? ''} on ${(about.listeners[0] ?? '').replace(/^[A-Z_]+:\/\//, '')}`
        : (about.log_dirs[0]?.path ?? '') + (about.log_dirs.length > 1 ? ` and ${about.log_dirs.length - 1} more` : ''),
  );
  const whereFrom = $derived(
    about === null
      ? ''
      : about.mode === 'broker'
        ? `A running broker with node.id ${about.node_id ?? '–'}, listeners ${about.listeners.join(', ')}, cluster id ${about.cluster_id ?? '–'}`
        : `Read-only view of ${about.log_dirs.map((dir) => dir.path).join(', ')}`,
  );
</script>

<header>
  <a class="home" href="/topics">Cordwood <span class="quiet">inspector</span></a>
  <nav aria-label="Views">
    <ul>
      {#each links as link (link.id)}
        <li><a href={link.href} aria-current={section === link.id ? 'page' : undefined}>{link.title}</a></li>
      {/each}
    </ul>
  </nav>
  <div class="where">
    {#if about !== null}
      <button type="button" class="plain" data-from={whereFrom}>{where}</button>
      {#if about.mode === 'broker'}
        {#if live.state === 'paused'}
          <button type="button" class="live" onclick={() => live.resume()}>Paused: resume</button>
        {:else if live.state === 'live'}
          <button type="button" class="live" onclick={() => live.pause()} aria-label="Live. Pause updates">
            <span class="dot" aria-hidden="true"></span>Live
          </button>
        {:else}
          <span class="quiet">{live.state === 'lost' ? 'Not connected' : 'Connecting'}</span>
        {/if}
      {:else}
        <span class="quiet">read-only</span>
      {/if}
    {/if}
  </div>
  <label class="theme">
    <span class="visually-hidden">Theme</span>
    <select value={theme.now} onchange={(event) => theme.choose(event.currentTarget.value as Theme)}>
      <option value="system">System theme</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  </label>
</header>

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 2px 16px;
    padding: 0 var(--edge);
    min-height: 38px;
    background: var(--ground-2);
    border-bottom: 1px solid var(--line);
  }
  .home {
    color: var(--ink);
    font-weight: 600;
  }
  .home .quiet {
    font-weight: 400;
  }
  nav ul {
    display: flex;
    flex-wrap: wrap;
  }
  nav a {
    display: block;
    padding: 9px 10px 7px;
    border-bottom: 2px solid transparent;
    color: var(--ink-2);
    outline-offset: -2px;
  }
  nav a:hover {
    color: var(--ink);
    text-decoration: none;
  }
  nav a[aria-current] {
    color: var(--ink);
    border-bottom-color: var(--link);
  }
  .where {
    display: flex;
    align-items: center;
    gap: 10px;
    margin-left: auto;
    min-width: 0;
  }
  .where button.plain {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    min-width: 0;
  }
  .live {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    min-height: 22px;
    padding: 0 8px;
    white-space: nowrap;
  }
  .dot {
    width: 7px;
    height: 7px;
    border-radius: 50%;
    background: var(--active);
  }
  select {
    min-height: 24px;
    padding: 1px 4px;
    font-size: var(--text-small);
    border-color: var(--line-strong);
  }
  @media (max-width: 640px) {
    header {
      gap: 0 10px;
      padding-top: 6px;
    }
    .theme {
      order: 1;
      margin-left: auto;
    }
    .where {
      order: 3;
      flex-basis: 100%;
      margin-left: 0;
      padding-bottom: 6px;
      font-size: var(--text-small);
    }
    .where > :last-child {
      margin-left: auto;
    }
    nav {
      order: 2;
      flex-basis: 100%;
      margin: 0 -5px;
    }
    nav a {
      padding: 8px 5px;
    }
    .live {
      min-height: 28px;
    }
  }
</style>
