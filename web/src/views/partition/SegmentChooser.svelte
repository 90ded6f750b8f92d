<!-- The segments, to choose one: the same strip in every look. -->
<script lang="ts">
  import SegmentStrip from '../../draw/SegmentStrip.svelte';
  import type * as api from '../../lib/api';
  import { bytes, offsets } from '../../lib/format';
  import { grammar } from '../../lib/grammar';
  import { go } from '../../lib/navigation.svelte';
  import { href } from '../../lib/router';
  import SegmentWindow from './SegmentWindow.svelte';

  const {
    shown,
    chosen,
    tab,
    more = {},
  }: { shown: api.Partition; chosen: string; tab: string; more?: Record<string, string | undefined> } = $props();

  const address = (base: string): string =>
    href(['topics', shown.topic, shown.partition], { tab, ...more, segment: base });
</script>

<div class="chooser">
  <label>
    Segment
    <select value={chosen} onchange={(event) => go(address(event.currentTarget.value))}>
      {#each shown.segments as one (one.base)}
        <option value={one.base}
          >{offsets(one.base, one.next).replace(/^offsets? /, '')}, {bytes(one.size_bytes)}, {grammar[one.state]
            .label}</option
        >
      {/each}
    </select>
  </label>
</div>
<SegmentWindow {shown} {tab} />
<SegmentStrip
  segments={shown.segments}
  {chosen}
  {address}
  height={26}
  label="Segments from oldest to newest, drawn to scale"
/>

<style>
  .chooser {
    display: flex;
    gap: 8px;
  }
  label {
    display: flex;
    gap: 8px;
    align-items: center;
    min-width: 0;
  }
  select {
    min-width: 0;
    max-width: 100%;
  }
</style>
