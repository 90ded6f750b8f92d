<script lang="ts">
  import Problem from '../components/common/Problem.svelte';

  const { path }: { path: string } = $props();
</script>

<div class="view">
  <h1>Page not found</h1>
  <Problem
    error="There is no page at {path}. The link may be for another version of the inspector."
    title="Unknown address"
  >
    <p>
      Go to the <a href="/topics">topics</a>, the <a href="/groups">groups</a> or the <a href="/demos">demos</a>.
    </p>
  </Problem>
</div>
