/**
 * Streams score changes as server-sent events. A reconnecting or slow subscriber receives only the
 * current state of each player that changed since its last event.
 *
 * ```text
 * event: reset      reload all displayed data; later changes follow as events
 * event: player     a leaderboard entry, or {"id":"alice","deleted":true}
 * ```
 *
 * @module
 */
import type { ServerResponse } from "node:http";
import { formatEvent, HEARTBEAT, SseFeed, type Subscriber } from "../../ui/web/sse_feed.ts";

/** Number of changes retained for reconnecting subscribers. */
const RETAINED_CHANGES = 10_000;

/** Maximum number of concurrent subscribers. */
const SUBSCRIBERS_MAX = 1000;

/** Delay for batching changes. */
const BATCH_MS = 20;

/** Number of characters to serialize for a subscriber before yielding to the event loop. */
const CHARACTERS_PER_WRITE = 32 * 1024;

export class ChangeFeed {
  readonly #textOf: (id: string) => string;
  /** Log of the IDs of changed players. */
  readonly #feed: SseFeed;
  /** The rest of the batch that each subscriber is receiving, in reverse order. */
  readonly #batches = new WeakMap<Subscriber, string[]>();
  #isSending = false;
  #isClosed = false;

  /**
   * @param generation Id that is unique across nodes and restarts. Event sequence numbers are valid
   *   only together with this id.
   * @param textOf Serializes a player's current state.
   */
  constructor(generation: string, textOf: (id: string) => string) {
    this.#feed = new SseFeed(generation);
    this.#textOf = textOf;
  }

  get isFull(): boolean {
    return this.#feed.subscribers.size >= SUBSCRIBERS_MAX;
  }

  add(id: string): void {
    this.#feed.append(id);
    if (this.#feed.entries.length > 2 * RETAINED_CHANGES) this.#feed.discard(RETAINED_CHANGES);
    if (this.#feed.subscribers.size === 0 || this.#isSending) return;
    this.#isSending = true;
    setTimeout(() => {
      this.#isSending = false;
      for (const subscriber of this.#feed.subscribers) this.#send(subscriber);
    }, BATCH_MS);
  }

  /**
   * Subscribes a client to the feed.
   *
   * @param lastId The client's Last-Event-ID, which may come from another node.
   */
  serve(response: ServerResponse, lastId: string | undefined): void {
    const subscriber = this.#feed.subscribe(response, lastId);
    // A browser reconnects after an empty stream, but gives up after an error status.
    if (this.#isClosed) return this.close();
    // A resuming client may have no pending events, so send an SSE comment to flush the response
    // headers.
    if (subscriber.next >= 0) response.write(HEARTBEAT);
    response.on("drain", () => setImmediate(() => this.#send(subscriber)));
    this.#send(subscriber);
  }

  /** Ends all current and future streams, so that their clients reconnect to another node. */
  close(): void {
    this.#isClosed = true;
    for (const { response } of this.#feed.subscribers) response.end();
    this.#feed.subscribers.clear();
  }

  #send(subscriber: Subscriber): void {
    const { response } = subscriber;
    if (response.writableNeedDrain || !this.#feed.subscribers.has(subscriber)) return;
    let batch = this.#batches.get(subscriber) ?? [];
    if (batch.length === 0) {
      if (subscriber.next === this.#feed.end) return;
      const ids = this.#feed.takeUnsent(subscriber);
      if (ids === undefined)
        return void response.write(this.#feed.idLine(subscriber.next) + formatEvent("reset", "{}"));
      batch = [...new Set(ids)].toReversed();
      this.#batches.set(subscriber, batch);
    }
    let text = "";
    while (batch.length > 0 && text.length < CHARACTERS_PER_WRITE) {
      // Only the last event carries an id, so an interrupted batch is resent in full.
      if (batch.length === 1) text += this.#feed.idLine(subscriber.next);
      text += formatEvent("player", this.#textOf(batch.pop()!));
    }
    const hasMore = batch.length > 0 || subscriber.next < this.#feed.end;
    if (response.write(text) && hasMore) setImmediate(() => this.#send(subscriber));
  }
}
