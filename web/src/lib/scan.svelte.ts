// Drives a search or a follow: it requests one step after the other, and keeps a bounded list of the matches.
import type { Match, MatchPage } from './api';
import { ApiError, wasAborted } from './http';

/** Requests one step. `cursor` is absent for the first. */
export type Step = (position: { cursor?: string; limit: number }, signal: AbortSignal) => Promise<MatchPage>;

/** A search stops after this many further matches, and a follow takes at most this many per step. */
export const kMatchesPerRound = 50;
export const kMaxMatches = { search: 500, follow: 200 } as const;
export const kFollowIntervalMs = 500;
const kMaxWarnings = 20;

export class Scan {
  /** `more`: a search has found a round of matches and waits to be continued. */
  state = $state<'running' | 'stopped' | 'more' | 'complete' | 'failed'>('stopped');
  /** Oldest first in a search, newest first in a follow. */
  matches = $state.raw<readonly Match[]>([]);
  /** Includes the matches that have been dropped from the list. */
  found = $state(0);
  last = $state.raw<MatchPage | null>(null);
  scannedBytes = $state(0);
  skipped = $state(0n);
  deleted = $state(0n);
  warnings = $state.raw<readonly string[]>([]);
  error = $state.raw<ApiError | null>(null);

  readonly #kind: 'search' | 'follow';
  readonly #step: Step;
  #cursor: string | null = null;
  #control: AbortController | null = null;

  constructor(kind: 'search' | 'follow', step: Step) {
    this.#kind = kind;
    this.#step = step;
  }

  /** Starts, or continues after the last step that arrived. */
  run(): void {
    if (this.state === 'running' || this.state === 'complete') return;
    const control = new AbortController();
    this.#control = control;
    this.state = 'running';
    this.error = null;
    const loop = this.#kind === 'search' ? this.#search(control.signal) : this.#follow(control.signal);
    loop.catch((reason: unknown) => {
      if (control.signal.aborted || wasAborted(reason)) return;
      this.error = reason instanceof ApiError ? reason : new ApiError(0, String(reason));
      this.state = 'failed';
    });
  }

  /** The inspector works only while a request is open, so this also stops the work there. */
  stop(): void {
    this.#control?.abort();
    if (this.state === 'running') this.state = 'stopped';
  }

  clear(): void {
    this.matches = [];
  }

  async #search(signal: AbortSignal): Promise<void> {
    const earlier = this.matches;
    let round: Match[] = [];
    do {
      const page = await this.#next(kMatchesPerRound - round.length, signal);
      if (page.rows.length === 0) continue;
      round = [...round, ...page.rows].sort((a, b) => a.record.timestamp_ms - b.record.timestamp_ms);
      this.matches = [...earlier, ...round].slice(-kMaxMatches.search);
    } while (this.#cursor !== null && round.length < kMatchesPerRound);
    this.state = this.#cursor === null ? 'complete' : 'more';
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (;;) {
      const page = await this.#next(kMatchesPerRound, signal);
      if (page.rows.length > 0)
        this.matches = [...page.rows].reverse().concat(this.matches).slice(0, kMaxMatches.follow);
      // Without a pause, a filter that is far behind catches up as fast as the inspector can read.
      if (!page.caught_up && page.rows.length === 0) continue;
      do {
        await new Promise((done) => setTimeout(done, kFollowIntervalMs));
        signal.throwIfAborted();
      } while (document.hidden);
    }
  }

  async #next(limit: number, signal: AbortSignal): Promise<MatchPage> {
    const page = await this.#step(this.#cursor === null ? { limit } : { limit, cursor: this.#cursor }, signal);
    signal.throwIfAborted();
    this.#cursor = page.cursor;
    this.last = page;
    this.found += page.rows.length;
    this.scannedBytes += page.scanned_bytes;
    this.skipped += BigInt(page.skipped_offsets);
    this.deleted += BigInt(page.deleted_offsets);
    const fresh = page.warnings.filter((warning) => !this.warnings.includes(warning));
    if (fresh.length > 0) this.warnings = [...this.warnings, ...fresh].slice(0, kMaxWarnings);
    return page;
  }
}
