/**
 * Counts the faults that hit the workload's messages, as opposed to background traffic such as
 * heartbeats. The nodes' protocol is unknown, so each message type, together with the responses to
 * it, is classified by its behavior. It belongs to the workload in three cases:
 *
 * - It carries state: a field changes, and is not just a sequence number or a timestamp.
 * - Requests prompt it: it is mostly the first thing that a node sends after a client's request.
 * - It asks for such a type: each message that arrives is answered with one, and no others are sent.
 *
 * A message of such a type counts only if it has news, which means that its sender has heard of a
 * client's request that the earlier ones on its link did not cover.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Body } from "../../node/message.ts";

/** A fault that can hit a message: the index of a rule, or a kind of `--nemesis` partition. */
export type MessageFault = number | "partition" | "one-way";

/** The messages that nodes sent each other: none, only background traffic, or the workload's too. */
export type PeerTraffic = "none" | "background" | "workload";

/** A message between two nodes that is on its way. */
export interface TrackedMessage {
  /** Records that a fault affected the message. */
  hit(fault: MessageFault): void;
  /** Records that the message reached its receiver. */
  arrive(): void;
}

/** Share of messages in which a counter must advance. Restarts and reordering set it back. */
const ADVANCING_SHARE_MIN = 0.75;

/**
 * A value that has stood still for this long before the last request is state, even if it only ever
 * grew. State settles in the 10 seconds before the final reads, whereas a counter keeps advancing.
 */
const SETTLED_MS = 6000;

/** Share of requests for state that must be answered. A node may crash before it answers. */
const ANSWERED_SHARE_MIN = 0.9;

/** Matches a date or time, such as `2030-01-31T12:00:00.000Z`. */
const DATE = /^\d+[-:][\d:.TZ +-]+$/;

/** Maximum number of message types. Further ones, which only a broken node sends, count as one. */
const TYPES_MAX = 256;

/** Maximum number of messages whose type is remembered until their response. */
const UNANSWERED_MAX = 10_000;

export class WorkloadTraffic {
  readonly #sharesState: boolean;
  readonly #types = new Map<string, MessageType>();
  /** The types of messages that may still get a response, by sender and message ID. */
  readonly #unanswered = new Map<string, MessageType>();
  /** For each node, the number of the latest request that it has heard of, even indirectly. */
  readonly #heard = new Map<string, number>();
  /** For each node, its reaction to the latest request, until it sends something else. */
  readonly #reactions = new Map<string, { type?: MessageType; readonly receivers: Set<string> }>();
  readonly #startCounts = new Map<string, number>();
  #requestCount = 0;
  #lastRequestMs = 0;

  /** @param sharesState Whether the workload's operations depend on each other. */
  constructor(sharesState: boolean) {
    this.#sharesState = sharesState;
  }

