<!-- Edits a topic's settings. A change that affects retention can be applied only after its preview has been shown. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import * as api from '../../lib/api';
  import Dialog from '../common/Dialog.svelte';
  import { Doing } from './doing.svelte';
  import Outcome from './Outcome.svelte';
  import RetentionPreview from './RetentionPreview.svelte';
  import { changesOf, isRetentionSetting, ownValue, unitHint } from './settings';

  const {
    topic,
    settings,
    onclose,
    ondone,
  }: { topic: string; settings: readonly api.Setting[]; onclose: () => void; ondone: () => void } = $props();

  // The order is fixed when the dialog opens, so that fields do not move while the topic is reloaded.
  const prominent = untrack(() =>
    settings.filter((one) => isRetentionSetting(one.name) || one.source === 'topic').map((one) => one.name),
  );
  const sorted = $derived([...settings].sort((a, b) => (a.name < b.name ? -1 : 1)));

  let typed = $state<Record<string, string>>({});
  let previewed = $state.raw<{ changes: string; preview: api.SettingsPreview } | null>(null);
  const doing = new Doing();
  const previewing = new Doing<api.SettingsPreview>();

  const changes = $derived(changesOf(settings, typed));
  const preview = $derived(previewed?.changes === JSON.stringify(changes) ? previewed.preview : null);
  const needsPreview = $derived(preview === null && changes.some((change) => isRetentionSetting(change.name)));
  const deletes = $derived(
    preview !== null &&
      (preview.deleted_segments + preview.unchecked_partitions + (preview.compaction?.records_removed ?? 0) > 0 ||
        preview.compaction?.complete === false),
  );
  // Without it, pressing Enter twice would apply a change whose preview nobody has read.
  let confirmed = $state(false);

  async function submit(): Promise<void> {
    const body = { changes };
    doing.reset();
    previewing.reset();
    confirmed = false;
    if (needsPreview) {
      await previewing.run(() => api.previewSettings({ topic }, body));
      if (previewing.done !== null) previewed = { changes: JSON.stringify(body.changes), preview: previewing.done };
    } else if (await doing.run(() => api.changeSettings({ topic }, body))) {
      previewed = null;
      ondone();
    }
  }
</script>

{#snippet field(setting: api.Setting)}
  {@const value = typed[setting.name] ?? ownValue(setting)}
  {@const inherited = setting.source === 'topic' ? null : setting.value}
  <div class="field">
    <label for="setting-{setting.name}" title={setting.says}><code>{setting.name}</code></label>
    <input
      id="setting-{setting.name}"
      {value}
      placeholder={inherited ?? 'broker default'}
      autocomplete="off"
      autocapitalize="off"
      spellcheck="false"
      oninput={(event) => (typed[setting.name] = event.currentTarget.value)}
    />
    <span class="quiet small">{unitHint(setting.name, value.trim() || (inherited ?? ''))}</span>
  </div>
{/snippet}

<Dialog
  title="Edit the settings of {topic}"
  action={doing.done !== null ? null : needsPreview ? 'Preview' : deletes ? 'Apply and delete' : 'Apply'}
  destructive={deletes}
  busy={doing.busy || previewing.busy}
  ready={changes.length > 0 && (confirmed || !deletes)}
  onsubmit={() => void submit()}
  {onclose}
>
  {#if doing.done === null}
    <p class="quiet">Leave a field empty to use the broker’s default.</p>
    {#each sorted.filter((one) => prominent.includes(one.name)) as setting (setting.name)}{@render field(
        setting,
      )}{/each}
    <details>
      <summary>Other settings</summary>
      <div class="section">
        {#each sorted.filter((one) => !prominent.includes(one.name)) as setting (setting.name)}
          {@render field(setting)}
        {/each}
      </div>
    </details>
  {/if}
  {#snippet result()}
    {#if preview !== null}<RetentionPreview {preview} />{/if}
    {#if deletes}
      <label class="confirm"
        ><input type="checkbox" bind:checked={confirmed} /> I understand that this deletes records</label
      >
    {/if}
    <Outcome doing={previewing.error === null ? doing : { done: null, error: previewing.error }} />
  {/snippet}
</Dialog>

<style>
  .field {
    display: grid;
    grid-template-columns: 236px minmax(0, 1fr) 72px;
    align-items: center;
    gap: 2px 8px;
  }
  .confirm {
    flex-direction: row !important;
    align-items: center;
    margin-top: 8px;
  }
  summary {
    cursor: pointer;
  }
  details .section {
    margin-top: 8px;
  }
  @media (max-width: 640px) {
    .field {
      grid-template-columns: minmax(0, 1fr) 72px;
    }
    label {
      grid-column: 1 / -1;
    }
  }
</style>
