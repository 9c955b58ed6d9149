/**
 * A participant of a chat on a mesh: its commands become events of the shared log, and all events of the log become
 * its conversation.
 *
 * @module
 */
import { type Command, decide, type Decision } from "./decide.ts";
import { Conversation } from "./conversation.ts";
import type { ChatEvent } from "./event.ts";
import { decodeHoldings, encodeHoldings } from "./holdings.ts";
import type { SharedLog } from "./shared_log.ts";

/**
 * An event that is further ahead of the mesh is not followed: whoever wrote it could push all others to the end of
 * time. A clock that is set to a wrong day or month is followed, so answers come after their questions.
 */
const AHEAD_MS_MAX = 366 * 24 * 3600 * 1000;

export interface ChatOptions {
  /** {@linkcode ChatEvent.author}: another one for each life. */
  readonly author: string;
  readonly log: SharedLog;
  /** By the clock of the mesh. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Milliseconds that never go back. */
  readonly steadyMs: () => number;
  readonly sign?: (event: ChatEvent) => ChatEvent;
}

export class Chat {
  readonly author: string;
  #conversation = new Conversation();
  readonly #options: ChatOptions;
  #last: ChatEvent | undefined;
  /** As long as it takes part. */
  #name: string | undefined;

  constructor(options: ChatOptions) {
    this.author = options.author;
    this.#options = options;
  }

  get conversation(): Conversation {
    return this.#conversation;
  }

  /** Carries out a command: its event is in the log afterwards, and travels on by itself. */
  perform(command: Command): Decision {
    const { author, log, nowMs, wallMs, sign = (event) => event } = this.#options;
    const { frontier, now } = this.conversation;
    const untilMs = nowMs() + AHEAD_MS_MAX;
    const latestMs = now.timeline.findLast(({ orderMs }) => orderMs <= untilMs)?.orderMs ?? 0;
    const isFollowed = ([other]: [string, number]): boolean =>
      other !== author && now.authors.get(other)!.events.at(-1)!.orderMs <= untilMs;
    const seen = Object.fromEntries(Object.entries(frontier).filter(isFollowed));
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
      log.append(event);
    }
    return { kind: "accepted", events };
  }

  /** Takes an event of the log into the conversation. Returns whether it is new. */
  receive(event: ChatEvent): boolean {
    return this.conversation.receive(event, this.#options.steadyMs());
  }

  /** Begins the conversation anew, with these events. */
  rebuild(events: Iterable<ChatEvent>): void {
    this.#conversation = new Conversation();
    for (const event of events) this.receive(event);
  }

  /** What others should hear with each probe. */
  get attachment(): Uint8Array {
    return encodeHoldings(this.conversation.now.authors);
  }

  /** @param from The participant that it came from. */
  attached(from: string, attachment: Uint8Array): void {
    this.conversation.hear(from, decodeHoldings(attachment));
  }
}