  get peerTraffic(): PeerTraffic {
    if (this.#types.size === 0) return "none";
    return this.#workloadTypes().length > 0 ? "workload" : "background";
  }

  /** The number of the workload's messages that each fault hit. */
  get hits(): Map<MessageFault, number> {
    const total = new Map<MessageFault, number>();
    for (const { hits } of this.#workloadTypes())
      for (const [fault, count] of hits) total.set(fault, (total.get(fault) ?? 0) + count);
    return total;
  }

  /** Records that a node has started or restarted. */
  started(node: string): void {
    increment(this.#startCounts, node);
  }

  /** Records that a client has sent a request of the workload to a node. */
  requested(node: string, nowMs: number): void {
    this.#heard.set(node, ++this.#requestCount);
    this.#lastRequestMs = nowMs;
    this.#reactions.set(node, { receivers: new Set() });
  }

  /** Records a message from a node to a client or service. */
  sentElsewhere(src: string): void {
    this.#reactions.delete(src);
  }

  /** Records a message from one node to another. */
  sent(src: string, dest: string, body: Body, nowMs: number): TrackedMessage {
    const { type: name, msg_id: id, in_reply_to: requestId, ...content } = body;
    const isResponse = requestId !== undefined;
    const request = isResponse ? this.#unanswered.get(`${dest} ${requestId}`) : undefined;
    const type = request ?? this.#typeOf(name);
    if (id !== undefined) {
      if (this.#unanswered.size >= UNANSWERED_MAX) this.#unanswered.clear();
      this.#unanswered.set(`${src} ${id}`, type);
    }
    const link = type.link(`${src} ${dest} ${isResponse}`);
    const heard = this.#heard.get(src) ?? 0;
    const hasNews = heard > link.delivered;
    // An error, such as that of a peer that is still starting, says nothing about the type.
    if (name !== "error") type.recordContent(link, content, isResponse, nowMs);
    if (!isResponse) type.promptedLead += this.#isReaction(src, dest, type) ? 1 : -1;
    if (!isResponse) increment(type.sentCounts, `${src} ${dest}`);
    return {
      hit: (fault) => {
        if (hasNews) increment(type.hits, fault);
      },
      arrive: () => {
        if (!isResponse) increment(type.dueCounts, `${dest} ${src}`);
        link.delivered = Math.max(link.delivered, heard);
        this.#heard.set(dest, Math.max(this.#heard.get(dest) ?? 0, heard));
      },
    };
  }

  /** Returns whether a message is a node's first after a request, or a copy for another peer. */
  #isReaction(src: string, dest: string, type: MessageType): boolean {
    const reaction = this.#reactions.get(src);
    if (reaction === undefined) return false;
    reaction.type ??= type;
    if (reaction.type !== type || reaction.receivers.has(dest)) return false;
    reaction.receivers.add(dest);
    return true;
  }

  #workloadTypes(): MessageType[] {
    const all = [...this.#types.values()];
    const direct = all.filter(
      (type) =>
        type.promptedLead > 0 || (this.#sharesState && type.carriesState(this.#lastRequestMs)),
    );
    return all.filter((type) =>
      direct.some((other) => other === type || other.answers(type, this.#startCounts)),
    );
  }

  #typeOf(given: string): MessageType {
    const name = this.#types.has(given) || this.#types.size < TYPES_MAX ? given : "";
    const type = this.#types.get(name) ?? new MessageType();
    this.#types.set(name, type);
    return type;
  }
}

type Fields = Readonly<Record<string, unknown>>;

/** The messages of one type, or the responses to them, from one node to another. */
interface LinkState {
  /** The latest request that the sender had heard of when it sent a message that arrived. */
  delivered: number;
  /** The fields of the last message, without its type and IDs. */
  content?: Fields;
}

/** How a number or date has differed between consecutive messages on a link. */
interface FieldChanges {
  comparedCount: number;
  advancedCount: number;
  changedMs?: number;
}

class MessageType {
  /** For each fault, its hits on messages with news. */
  readonly hits = new Map<MessageFault, number>();
  /** Number of messages that were a reaction to a request, minus the number of the others. */
  promptedLead = 0;
  /** Number of messages that were sent on each link. */
  readonly sentCounts = new Map<string, number>();
  /** Number of answers that are due on each link, one for each message that arrived from its end. */
  readonly dueCounts = new Map<string, number>();
  readonly #links = new Map<string, LinkState>();
  readonly #fields = new Map<string, FieldChanges>();
  /** Whether something has changed that cannot be a counter, such as a list. */
  #hasChangedShape = false;

  carriesState(lastRequestMs: number): boolean {
    const isState = ({ comparedCount, advancedCount, changedMs }: FieldChanges): boolean =>
      changedMs !== undefined &&
      (advancedCount < ADVANCING_SHARE_MIN * comparedCount ||
        changedMs < lastRequestMs - SETTLED_MS);
    return this.#hasChangedShape || [...this.#fields.values()].some(isState);
  }

  /**
   * Returns whether this type answers the given one without `in_reply_to`. Messages from a timer fail
   * the test, because they are also sent while a fault drops the requests. A node may announce its
   * state unasked once per start.
   */
  answers({ dueCounts }: MessageType, startCounts: ReadonlyMap<string, number>): boolean {
    const isPrompted = [...this.sentCounts].every(([link, count]) => {
      const [sender = ""] = link.split(" ");
      return count <= (dueCounts.get(link) ?? 0) + (startCounts.get(sender) ?? 0);
    });
    return isPrompted && sumOf(this.sentCounts) >= ANSWERED_SHARE_MIN * sumOf(dueCounts);
  }

  link(name: string): LinkState {
    const link = this.#links.get(name) ?? { delivered: 0 };
    this.#links.set(name, link);
    return link;
  }

  recordContent(link: LinkState, content: Fields, isResponse: boolean, nowMs: number): void {
    const previous = link.content;
    link.content = content;
    if (previous === undefined || this.#hasChangedShape) return;
    for (const name of Object.keys({ ...previous, ...content })) {
      const [before, after] = [previous[name], content[name]];
      if (!isOrdered(before) || !isOrdered(after)) {
        this.#hasChangedShape ||= stringifyJson([before]) !== stringifyJson([after]);
        continue;
      }
      const key = `${isResponse} ${name}`;
      const field = this.#fields.get(key) ?? { comparedCount: 0, advancedCount: 0 };
      this.#fields.set(key, field);
      field.comparedCount += 1;
      if (after > before) field.advancedCount += 1;
      if (after !== before) field.changedMs = nowMs;
    }
  }
}

function increment<K>(counts: Map<K, number>, key: K): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

function sumOf(counts: ReadonlyMap<unknown, number>): number {
  return counts.values().reduce((sum, count) => sum + count, 0);
}

/** Returns whether a value could be a counter. Other text may grow too, but hide state behind its start. */
function isOrdered(value: unknown): value is number | bigint | string {
  if (typeof value === "string") return DATE.test(value);
  return typeof value === "number" || typeof value === "bigint";
}
