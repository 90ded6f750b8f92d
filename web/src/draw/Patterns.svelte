<script lang="ts">
  // The second signs of the grammar as SVG patterns, to be laid over a coloured shape: fill="url(#{id}-going)".
  const { id }: { id: string } = $props();
</script>

<defs>
  <pattern id="{id}-going" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect width="2.5" height="7" fill="var(--ground)" opacity="0.75" />
  </pattern>
  <pattern id="{id}-aborted" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(-45)">
    <rect width="1.6" height="6" fill="var(--ground)" />
  </pattern>
  <pattern id="{id}-control" width="6" height="6" patternUnits="userSpaceOnUse">
    <circle cx="2" cy="2" r="1.2" fill="var(--ground)" /><circle cx="5" cy="5" r="1.2" fill="var(--ground)" />
  </pattern>
  <pattern id="{id}-damaged" width="8" height="8" patternUnits="userSpaceOnUse">
    <path d="M0 0L8 8M8 0L0 8" stroke="var(--ground)" stroke-width="1.4" fill="none" />
  </pattern>
  <pattern id="{id}-tombstone" width="8" height="8" patternUnits="userSpaceOnUse">
    <path d="M4 1V7M1 4H7" stroke="var(--ground)" stroke-width="1.3" fill="none" />
  </pattern>
  <pattern id="{id}-uncopied" width="5" height="5" patternUnits="userSpaceOnUse">
    <rect width="5" height="2" fill="var(--ground)" opacity="0.75" />
  </pattern>
  <pattern id="{id}-uploading" width="10" height="8" patternUnits="userSpaceOnUse">
    <path d="M1 6L5 2L9 6" stroke="var(--ground)" stroke-width="1.5" fill="none" />
  </pattern>
  <pattern id="{id}-unread" width="6" height="6" patternUnits="userSpaceOnUse">
    <path d="M0 6L6 0" stroke="var(--line-strong)" stroke-width="0.7" fill="none" />
  </pattern>
</defs>
