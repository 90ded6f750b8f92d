<!-- The forms that add a step to the playground. -->
<script lang="ts">
  import { parseTime } from '../../lib/format';
  import { appendStep, digitsOf, parseSpan } from './playground';

  interface Props {
    /** The time of t = 0. */
    startsMs: number;
    onstep: (step: string) => void;
    onreject: (message: string) => void;
  }
  const { startsMs, onstep, onreject }: Props = $props();

  const append = $state({ count: '5', batch: '1', size: '200', text: '', codec: 'none' });
  let pause = $state('1 s');
  let wait = $state('30 s');
  let offset = $state('0');
  let time = $state('2.5 s');

  /** `stepOf` gets the milliseconds that were typed into the field with this label. */
  function addTimed(label: string, ms: number | null, stepOf: (ms: number) => string): void {
    if (ms === null) onreject(`${label}: enter a time such as 500 ms, 30 s, 5 min, 2 h or 7 d.`);
    else onstep(stepOf(ms));
  }

  /** The lookup's own text shows dates, so a date is accepted too. */
  function sinceStart(text: string): number | null {
    const date = text.includes('-') ? parseTime(text) : null;
    return date === null ? parseSpan(text) : Math.max(0, date - startsMs);
  }

  const submit = (action: () => void) => (event: SubmitEvent) => {
    event.preventDefault();
    action();
  };
</script>

<div class="forms">
  <form
    aria-label="Append records"
    autocomplete="off"
    onsubmit={submit(() => addTimed('Time per batch', parseSpan(pause), (ms) => appendStep(append, ms)))}
  >
    <label>Records <input bind:value={append.count} inputmode="numeric" /></label>
    <label>Per batch <input bind:value={append.batch} inputmode="numeric" /></label>
    <label>Time per batch <input bind:value={pause} /></label>
    <label>Value bytes <input bind:value={append.size} inputmode="numeric" disabled={append.text !== ''} /></label>
    <label class="wide">Or this text <input bind:value={append.text} maxlength="200" /></label>
    <label>
      Compression
      <select bind:value={append.codec}>
        {#each ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as codec (codec)}<option>{codec}</option>{/each}
      </select>
    </label>
    <button type="submit" class="main wide">Append</button>
  </form>
  <form
    aria-label="Let time pass"
    autocomplete="off"
    onsubmit={submit(() => addTimed('Duration', parseSpan(wait), (ms) => `wait ms=${ms}`))}
  >
    <label>Duration <input bind:value={wait} /></label>
    <button type="submit" class="wide">Let time pass</button>
  </form>
  <form
    aria-label="Look up an offset"
    autocomplete="off"
    onsubmit={submit(() => onstep(`lookup offset=${digitsOf(offset)}`))}
  >
    <label>Offset <input bind:value={offset} inputmode="numeric" /></label>
    <button type="submit" class="wide">Look up offset</button>
  </form>
  <form
    aria-label="Look up a time"
    autocomplete="off"
    onsubmit={submit(() => addTimed('Time t', sinceStart(time), (ms) => `lookup time=${ms}`))}
  >
    <label>Time t <input bind:value={time} /></label>
    <button type="submit" class="wide">Look up time</button>
  </form>
</div>

<style>
  .forms {
    display: grid;
    gap: 8px;
  }
  form {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: 6px 8px;
    align-items: end;
  }
  form:first-child {
    padding-bottom: 12px;
    border-bottom: 1px solid var(--line);
  }
  label {
    display: grid;
    gap: 2px;
    color: var(--ink-2);
    font-size: var(--text-small);
  }
  input,
  select {
    width: 100%;
    min-width: 0;
    color: var(--ink);
  }
  input:disabled {
    color: var(--ink-3);
    background: var(--ground-2);
  }
  .wide {
    grid-column: span 2;
  }
</style>
