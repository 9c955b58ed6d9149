/**
 * Implements server-sent event streams that clients can resume after reconnecting. The caller
 * decides which events to retain and how to handle slow subscribers.
 *
 * @module
 */
import type { ServerResponse } from "node:http";

/** Keep-alive interval that stops proxies from closing idle connections. */
const HEARTBEAT_MS = 15_000;

/** An empty SSE comment, which clients ignore. */
export const HEARTBEAT = ":\n\n";

export interface Subscriber {
  readonly response: ServerResponse;
  /** Sequence number of the next entry to send, or -1 if the client had no valid event ID. */
  next: number;
}

/** Formats one event. `data` must be a single line. */
export function formatEvent(event: string, data: string): string {
  return `event: ${event}\ndata: ${data}\n\n`;
}

/** A log of sequentially numbered entries and the clients subscribed to it. */
export class SseFeed {
  readonly subscribers = new Set<Subscriber>();
  readonly #generation: string;
  readonly #entries: string[] = [];
  #first = 0;

  /**
   * @param generation Identifier that changes each time the server starts. Event IDs issued before
   *   a restart are ignored.
   */
  constructor(generation: string) {
    this.#generation = generation;
  }

  /** Retained entries, oldest first. */
  get entries(): readonly string[] {
    return this.#entries;
  }

  /** Sequence number of the next entry. */
  get end(): number {
    return this.#first + this.#entries.length;
  }

  append(entry: string): void {
    this.#entries.push(entry);
  }

  /** Discards the oldest `count` entries. */
  discard(count: number): void {
    this.#first += this.#entries.splice(0, count).length;
  }

  /**
   * Returns the SSE `id:` line that lets a reconnecting client resume at sequence number `next`.
   */
  idLine(next: number): string {
    return `id: ${this.#generation}:${next}\n`;
  }

  /**
   * Subscribes a client to the events that follow `lastId`. The client is unsubscribed when its
   * connection closes.
   */
  subscribe(response: ServerResponse, lastId: string | undefined): Subscriber {
    response.writeHead(200, {
      "content-type": "text/event-stream",
      "cache-control": "no-store",
      // Disable nginx response buffering.
      "x-accel-buffering": "no",
    });
    const [generation, digits = ""] = lastId?.split(":") ?? [];
    const next = generation === this.#generation && /^\d+$/.test(digits) ? Number(digits) : -1;
    const subscriber = { response, next: next >= this.#first && next <= this.end ? next : -1 };
    this.subscribers.add(subscriber);
    const heartbeat = setInterval(() => {
      if (!response.writableEnded) response.write(HEARTBEAT);
    }, HEARTBEAT_MS);
    response.on("close", () => {
      clearInterval(heartbeat);
      this.subscribers.delete(subscriber);
    });
    return subscriber;
  }

  /**
   * Returns a subscriber's unsent entries and marks them as sent. Returns `undefined` if the
   * subscriber is new or some of its entries were already discarded.
   */
  takeUnsent(subscriber: Subscriber): string[] | undefined {
    const offset = subscriber.next - this.#first;
    subscriber.next = this.end;
    return offset < 0 ? undefined : this.#entries.slice(offset);
  }
}
