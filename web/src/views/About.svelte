<script lang="ts">
  import { clock, subject } from '../lib/about.svelte';
  import { ago, bytes, capital, count, exactBytes, kUnknown, plural, time } from '../lib/format';
  import { isSecured, securityLabel } from '../lib/listeners';
  import { grammar, type Kind } from '../lib/grammar';
  import From from '../components/common/From.svelte';
  import Note from '../components/common/Note.svelte';
  import Sentence from '../components/common/Sentence.svelte';
  import Sign from '../components/common/Sign.svelte';

  const about = $derived(subject.value);
  const kinds = Object.keys(grammar) as Kind[];

  const says = $derived(
    about === null
      ? ''
      : about.mode === 'broker'
        ? `This inspector runs inside a broker. ${about.actions ? 'Actions are enabled, so you can change data from here.' : 'It is read-only. Set cordwood.inspector.actions=true to change data from here.'}`
        : about.local_cluster
          ? 'This broker is stopped. The inspector reads its directories and never changes them.'
          : 'This inspector reads a data directory and never changes it. Files that a broker would repair at startup are shown unrepaired.',
  );
</script>

<div class="view">
  <div class="view-head">
    <h1>About</h1>
    <Sentence text={says} />
  </div>
  {#if about !== null}
    {#each about.warnings as warning, at (at)}<Note kind="going">{capital(warning)}</Note>{/each}
    <dl class="facts">
      <div>
        <dt>Cordwood</dt>
        <dd><From of="The version of the binary that serves this page.">{about.version}</From></dd>
      </div>
      {#if about.node_id !== null}<div>
          <dt>node.id</dt>
          <dd><From of="meta.properties">{about.node_id}</From></dd>
        </div>{/if}
      {#if about.cluster_id !== null}<div>
          <dt>cluster id</dt>
          <dd class="mono"><From of="meta.properties">{about.cluster_id}</From></dd>
        </div>{/if}
      {#if about.started_ms !== null}<div>
          <dt>started</dt>
          <dd><From of={time(about.started_ms)}>{ago(about.started_ms, clock.now)}</From></dd>
        </div>{/if}
      <div>
        <dt>listeners</dt>
        <dd>
          <From of="The addresses on which the broker accepts clients."
            >{about.listeners.length === 0 ? 'none' : about.listeners.join(', ')}</From
          >
        </dd>
      </div>
      {#if about.listener_security.some(isSecured)}<div>
          <dt>security</dt>
          <dd>{about.listener_security.map((each) => `${each.name}: ${securityLabel(each)}`).join('; ')}</dd>
        </div>{/if}
      {#if about.authorizer !== null}<div>
          <dt>ACLs</dt>
          <dd><From of="authorizer.class.name">{about.authorizer ? 'enforced' : 'not enforced'}</From></dd>
        </div>{/if}
    </dl>
    <section class="section" aria-labelledby="dirs">
      <div class="section-head">
        <h2 id="dirs">Log directories</h2>
        <a href="/storage">Disk usage</a>
      </div>
      {#each about.log_dirs as dir (dir.path)}
        <div class="dir">
          <h3 class="mono">{dir.path}</h3>
          {#if dir.offline !== null}<Note kind="damaged">This directory is offline: {dir.offline}</Note>{/if}
          <dl class="facts">
            <div>
              <dt>partitions</dt>
              <dd><From of="The number of partition directories.">{count(dir.partitions)}</From></dd>
            </div>
            <div>
              <dt>log size</dt>
              <dd><From of="{exactBytes(dir.size_bytes)} in .log files.">{bytes(dir.size_bytes)}</From></dd>
            </div>
            <div>
              <dt>in use</dt>
              <dd><From of="Whether a broker holds the .lock file.">{dir.in_use ? 'yes' : 'no'}</From></dd>
            </div>
            {#if dir.clean !== null}<div>
                <dt>last shutdown</dt>
                <dd>
                  <From of=".kafka_cleanshutdown"
                    >{dir.clean ? 'clean' : 'unclean; the next start will recover the logs'}</From
                  >
                </dd>
              </div>{/if}
            {#if dir.directory_id !== null}<div>
                <dt>directory.id</dt>
                <dd class="mono"><From of="meta.properties">{dir.directory_id}</From></dd>
              </div>{/if}
          </dl>
        </div>
      {:else}
        <p class="quiet">{plural(0, 'directory', 'directories')}</p>
      {/each}
    </section>
  {:else}
    <p class="quiet">{kUnknown}</p>
  {/if}
  <section class="section" aria-labelledby="signs">
    <div class="section-head">
      <h2 id="signs">Colours and symbols</h2>
      <Sentence text="Each colour has a symbol, and both mean the same in every view." />
    </div>
    <dl class="signs">
      {#each kinds as kind (kind)}
        <dt><span class="swatch" style:background="var(--{kind})"></span><Sign {kind} /> {grammar[kind].label}</dt>
        <dd>{grammar[kind].says}</dd>
      {/each}
    </dl>
  </section>
  <section class="section" aria-labelledby="keys">
    <div class="section-head"><h2 id="keys">Keyboard</h2></div>
    <dl class="signs">
      <dt><kbd>/</kbd></dt>
      <dd>Focus the filter.</dd>
      <dt><kbd>Tab</kbd></dt>
      <dd>Move to the next link, table, drawing or number. A focused number shows its source.</dd>
      <dt><kbd>↑ ↓ ← →</kbd></dt>
      <dd>
        Move between the cells of a table. <kbd>Page ↑ ↓</kbd> moves by a page. <kbd>Ctrl Home</kbd> and
        <kbd>Ctrl End</kbd> move to the first and last row.
      </dd>
      <dt><kbd>Enter</kbd></dt>
      <dd>Open the row.</dd>
      <dt><kbd>Esc</kbd></dt>
      <dd>Hide a tooltip, clear a filter or close a dialog.</dd>
    </dl>
  </section>
  <section class="section" aria-labelledby="scripts">
    <div class="section-head"><h2 id="scripts">For scripts</h2></div>
    <p class="quiet">
      All data on these pages is available as JSON, for example at <a href="/api/v1/about" target="_blank"
        >/api/v1/about</a
      >
      and
      <a href="/api/v1/topics" target="_blank">/api/v1/topics</a>.
      <a href="/api/v1/openapi.json" target="_blank">/api/v1/openapi.json</a> describes the API. Prometheus can scrape
      <a href="/metrics" target="_blank">/metrics</a>.
    </p>
  </section>
</div>

<style>
  .dir {
    display: flex;
    flex-direction: column;
    gap: 6px;
    padding-bottom: 12px;
    border-bottom: 1px solid var(--line);
  }
  .dir h3 {
    font-size: var(--text);
  }
  .signs {
    display: grid;
    grid-template-columns: max-content 1fr;
    gap: 4px 20px;
    align-items: baseline;
  }
  .signs dd {
    color: var(--ink-2);
  }
  .swatch {
    display: inline-block;
    width: 20px;
    height: 11px;
    margin-right: 8px;
    vertical-align: -1px;
  }
  kbd {
    padding: 0 4px;
    border: 1px solid var(--line-strong);
    border-radius: var(--radius);
    background: var(--ground-2);
    font: inherit;
    font-size: var(--text-small);
    color: var(--ink);
  }
  @media (max-width: 640px) {
    .signs {
      grid-template-columns: 1fr;
      gap: 1px;
    }
    .signs dd {
      margin-bottom: 6px;
    }
  }
</style>
