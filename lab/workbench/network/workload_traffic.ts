/**
 * Counts the faults that hit the workload's messages, as opposed to background traffic such as
 * heartbeats. The nodes' protocol is unknown, so each message type is classified by its behavior. It
 * belongs to the workload in two cases:
 *
 * - It is sent mostly while a client waits for its sender or receiver.
 * - The nodes share state, and its content changes during the run. Such a message counts only if its
 *   sender has heard of a client's request that the earlier ones on its link did not cover.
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

/** Share of a type's messages that must have a waiting client. Heartbeats have one only by chance. */
const AWAITED_SHARE_MIN = 0.75;

/** Maximum number of message types. Further ones, which only a broken node sends, count as one. */
const TYPES_MAX = 256;

interface MessageType {
  sentCount: number;
  awaitedCount: number;
  hasChanged: boolean;
  readonly links: Map<string, LinkState>;
  /** For each fault, its hits on messages with a waiting client and on those with news. */
  readonly hits: Map<MessageFault, { awaited: number; news: number }>;
}

interface LinkState {
  /** The content of the first message, without its IDs. */
  readonly content: string;
  /** The latest request that the sender had heard of when it sent a message that arrived. */
  delivered: number;
}

export class WorkloadTraffic {
  readonly #sharesState: boolean;
  readonly #types = new Map<string, MessageType>();
  /** The node for which each client is waiting. */
  readonly #waitingFor = new Map<string, string>();
  readonly #waitingCounts = new Map<string, number>();
  /** For each node, the number of the latest request that it has heard of, even indirectly. */
  readonly #heard = new Map<string, number>();
  #requestCount = 0;

  /** @param sharesState Whether the workload's operations depend on each other. */
  constructor(sharesState: boolean) {
    this.#sharesState = sharesState;
  }

  get peerTraffic(): PeerTraffic {
    const types = [...this.#types.values()];
    if (types.length === 0) return "none";
    return types.some((type) => isAwaited(type) || type.hasChanged) ? "workload" : "background";
  }

  /** The number of the workload's messages that each fault hit. */
  get hits(): Map<MessageFault, number> {
    const total = new Map<MessageFault, number>();
    for (const type of this.#types.values()) {
      for (const [fault, { awaited, news }] of type.hits) {
        const count = Math.max(isAwaited(type) ? awaited : 0, type.hasChanged ? news : 0);
        total.set(fault, (total.get(fault) ?? 0) + count);
      }
    }
    return total;
  }

  /** Records that a client has sent a request of the workload to a node. */
  requested(client: string, node: string): void {
    this.ended(client);
    this.#waitingFor.set(client, node);
    this.#waitingCounts.set(node, (this.#waitingCounts.get(node) ?? 0) + 1);
    this.#heard.set(node, ++this.#requestCount);
  }

  /** Records that a client has received a response or given up. */
  ended(client: string): void {
    const node = this.#waitingFor.get(client);
    if (node === undefined) return;
    this.#waitingFor.delete(client);
    this.#waitingCounts.set(node, this.#waitingCounts.get(node)! - 1);
  }

  /** Records a message from one node to another. */
  sent(src: string, dest: string, body: Body): TrackedMessage {
    const type = this.#typeOf(body.type);
    const name = `${src} ${dest}`;
    const content = this.#sharesState && !type.hasChanged ? contentOf(body) : undefined;
    const link = type.links.get(name) ?? { content: content ?? "", delivered: 0 };
    type.links.set(name, link);
    type.hasChanged ||= content !== undefined && content !== link.content;
    const awaited = Number(Boolean(this.#waitingCounts.get(src) || this.#waitingCounts.get(dest)));
    type.sentCount += 1;
    type.awaitedCount += awaited;
    const heard = this.#heard.get(src) ?? 0;
    const news = Number(heard > link.delivered);
    return {
      hit: (fault) => {
        const before = type.hits.get(fault) ?? { awaited: 0, news: 0 };
        type.hits.set(fault, { awaited: before.awaited + awaited, news: before.news + news });
      },
      arrive: () => {
        link.delivered = Math.max(link.delivered, heard);
        this.#heard.set(dest, Math.max(this.#heard.get(dest) ?? 0, heard));
      },
    };
  }

  #typeOf(given: string): MessageType {
    const name = this.#types.has(given) || this.#types.size < TYPES_MAX ? given : "";
    let type = this.#types.get(name);
    if (type === undefined) {
      type = {
        sentCount: 0,
        awaitedCount: 0,
        hasChanged: false,
        links: new Map(),
        hits: new Map(),
      };
      this.#types.set(name, type);
    }
    return type;
  }
}

function isAwaited({ sentCount, awaitedCount }: MessageType): boolean {
  return awaitedCount >= AWAITED_SHARE_MIN * sentCount;
}

function contentOf({ msg_id: _id, in_reply_to: _reply, ...content }: Body): string {
  return stringifyJson(content);
}
