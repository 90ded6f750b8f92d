<script lang="ts">
  import { onMount, tick, untrack } from 'svelte';
  import { clock, subject } from './lib/about.svelte';
  import { everyInCluster } from './lib/every.svelte';
  import { capital } from './lib/format';
  import { busyWhile, gradually } from './lib/gradually.svelte';
  import { follow, here } from './lib/navigation.svelte';
  import { session } from './lib/session.svelte';
  import type { Route } from './lib/router';
  import Header from './components/Header.svelte';
  import LiveNote from './components/LiveNote.svelte';
  import TokenPrompt from './components/TokenPrompt.svelte';
  import Note from './components/common/Note.svelte';
  import Problem from './components/common/Problem.svelte';
  import Tip from './components/common/Tip.svelte';
  import About from './views/About.svelte';
  import Group from './views/Group.svelte';
  import Groups from './views/Groups.svelte';
  import Storage from './views/Storage.svelte';
  import Topic from './views/Topic.svelte';
  import Topics from './views/Topics.svelte';
  import Transaction from './views/Transaction.svelte';
  import Transactions from './views/Transactions.svelte';
  import Unknown from './views/Unknown.svelte';
  import Cluster from './views/cluster/Cluster.svelte';
  import Demo from './views/demos/Demo.svelte';
  import Demos from './views/demos/Demos.svelte';
  import Playground from './views/demos/Playground.svelte';
  import Partition from './views/partition/Partition.svelte';
  import Acls from './views/settings/Acls.svelte';
  import BrokerSettings from './views/settings/BrokerSettings.svelte';

  let main = $state<HTMLElement>();
  const view = gradually(() => 1, 1);
  // Views wait for this, or they would briefly describe a broker as a directory.
  const isSubjectUnknown = $derived(subject.value === null && subject.error === null);
  busyWhile(() => isSubjectUnknown);
  let said = $state('');

  onMount(() => {
    const stop = [follow(), clock.start()];
    return () => {
      for (const each of stop) each();
    };
  });

  $effect(() => {
    void session.round;
    untrack(() => void subject.load());
  });
  // A broker of a local cluster can stop and start behind the page.
  everyInCluster(1000, () => {
    if (subject.isLocalCluster) subject.refresh();
  });

  const route = $derived(here.route);

  function titleOf(at: Route): string {
    switch (at.view) {
      case 'topics':
        return 'Topics';
      case 'topic':
        return at.topic;
      case 'partition':
        return `${at.topic}-${at.partition}${at.tab === '' ? '' : ` ${at.tab}`}`;
      case 'groups':
        return 'Groups';
      case 'group':
        return `Group ${at.group}`;
      case 'transactions':
        return 'Transactions';
      case 'transaction':
        return `Transaction ${at.id}`;
      case 'demos':
        return 'Demos';
      case 'demo':
        return `Demo ${at.name}`;
      case 'playground':
        return 'Playground';
      case 'cluster':
        return 'Cluster';
      case 'storage':
        return 'Storage';
      case 'settings':
        return 'Broker settings';
      case 'acls':
        return 'ACLs';
      case 'about':
        return 'About';
      case 'unknown':
        return 'Page not found';
    }
  }

  const title = $derived(titleOf(route));
  $effect(() => {
    document.title = `${title} · Cordwood inspector`;
  });

  // A step to another view is like a new page: from its top, and said to those who do not see it.
  $effect(() => {
    if (here.visits === 0) return;
    scrollTo({ top: 0 });
    void tick().then(() => {
      main?.focus({ preventScroll: true });
      said = document.title;
    });
  });
</script>

<a
  class="skip"
  href="#content"
  onclick={(event) => {
    event.preventDefault();
    main?.focus();
  }}>Skip to the content</a
>
<Header {route} />
<main id="content" tabindex="-1" bind:this={main} aria-label={title}>
  <LiveNote />
  {#if subject.error !== null && subject.error.status !== 401}
    <div class="top">
      <Problem error={subject.error} title="Cannot reach the inspector" retry={() => void subject.load()} />
    </div>
  {/if}
  {#if route.view !== 'about' && subject.value !== null && subject.value.warnings.length > 0}
    <div class="top">
      {#each subject.value.warnings.slice(0, 3) as warning, at (at)}<Note kind="going">{capital(warning)}</Note>{/each}
      {#if subject.value.warnings.length > 3}<a href="/about">All {subject.value.warnings.length} warnings</a>{/if}
    </div>
  {/if}
  {#if view.made === 0 || isSubjectUnknown}
    <!-- The frame comes first. -->
  {:else if route.view === 'topics'}
    <Topics query={route.query} />
  {:else if route.view === 'topic'}
    {#key route.topic}
      <Topic topic={route.topic} query={route.query} />
    {/key}
  {:else if route.view === 'partition'}
    {#key `${route.topic} ${route.partition}`}
      <Partition topic={route.topic} partition={route.partition} tab={route.tab} query={route.query} />
    {/key}
  {:else if route.view === 'groups'}
    <Groups query={route.query} />
  {:else if route.view === 'group'}
    {#key route.group}
      <Group group={route.group} query={route.query} />
    {/key}
  {:else if route.view === 'transactions'}
    <Transactions query={route.query} />
  {:else if route.view === 'transaction'}
    {#key route.id}
      <Transaction id={route.id} />
    {/key}
  {:else if route.view === 'demos'}
    <Demos query={route.query} />
  {:else if route.view === 'demo'}
    {#key route.name}
      <Demo name={route.name} query={route.query} />
    {/key}
  {:else if route.view === 'playground'}
    <Playground query={route.query} />
  {:else if route.view === 'cluster'}
    <Cluster />
  {:else if route.view === 'storage'}
    <Storage />
  {:else if route.view === 'settings'}
    <BrokerSettings query={route.query} />
  {:else if route.view === 'acls'}
    <Acls query={route.query} />
  {:else if route.view === 'about'}
    <About />
  {:else}
    <Unknown path={route.path} />
  {/if}
</main>
<div class="visually-hidden" aria-live="polite">{said}</div>
{#if session.refused}<TokenPrompt />{/if}
<Tip />

<style>
  .skip {
    position: absolute;
    z-index: 60;
    left: 8px;
    top: -60px;
    padding: 6px 12px;
    background: var(--ground);
    border: 1px solid var(--line-strong);
  }
  .skip:focus {
    top: 8px;
  }
  main {
    outline: none;
    min-height: 60vh;
  }
  .top {
    display: flex;
    flex-direction: column;
    gap: 6px;
    padding: 10px var(--edge) 0;
  }
</style>
