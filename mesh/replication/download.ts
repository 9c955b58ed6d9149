/**
 * The receiving side of a message that spans several pages.
 *
 * @module
 */
import { type Delta, DeltaDecoder, type Page } from "../dots/delta.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";

/** Initial and minimum number of pages requested ahead. */
const WINDOW_PAGES_MIN = 8;

/** Maximum number of pages requested ahead. They fit in the transport's send queue. */
export const WINDOW_PAGES_MAX = 32;

/**
 * Period that sizes the window of outstanding page requests: the window equals the number of pages
 * that arrived in the last period. That keeps a fast link busy, and on a slow link it limits how
 * long other messages queue behind pages.
 */
const WINDOW_MS = 2000;

/** A transfer is interrupted after this long without progress. */
export const TRANSFER_TIMEOUT_MS = 20_000;

/** The shorter timeout that applies once the source may have stopped. */
const SUSPECT_TIMEOUT_MS = 5000;

/** Minimum time to wait for a page before requesting it again. */
const RETRY_MS = 500;

/** Maximum time between retries, which allows several of them before the transfer times out. */
const RETRY_MS_MAX = 4000;

/** Maximum number of pages that may arrive ahead of a missing page. */
const REORDER_PAGES_MAX = 32;

/** A delta and the pages that it was decoded from, which are journaled and forwarded unchanged. */
export interface ReceivedDelta {
  readonly delta: Delta;
  readonly pages: readonly Page[];
}

/** Decodes pages that may arrive out of order or more than once. */
export class Reassembly {
  readonly #decoder = new DeltaDecoder();
  readonly #early = new Map<number, Page>();
  readonly #decoded: Page[] = [];

  /** Index of the first missing page. */
  get nextIndex(): number {
    return this.#decoded.length;
  }

  /** The part of the delta that precedes the first missing page. */
  get prefix(): Delta {
    return this.#decoder.delta;
  }

  has(index: number): boolean {
    return index < this.nextIndex || this.#early.has(index);
  }

  /** Adds a page and returns the delta if it is now complete. */
  add(index: number, page: Page): ReceivedDelta | "incomplete" | "malformed" {
    if (this.has(index) || index > this.nextIndex + REORDER_PAGES_MAX) return "incomplete";
    // Copy the page, because the transport may reuse its buffer.
    this.#early.set(index, { ...page, bytes: Buffer.from(page.bytes) });
    for (let next; (next = this.#early.get(this.nextIndex));) {
      this.#early.delete(this.nextIndex);
      this.#decoded.push(next);
      if (!this.#decoder.add(next.bytes)) return "malformed";
      if (next.isLast) return { delta: this.#decoder.delta, pages: this.#decoded };
    }
    return "incomplete";
  }
}

export interface DownloadEffects {
  fetch(index: number): void;
  /** Called after the last page, with `undefined` if a page was malformed. */
  onEnd(received: ReceivedDelta | undefined): void;
  /** Called instead of `onEnd` if pages stop arriving, with the part received so far. */
  onInterrupted(prefix: Delta): void;
}

/** Fetches the pages of an offered message with a sliding window, and retries lost pages. */
export class Download {
  readonly #environment: Environment;
  readonly #effects: DownloadEffects;
  readonly #pages = new Reassembly();
  #requestedCount = 0;
  #highestIndex = 0;
  /** Arrival times of the pages that determine the window. */
  #arrivalsMs: number[] = [];
  /** Moving average of the time between two pages. */
  #intervalMs = 0;
  #timeoutMs = TRANSFER_TIMEOUT_MS;
  #receivedAtMs: number;
  #cancelRetry: Cancel = () => {};

  constructor(environment: Environment, effects: DownloadEffects) {
    this.#environment = environment;
    this.#effects = effects;
    this.#receivedAtMs = environment.nowMs();
    this.#fillWindow();
  }

  /** Time since the last page arrived. */
  get silentMs(): number {
    return this.#environment.nowMs() - this.#receivedAtMs;
  }

  /** Adds a page. A download that was interrupted continues. */
  receive(index: number, page: Page): void {
    const nowMs = this.#environment.nowMs();
    this.#intervalMs += (this.silentMs - this.#intervalMs) / 4;
    this.#receivedAtMs = nowMs;
    this.#cancelRetry();
    if (index >= this.#requestedCount) return this.#scheduleRetry(0);
    this.#highestIndex = Math.max(this.#highestIndex, index);
    this.#arrivalsMs = [...this.#arrivalsMs, nowMs]
      .filter((atMs) => nowMs - atMs < WINDOW_MS)
      .slice(-WINDOW_PAGES_MAX);
    const result = this.#pages.add(index, page);
    if (result === "incomplete") this.#fillWindow();
    else this.#effects.onEnd(result === "malformed" ? undefined : result);
  }

  /**
   * Shortens the timeout, because the sender is reported to have failed. The download is
   * not canceled: on a slow link, its own pages can delay the failure detector's probes and make a
   * healthy sender appear dead.
   */
  suspectSource(): void {
    this.#timeoutMs = SUSPECT_TIMEOUT_MS;
  }

  /** Ends the download now, because the sender has left. */
  interrupt(): void {
    this.#cancelRetry();
    this.#effects.onInterrupted(this.#pages.prefix);
  }

  #fillWindow(): void {
    const windowPages = Math.max(WINDOW_PAGES_MIN, this.#arrivalsMs.length);
    while (this.#requestedCount < this.#pages.nextIndex + windowPages)
      this.#effects.fetch(this.#requestedCount++);
    this.#scheduleRetry(0);
  }

  #scheduleRetry(stalledMs: number): void {
    // On a slow link, an early retry would only queue a second copy behind the first.
    const delayMs = Math.min(RETRY_MS + 2 * this.#intervalMs + stalledMs / 4, RETRY_MS_MAX);
    this.#cancelRetry = this.#environment.after(delayMs, () => {
      if (this.silentMs >= this.#timeoutMs) return this.interrupt();
      const first = this.#pages.nextIndex;
      // Request the first missing page and any gaps up to the highest page received. Later pages
      // may not be lost, but only queued behind the missing one.
      for (let index = first; index <= Math.max(first, this.#highestIndex); index++)
        if (!this.#pages.has(index)) this.#effects.fetch(index);
      this.#scheduleRetry(stalledMs + delayMs);
    });
  }
}
