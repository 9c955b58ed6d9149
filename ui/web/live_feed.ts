/**
 * Event feed of the live pages. New and reconnecting clients receive the events they missed.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";
import { formatEvent, SseFeed } from "./sse_feed.ts";

/** Maximum size of the event history that is replayed to new clients. */
const HISTORY_BYTES_MAX = 32 * 1024 * 1024;

/**
 * A client whose send buffer exceeds this size is disconnected. Browsers reconnect automatically.
 */
const BACKLOG_BYTES_MAX = 64 * 1024 * 1024;

/** Time allowed for a slow client to read the remaining events at shutdown. */
const CLOSE_TIMEOUT_MS = 1000;

/** Reconnection delay sent to clients. */
const RETRY_MS = 1000;

export class LiveFeed {
  readonly #feed = new SseFeed(randomBytes(4).toString("hex"));
  /** The latest text of each retained event. */
  readonly #retained = new Map<string, string>();
  #bytes = 0;

  /** Whether the history exceeds its size limit and should be cleared. */
  get isFull(): boolean {
    return this.#bytes > HISTORY_BYTES_MAX;
  }

  get listeners(): number {
    return this.#feed.subscribers.size;
  }

  /**
   * Sends an event to all clients and appends it to the history. `value` must be JSON-serializable.
   */
  publish(event: string, value: unknown): void {
    const text = this.#feed.idLine(this.#feed.end + 1) + formatEvent(event, JSON.stringify(value));
    this.#feed.append(text);
    this.#bytes += text.length;
    this.#write(text);
  }

  /** Sends an event only to the connected clients. Use it for state that is resent periodically. */
  broadcast(event: string, value: unknown): void {
    this.#write(formatEvent(event, JSON.stringify(value)));
  }

  /** Sends an event to all clients, and keeps only its latest value for those that connect later. */
  retain(event: string, value: unknown): void {
    const text = formatEvent(event, JSON.stringify(value));
    this.#retained.set(event, text);
    this.#write(text);
  }

  #write(text: string): void {
    for (const { response } of this.#feed.subscribers) {
      if (response.writableLength > BACKLOG_BYTES_MAX) response.destroy();
      else response.write(text);
    }
  }

  /** Discards the replay history and the retained events. */
  clearHistory(): void {
    this.#feed.discard(Infinity);
    this.#retained.clear();
    this.#bytes = 0;
  }

  /**
   * Streams events to a client until it disconnects.
   *
   * @param lastId ID of the last event received by a reconnecting client.
   */
  listen(response: ServerResponse, lastId: string | undefined): void {
    const missed = this.#feed.takeUnsent(this.#feed.subscribe(response, lastId));
    response.write(`retry: ${RETRY_MS}\n\n`);
    // These come first, because a client may disconnect when it reads the end of the history.
    for (const text of this.#retained.values()) response.write(text);
    response.write((missed ?? this.#feed.entries).join(""));
    response.write(formatEvent("present", "0"));
  }

  /** Flushes and closes all streams. */
  async end(): Promise<void> {
    const closed = [...this.#feed.subscribers].map(
      ({ response }) =>
        new Promise<void>((resolve) => {
          response.once("close", resolve);
          response.end();
          setTimeout(() => response.destroy(), CLOSE_TIMEOUT_MS).unref();
        }),
    );
    await Promise.all(closed);
  }
}
