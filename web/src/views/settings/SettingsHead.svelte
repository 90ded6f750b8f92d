<!-- The title and the tabs that the broker's settings and the ACLs share. -->
<script lang="ts">
  import Tabs from '../../components/common/Tabs.svelte';

  const { now }: { now: 'settings' | 'acls' } = $props();

  const tabs = [
    { id: 'settings', title: 'Broker settings', href: '/settings' },
    { id: 'acls', title: 'ACLs', href: '/acls' },
  ];
</script>

<div class="view-head"><h1>Settings</h1></div>
<Tabs label="Kinds of settings" {tabs} {now} />
