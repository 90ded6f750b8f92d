<!-- The section of a streams group's page that shows which topics each subtopology reads and writes. -->
<script lang="ts">
  import type { StreamsTopology, Subtopology } from '../lib/api';
  import { plural } from '../lib/format';
  import { href } from '../lib/router';
  import Note from './common/Note.svelte';
  import Sentence from './common/Sentence.svelte';

  const { topology }: { topology: StreamsTopology } = $props();

  const topicsOf = (part: Subtopology): { role: string; topics: readonly string[] }[] =>
    [
      { role: 'reads', topics: [...part.source_topics, ...part.repartition_source_topics] },
      { role: 'repartitions into', topics: part.repartition_sink_topics },
      { role: 'changelogs', topics: part.changelog_topics },
    ].filter((row) => row.topics.length > 0);
</script>

<section class="section" aria-labelledby="topology">
  <div class="section-head">
    <h2 id="topology">Topology</h2>
    <Sentence text="Each subtopology has one task for each partition number of the topics that it reads." />
  </div>
  {#if topology.problem !== null}<Note kind="going">{topology.problem}</Note>{/if}
  <ul>
    {#each topology.subtopologies as part, index (index)}
      <li>
        <div>subtopology {part.id}{part.tasks === null ? '' : `, ${plural(part.tasks, 'task')}`}</div>
        <dl>
          {#each topicsOf(part) as row (row.role)}
            <dt>{row.role}</dt>
            <dd>
              {#each row.topics as topic, at (at)}<a href={href(['topics', topic])}>{topic}</a>{/each}
            </dd>
          {/each}
        </dl>
      </li>
    {/each}
  </ul>
</section>

<style>
  li {
    padding: 6px 0;
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  dl {
    display: grid;
    grid-template-columns: max-content 1fr;
    gap: 2px 16px;
  }
  dt {
    color: var(--ink-2);
  }
  a {
    margin-right: 16px;
    text-decoration: underline;
  }
</style>
