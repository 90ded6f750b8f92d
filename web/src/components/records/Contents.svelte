<!-- A key, a value, a header or an excerpt: decoded, as text or in hex. Its contents are only ever text. -->
<script lang="ts">
  import type { Bytes } from '../../lib/api';
  import { textOf, visible } from '../../lib/contents';
  import { download, messageOf } from '../../lib/download';
  import { exactBytes } from '../../lib/format';
  import { hexLines, prettyJson } from '../../views/partition/show';
  import { encodingOf, type Form } from './formats';
  import { loadWhole, type Addresses } from './whole';

  const {
    bytes,
    what,
    form,
    position = 0,
    addresses = null,
  }: {
    bytes: Bytes;
    what: string;
    form: Form;
    /** Of the first byte, for an excerpt. */
    position?: number;
    /** Null if the whole contents cannot be loaded. */
    addresses?: Addresses | null;
  } = $props();

  // The records of internal topics show their decoded form below the bytes.
  const isInternal = $derived(bytes.decoding === null && bytes.decoded !== null);
  const view = $derived.by(() => {
    if (form === 'hex') return 'hex';
    if (bytes.decoded !== null && (form === 'json' || !isInternal)) return 'decoded';
    return textOf(bytes) === null ? 'hex' : 'text';
  });
  const isCut = $derived(
    { hex: bytes.hex.length < 2 * bytes.size_bytes, decoded: bytes.decoded_truncated, text: bytes.truncated }[view],
  );
  const beginning = $derived({ hex: bytes.hex, decoded: bytes.decoded, text: bytes.text }[view] ?? '');
  const address = $derived(view === 'decoded' ? addresses?.decoded : addresses?.stored);

  let loaded = $state.raw<{ id: string; contents: string } | null>(null);
  const id = $derived(`${view} ${address}`);
  const whole = $derived(loaded?.id === id ? loaded.contents : null);
  const shown = $derived.by(() => {
    const contents = whole ?? beginning;
    if (view === 'hex') return hexLines(contents, position);
    const isJson = view === 'decoded' || bytes.json !== null;
    return visible(isJson && (form === 'json' || whole !== null) ? prettyJson(contents) : contents);
  });
  const label = $derived(view === 'hex' ? 'in hex' : form === 'json' && view === 'decoded' ? 'as JSON' : 'as text');
  const encoding = $derived(encodingOf(bytes));
  const hasTools = $derived(
    addresses !== null && !bytes.withheld && bytes.size_bytes > 0 && (what === 'value' || isCut),
  );
  let outcome = $state('');

  async function load(): Promise<string> {
    if (!isCut || address === undefined) return beginning;
    return whole ?? (await loadWhole(address, view === 'hex' ? 'hex' : 'text'));
  }

  async function expand(): Promise<void> {
    loaded = whole === null ? { id, contents: await load() } : null;
  }

  async function copy(): Promise<void> {
    if (!isSecureContext) throw new Error('The browser allows copying only on localhost or over HTTPS.');
    await navigator.clipboard.writeText(await load());
    outcome = 'Copied.';
  }

  function attempt(action: () => Promise<unknown>): void {
    outcome = '';
    action().catch((reason: unknown) => (outcome = messageOf(reason)));
  }

  /** Makes a block a tab stop while it scrolls, so that the arrow keys can reach all of it. */
  function reachable(element: HTMLElement): { destroy: () => void } {
    // A row that `content-visibility` skips is not observed until it comes near the window, so assume that it scrolls.
    element.tabIndex = 0;
    const observer = new ResizeObserver(() => {
      if (element.scrollHeight > element.clientHeight) element.tabIndex = 0;
      else if (element !== document.activeElement) element.removeAttribute('tabindex');
    });
    observer.observe(element);
    return {
      destroy: () => {
        observer.disconnect();
      },
    };
  }
</script>

{#snippet block(text: string, name: string, kind: string = '')}
  <pre class={kind} role="group" use:reachable aria-label={name}>{text}</pre>
{/snippet}

{#snippet tool(text: string, action: () => Promise<unknown>)}
  <button type="button" class="plain" aria-label="{text}: {what}" onclick={() => attempt(action)}>{text}</button>
{/snippet}

{#if bytes.withheld}
  <span class="quiet">withheld, because it may contain a secret</span>
{:else if bytes.size_bytes === 0}
  <span class="quiet">empty</span>
{:else}
  {@render block(shown, `${what} ${label}`, whole === null ? '' : 'whole')}
{/if}
{#if isInternal && (view !== 'decoded' || bytes.withheld)}
  {@render block(visible(bytes.decoded ?? ''), `${what}, decoded`, 'internal')}
{/if}
{#if bytes.decoding_problem !== null && bytes.decoding !== 'unrecognized'}
  <p class="problem small">
    {bytes.decoded === null ? 'Not decoded' : 'Decoded without its schema'}: {visible(bytes.decoding_problem)}.
  </p>
{/if}
{#if !bytes.withheld && (encoding !== '' || isCut || hasTools)}
  <p class="about quiet small">
    {#if encoding !== ''}<span>{visible(encoding)}</span>{/if}
    {#if isCut && whole === null}<span>truncated; the full size is {exactBytes(bytes.size_bytes)}</span>{/if}
    {#if hasTools && addresses !== null}
      {#if isCut}{@render tool(whole === null ? 'Show all' : 'Show less', expand)}{/if}
      {@render tool('Copy', copy)}
      {@render tool('Download', () => download(addresses.stored))}
      {#if view === 'decoded' && encoding !== ''}{@render tool('Download JSON', () => download(addresses.decoded))}{/if}
      <span aria-live="polite">{outcome}</span>
    {/if}
  </p>
{/if}
<!-- A long log message with a colour code in it counts as binary, but its text reaches further than its hex. -->
{#if view === 'hex' && isCut && form !== 'hex' && bytes.text !== null}
  <details>
    <summary class="quiet small">Show as text</summary>
    {@render block(visible(bytes.text), `${what} as text`)}
  </details>
{/if}

<style>
  pre {
    margin: 0;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    max-height: 16em;
    overflow-y: auto;
  }
  .whole {
    max-height: 70vh;
  }
  .internal {
    color: var(--control-ink);
  }
  .problem {
    color: var(--going-ink);
    overflow-wrap: anywhere;
  }
  .about {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 0 12px;
  }
  .about button {
    min-height: 24px;
    color: var(--link);
  }
  .about button:hover:not(:disabled) {
    background: none;
    text-decoration: underline;
  }
</style>
