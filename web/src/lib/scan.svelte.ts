// Drives a search or a follow: it requests one step after the other, and keeps a bounded list of the matches.
import type { Match, MatchPage, SearchOrder } from './api';
import { ApiError, wasAborted } from './http';

/** Requests one step. `cursor` is absent for the first. */
export type Step = (position: { cursor?: string; limit: number }, signal: AbortSignal) => Promise<MatchPage>;

/** A search stops after this many further matches, and a follow takes at most this many per step. */
export const kMatchesPerRound = 50;
export const kMaxMatches = { search: 500, follow: 200 } as const;
export const kFollowIntervalMs = 500;
export const kReconnectMs = 1000;
/** No response, a broker that is still starting, or a proxy in front of one that is down. */
const kUnavailable = [0, 502, 503, 504];
const kCursorExpired = 409;

export class Scan {
  /** `more`: a search has found a round of matches and waits to be continued. */
  state = $state<'running' | 'stopped' | 'more' | 'complete' | 'failed'>('stopped');
  /** In the order of the search, or newest first in a follow. */
  matches = $state.raw<readonly Match[]>([]);
  /** Includes the matches that have been dropped from the list. */
  found = $state(0);
  last = $state.raw<MatchPage | null>(null);
  scannedBytes = $state(0);
  skipped = $state(0n);
  deleted = $state(0n);
  error = $state.raw<ApiError | null>(null);
  /** A follow gets no response and keeps trying. */
  reconnecting = $state(false);
  /** A follow lost its cursor and started again at the newest records, so it may have missed some. */
  interrupted = $state(false);

  readonly #kind: 'search' | 'follow';
  readonly #step: Step;
  readonly #direction: 1 | -1;
  #cursor: string | null = null;
  /** The highest offset and timestamp that a follow has received from each partition. */
  readonly #newest: Record<number, { offset: bigint; timestampMs: number }> = {};
  /** After an interruption, the first steps may repeat records. */
  #mayRepeat = false;
  #control: AbortController | null = null;

  constructor(kind: 'search' | 'follow', step: Step, order: SearchOrder = 'oldest') {
    this.#direction = order === 'oldest' ? 1 : -1;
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
    this.interrupted = false;
  }

  async #search(signal: AbortSignal): Promise<void> {
    const earlier = this.matches;
    let round: Match[] = [];
    do {
      const page = await this.#next(kMatchesPerRound - round.length, signal);
      if (page.rows.length === 0) continue;
      this.found += page.rows.length;
      round = [...round, ...page.rows].sort(
        (a, b) => this.#direction * (a.record.timestamp_ms - b.record.timestamp_ms),
      );
      this.matches = [...earlier, ...round].slice(-kMaxMatches.search);
    } while (this.#cursor !== null && round.length < kMatchesPerRound);
    this.state = this.#cursor === null ? 'complete' : 'more';
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (;;) {
      const page = await this.#nextOrReconnect(signal);
      const rows = this.#withoutRepeats(page);
      this.found += rows.length;
      if (rows.length > 0) this.matches = rows.reverse().concat(this.matches).slice(0, kMaxMatches.follow);
      // Without a pause, a filter that is far behind catches up as fast as the inspector can read.
      if (!page.caught_up && page.rows.length === 0) continue;
      do {
        await new Promise((done) => setTimeout(done, kFollowIntervalMs));
        signal.throwIfAborted();
      } while (document.hidden);
    }
  }

  async #nextOrReconnect(signal: AbortSignal): Promise<MatchPage> {
    for (;;) {
      try {
        const page = await this.#next(kMatchesPerRound, signal);
        this.reconnecting = false;
        return page;
      } catch (reason) {
        signal.throwIfAborted();
        // A connection that breaks in the middle of a response is not an ApiError.
        const status = reason instanceof ApiError ? reason.status : 0;
        if (status === kCursorExpired && this.#cursor !== null) {
          this.#cursor = null;
          this.interrupted = true;
          this.#mayRepeat = true;
          continue;
        }
        this.reconnecting = kUnavailable.includes(status);
        if (!this.reconnecting) throw reason;
      }
      await new Promise((done) => setTimeout(done, kReconnectMs));
      signal.throwIfAborted();
    }
  }

  #withoutRepeats(page: MatchPage): Match[] {
    const rows = page.rows.filter(({ partition, record }) => {
      const newest = this.#newest[partition];
      if (!this.#mayRepeat || newest === undefined) return true;
      // The timestamp tells a repeat from a new record in a log that started again at offset 0.
      return BigInt(record.offset) > newest.offset || record.timestamp_ms > newest.timestampMs;
    });
    for (const { partition, record } of rows) {
      const offset = BigInt(record.offset);
      const newest = (this.#newest[partition] ??= { offset, timestampMs: record.timestamp_ms });
      if (offset > newest.offset) newest.offset = offset;
      newest.timestampMs = Math.max(newest.timestampMs, record.timestamp_ms);
    }
    if (page.caught_up) this.#mayRepeat = false;
    return rows;
  }

  async #next(limit: number, signal: AbortSignal): Promise<MatchPage> {
    const page = await this.#step(this.#cursor === null ? { limit } : { limit, cursor: this.#cursor }, signal);
    signal.throwIfAborted();
    this.#cursor = page.cursor;
    this.last = page;
    this.scannedBytes += page.scanned_bytes;
    this.skipped += BigInt(page.skipped_offsets);
    this.deleted += BigInt(page.deleted_offsets);
    return page;
  }
}
