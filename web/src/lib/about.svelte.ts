// Whose data is shown, and what time it is there.
import * as api from './api';
import { ApiError } from './http';
import { live } from './live.svelte';
import { session } from './session.svelte';

/** How long the port of a local cluster's broker may be closed, while it stops or starts, before that counts as an error. */
const kRestartGraceMs = 20_000;

class Subject {
  value = $state.raw<api.About | null>(null);
  error = $state.raw<ApiError | null>(null);
  /** The inspector's clock minus this machine's. */
  skewMs = $state(0);
  /** Since when the port of a local cluster's broker has not responded; null while it does. */
  #silentSinceMs = $state<number | null>(null);
  #loads = 0;

  async load(): Promise<void> {
    this.#loads += 1;
    try {
      const about = await api.about();
      const before = this.value;
      const hasRestarted = before !== null && (before.mode !== about.mode || before.started_ms !== about.started_ms);
      const wasSilent = this.#silentSinceMs !== null;
      this.skewMs = about.now_ms - Date.now();
      this.value = about;
      this.error = null;
      this.#silentSinceMs = null;
      if (about.local_cluster && hasRestarted) live.end();
      if (about.mode === 'broker') live.start();
      if (about.local_cluster && (hasRestarted || wasSilent)) session.askAgain();
    } catch (reason) {
      const error = reason instanceof ApiError ? reason : new ApiError(0, String(reason));
      if (this.mayBeRestart(error)) this.#silentSinceMs ??= Date.now();
      const isRestart = this.#silentSinceMs !== null && Date.now() - this.#silentSinceMs < kRestartGraceMs;
      this.error = isRestart ? null : error;
    } finally {
      this.#loads -= 1;
    }
  }

  /** load(), unless one is running. */
  refresh(): void {
    if (this.#loads === 0) void this.load();
  }

  /** Whether a stop or a start of this broker of a local cluster explains the error. */
  mayBeRestart(error: ApiError): boolean {
    return this.isLocalCluster && this.error === null && (error.status === 0 || error.status === 503);
  }

  get isRestarting(): boolean {
    return this.#silentSinceMs !== null && this.error === null;
  }

  // These are derived, so that their readers run again only when they change, and not each time a local cluster is polled.
  readonly actions = $derived(this.value?.actions ?? false);
  /** A directory that some broker writes to while it is read. */
  readonly isGrowing = $derived(this.value?.mode === 'directory' && this.value.log_dirs.some((dir) => dir.in_use));
  readonly isBroker = $derived(this.value?.mode === 'broker');
  readonly inCluster = $derived(this.value?.in_cluster ?? false);
  /** `cordwood --brokers N`. */
  readonly isLocalCluster = $derived(this.value?.local_cluster ?? false);
}

export const subject = new Subject();

/** The time where the data is, to the second: for ages and countdowns. */
class Clock {
  now = $state(Date.now());
  #timer: ReturnType<typeof setInterval> | undefined;

  start(): () => void {
    this.#timer = setInterval(() => {
      if (!document.hidden && live.state !== 'paused') this.now = Date.now() + subject.skewMs;
    }, 1000);
    return () => {
      clearInterval(this.#timer);
    };
  }
}

export const clock = new Clock();
