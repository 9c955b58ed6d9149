/**
 * Pushes local events directly to every live member, so that no relay can withhold them, and
 * retransmits them until one member acknowledges.
 *
 * @module
 */
import { utf8 } from "../../../lib/bytes.ts";
import type { Environment } from "../../../lib/environment.ts";
import type { EventSet } from "../core/event_set.ts";
import type { ChatChannel, ChatFrame } from "./channel.ts";

/** Events per frame. This many of the largest events fit within the limit on a frame. */
const BATCH_EVENTS_MAX = 8;

/** Events per retransmission, which bounds the traffic to a peer that never acknowledges. */
const RETRANSMIT_EVENTS_MAX = 256;

export class Broadcast {
  readonly #events: EventSet;
  readonly #channel: ChatChannel;
  readonly #after: Environment["after"];
  readonly #unsent: string[] = [];
  readonly #unacknowledged = new Set<string>();
  /** Last key of a retransmission that left events out. Its acknowledgment triggers the next one. */
  #windowEnd: string | undefined;

  constructor(events: EventSet, channel: ChatChannel, after: Environment["after"]) {
    this.#events = events;
    this.#channel = channel;
    this.#after = after;
  }

  get isAcknowledged(): boolean {
    return this.#unacknowledged.size === 0;
  }

  /** Queues the event with this key. Events queued in the same turn are sent together. */
  enqueue(key: string): void {
    this.#unacknowledged.add(key);
    if (this.#unsent.push(key) === 1) this.#after(0, () => this.sendQueued());
  }

  sendQueued(): void {
    const keys = this.#unsent.splice(0);
    for (const peer of this.#channel.peers) this.#push(peer, keys);
  }

  retransmit(peer: string): void {
    const keys = [...this.#unacknowledged].slice(0, RETRANSMIT_EVENTS_MAX);
    this.#windowEnd = keys.length < this.#unacknowledged.size ? keys.at(-1) : undefined;
    this.#push(peer, keys);
  }

  onPush({ from, parts }: ChatFrame): void {
    const stored = parts
      .slice(0, BATCH_EVENTS_MAX)
      .filter((entry) => this.#events.join(entry) !== "malformed");
    const keys = stored.map((entry) => utf8(this.#events.keyOf(entry)));
    this.#channel.send(from, "ack", keys);
  }

  onAck({ from, parts }: ChatFrame): void {
    for (const key of parts) this.#unacknowledged.delete(Buffer.from(key).toString());
    if (this.#windowEnd !== undefined && !this.#unacknowledged.has(this.#windowEnd))
      this.retransmit(from);
  }

  #push(peer: string, keys: readonly string[]): void {
    if (this.#channel.isCongested(peer)) return;
    const entries = keys.map((key) => this.#events.entry(key)!);
    while (entries.length > 0)
      this.#channel.send(peer, "push", entries.splice(0, BATCH_EVENTS_MAX));
  }
}
