<!-- How long ago something happened, with the exact time as its tip. -->
<script lang="ts">
  import { clock } from '../../lib/about.svelte';
  import { ago, time } from '../../lib/format';
  import From from '../common/From.svelte';

  const { ms }: { ms: number } = $props();
</script>

<From of={time(ms)}>{ago(Math.min(ms, clock.now), clock.now)}</From>
