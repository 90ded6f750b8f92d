<!-- Downloads all matches of a search, which the inspector runs again from its start. -->
<script lang="ts">
  import { onDestroy } from 'svelte';
  import * as api from '../../lib/api';
  import { download, messageOf } from '../../lib/download';
  import { bytes } from '../../lib/format';
  import { wasAborted } from '../../lib/http';
  import type { Filters } from './filters';

  const { topic, filters }: { topic: string; filters: Filters } = $props();

  /** The last line of an export that may lack matches lies within this many bytes of its end. */
  const kTailBytes = 1 << 20;
  const kIncomplete = /^(\{"incomplete":true|"?# incomplete).*\s*$(?![^])/m;
  let running = $state.raw<AbortController | null>(null);
  let outcome = $state('');
  onDestroy(() => running?.abort());

  async function save(format: api.ExportFormat): Promise<void> {
    running = new AbortController();
    outcome = 'Exporting…';
    try {
      const file = await download(api.exportSearchAddress({ topic, ...filters, format }), running.signal);
      const isIncomplete = kIncomplete.test(await file.slice(-kTailBytes).text());
      outcome = `Saved ${bytes(file.size)}.${isIncomplete ? ' Matches may be missing; the last line says why.' : ''}`;
    } catch (reason) {
      outcome = wasAborted(reason) ? '' : `The export failed: ${messageOf(reason)}`;
    }
    running = null;
  }
</script>

<div class="export" role="group" aria-label="Download all matches">
  <span class="quiet">Download all matches</span>
  <button type="button" disabled={running !== null} onclick={() => save('jsonl')}>JSON Lines</button>
  <button type="button" disabled={running !== null} onclick={() => save('csv')}>CSV</button>
  {#if running !== null}<button type="button" onclick={() => running?.abort()}>Stop the export</button>{/if}
  <span aria-live="polite">{outcome}</span>
</div>

<style>
  .export {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 4px 6px;
  }
</style>
