<!-- The playground's settings. An empty field means the default. -->
<script lang="ts">
  import type { Setting } from '../../lib/api';
  import { settingMeans } from '../../lib/format';
  import { digitsOf, parameterOf } from './playground';

  interface Props {
    settings: readonly Setting[];
    /** The parameter that the server rejected. */
    invalid: string | null;
    onapply: (changes: Record<string, string>) => void;
  }
  const { settings, invalid, onapply }: Props = $props();

  // Every step brings the same settings again, which must not undo what is being typed.
  const inEffect = $derived(JSON.stringify(Object.fromEntries(settings.map((one) => [one.name, one.value]))));
  let typed = $derived(JSON.parse(inEffect) as Record<string, string>);

  function submit(event: SubmitEvent): void {
    event.preventDefault();
    const changed = settings.filter((one) => digitsOf(typed[one.name] ?? '') !== one.value);
    onapply(Object.fromEntries(changed.map((one) => [parameterOf(one.name), digitsOf(typed[one.name] ?? '')])));
  }
</script>

<form aria-label="Settings" autocomplete="off" onsubmit={submit}>
  {#each settings as { name, says } (name)}
    <label data-from={says}>
      <span class="mono"
        >{#each name.split(/(?=\.)/) as part, i (i)}<wbr />{part}{/each}</span
      >
      <input
        {name}
        aria-label={name}
        aria-invalid={invalid === parameterOf(name)}
        data-from={says}
        bind:value={() => typed[name] ?? '', (text) => (typed = { ...typed, [name]: text })}
      />
      <span class="quiet small">{settingMeans(name, digitsOf(typed[name] ?? '')) ?? ''}</span>
    </label>
  {/each}
  <p class="quiet small">New settings replay all steps from the start.</p>
  <button type="submit">Apply settings</button>
</form>

<style>
  form {
    display: grid;
    gap: 4px;
  }
  label {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 7.5em 4.6em;
    gap: 6px;
    align-items: center;
    overflow-wrap: anywhere;
  }
  input {
    min-width: 0;
    padding-inline: 5px;
  }
  input[aria-invalid='true'] {
    border-color: var(--damaged);
    background: var(--damaged-soft);
  }
</style>
