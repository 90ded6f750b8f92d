<!-- Away from loopback the inspector demands a token. It is kept for this tab only. -->
<script lang="ts">
  import { session } from '../lib/session.svelte';
  import { live } from '../lib/live.svelte';
  import Dialog from './common/Dialog.svelte';

  let token = $state('');
  const wrong = session.token !== null;

  function submit(): void {
    session.accept(token.trim());
    live.resume();
  }
</script>

<Dialog
  title="This inspector requires a token"
  action="Continue"
  ready={token.trim() !== ''}
  onsubmit={submit}
  onclose={() => (session.refused = false)}
>
  <p>
    {wrong ? 'That token is not correct.' : 'Enter the token to see the data.'}
    The token is the value of cordwood.inspector.token. If that is not set, the token is printed at startup.
  </p>
  <label>Token <input type="password" autocomplete="off" bind:value={token} /></label>
</Dialog>
