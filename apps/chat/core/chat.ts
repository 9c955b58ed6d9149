/**
 * Core logic of a chat participant. It publishes an event for each accepted command
 * and builds the conversation from the events it receives.
 *
 * @module
 */
import { type Command, decide, type Decision } from "./decide.ts";
import { Conversation } from "./conversation.ts";
import { type ChatEvent, DEPENDENCIES_MAX } from "./event.ts";
import { decodeHoldings, encodeHoldings } from "./holdings.ts";

/**
 * Maximum distance that an event may push the local clock ahead of the mesh clock. This stops an
 * attacker from exhausting the timestamp range. One year tolerates clocks set to the wrong day or
 * month.
 */
const AHEAD_MS_MAX = 366 * 24 * 3600 * 1000;

export interface ChatOptions {
  /** The {@linkcode ChatEvent.author} of local events. It must be different after each restart. */
  readonly author: string;
  /** Stores and replicates a local event. */
  readonly publish: (event: ChatEvent) => void;
  /** Reads the mesh clock. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Reads a monotonic clock. */
  readonly monotonicMs: () => number;
  readonly sign?: (event: ChatEvent) => ChatEvent;
}

export class Chat {
  readonly author: string;
  #conversation = new Conversation();
  readonly #options: ChatOptions;
  #last: ChatEvent | undefined;
  /** Current display name; `undefined` before joining and after leaving. */
  #name: string | undefined;

  constructor(options: ChatOptions) {
    this.author = options.author;
    this.#options = options;
  }

  get conversation(): Conversation {
    return this.#conversation;
  }

  /** Executes a command and publishes the resulting events. */
  execute(command: Command): Decision {
    const { author, publish, nowMs, wallMs, sign = (event) => event } = this.#options;
    const { frontier, now } = this.conversation;
    const untilMs = nowMs() + AHEAD_MS_MAX;
    const latestMs = now.timeline.findLast(({ orderMs }) => orderMs <= untilMs)?.orderMs ?? 0;
    const isDependency = ([other]: [string, number]): boolean =>
      other !== author && now.authors.get(other)!.events.at(-1)!.orderMs <= untilMs;
    const dependencies = Object.entries(frontier).filter(isDependency);
    const seen = Object.fromEntries(dependencies.slice(0, DEPENDENCIES_MAX));
    const decision = decide(command, {
      author,
      seq: this.#last?.seq ?? 0,
      name: this.#name,
      seen,
      latestMs: Math.max(latestMs, this.#last?.orderMs ?? 0),
      nowMs: nowMs(),
      wallMs: wallMs(),
    });
    if (decision.kind === "refused") return decision;
    const events = decision.events.map(sign);
    for (const event of events) {
      this.#last = event;
      if ("name" in event) this.#name = event.name;
      if (event.kind === "left") this.#name = undefined;
      publish(event);
    }
    return { kind: "accepted", events };
  }

  /** Adds an event to the conversation and returns whether it was new. */
  receive(event: ChatEvent): boolean {
    return this.conversation.receive(event, this.#options.monotonicMs());
  }

  /** Replaces the conversation with one built from `events`. */
  rebuild(events: Iterable<ChatEvent>): void {
    this.#conversation = new Conversation();
    for (const event of events) this.receive(event);
  }

  /** Summary of the events that this node has, piggybacked on each failure detector probe. */
  get probePayload(): Uint8Array {
    return encodeHoldings(this.conversation.now.authors);
  }

  /** Records which events participant `from` has, based on the summary attached to its probe. */
  receiveProbePayload(from: string, payload: Uint8Array): void {
    this.conversation.recordHoldings(from, decodeHoldings(payload));
  }
}
