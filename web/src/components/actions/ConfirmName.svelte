<!-- The field in which the name of what will be deleted must be typed. -->
<script lang="ts">
  let { noun, value = $bindable() }: { noun: string; value: string } = $props();
</script>

<label>
  Type the {noun}’s name to confirm
  <input bind:value autocomplete="off" autocapitalize="off" spellcheck="false" />
</label>
