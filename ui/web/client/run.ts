/**
 * Data model for playing back a real or simulated run in the browser. A run consists of metadata
 * followed by blocks of events in chronological order.
 *
 * @module
 */
import { type MessageBlock, Messages } from "./messages.ts";
import { type NodeCrashes, type RobotBlock, Robots } from "./robots.ts";
import type { MessageCounts } from "../../../lib/gossip/result.ts";

/** Limits of a graph that is drawn. Its layout takes about a second, and more would be a blur. */
export const DRAWN_ROBOTS_MAX = 1000;
export const DRAWN_EDGES_MAX = 10_000;

/** Run metadata. Times are in seconds since the start of the run. */
export interface RunMetadata {
  readonly endS: number;
  /** Earliest time for which events are still available. @default 0 */
  readonly knownFromS?: number;
  /** Time of the first message, at which the charts start. @default 0 */
  readonly firstMessageS?: number;
  readonly nodes: readonly string[];
  /** Number of nodes with which the run started. The others joined later. @default all */
  readonly initialNodeCount?: number;
  /** Number of robots in each node. Present only if the nodes are groups of robots. */
  readonly groupSizes?: readonly number[];
  /** The permanent crashes of each node. Present only if the run has any. */
  readonly crashes?: readonly NodeCrashes[];
  /** Whether to show the distribution of knowledge, even if the nodes are not groups. @default false */
  readonly showsDistribution?: boolean;
  /** Whether the data comes from the reports of real processes, and so may have gaps. @default false */
  readonly isReported?: boolean;
  /** Names of the services that nodes can call, such as key-value stores. */
  readonly services: readonly string[];
  readonly faults: readonly FaultMetadata[];
  /** Gossip interval, if the system gossips in rounds. */
  readonly roundS?: number;
  readonly gossip?: GossipMetadata;
  /** Replaces `gossip` in an observed run, whose player shows only outages and messages. */
  readonly observed?: Pick<GossipMetadata, "protocol">;
  /** The topology, unless the graph is complete. */
  readonly topology?: TopologyMetadata | undefined;
  /** The totals of a real run, whose recording may lack some of the messages. */
  readonly traffic?: MessageTotals;
}

/** The numbers of messages that the pages show. */
export interface MessageTotals extends Pick<
  MessageCounts,
  "sent" | "lost" | "corrupted" | "rejected"
> {
  readonly sentByName?: Readonly<Record<string, number>> | undefined;
}

export interface TopologyMetadata {
  /** The topology's name, parameters and size, and why it is not drawn if it is not. */
  readonly description: string;
  readonly graph?: DrawnGraph;
  /** Whether the topology gives only the first neighbors. It then has no `graph`. */
  readonly isOverlay?: boolean;
}

/** A connected graph that is small enough to draw. */
export interface DrawnGraph {
  /** The topology's name, without its parameters. */
  readonly name: string;
  /** The indexes of each robot's neighbors. */
  readonly neighbors: readonly (readonly number[])[];
}

export interface FaultMetadata {
  readonly kind: "cut" | "kill" | "pause";
  readonly fromS: number;
  readonly toS: number;
  readonly what: string;
  /** Nodes that were killed or paused. */
  readonly nodes: readonly string[];
  /** For a partition, the groups of mutually reachable nodes. */
  readonly groups?: readonly (readonly string[])[];
}

export interface GossipMetadata {
  /** Number of words in the secret. */
  readonly words: number;
  /** The schedule in words, if the words are published over time. The run then has no winner. */
  readonly stream?: string;
  /** The page's term for a piece of the secret. @default "word" */
  readonly unit?: "word" | "chunk";
  /** The protocol's name and parameters. */
  readonly protocol?: string;
  /** Type of the messages that carry words. Absent if the protocol names its own messages. */
  readonly payload?: string | undefined;
  /**
   * Predicted progress curve: the average fraction of the words that each robot knows, sampled at
   * regular intervals.
   */
  readonly expected?: {
    readonly fromS: number;
    readonly stepS: number;
    readonly shares: readonly number[];
  };
}

export interface RunBlock {
  readonly messages: MessageBlock;
  readonly robots: RobotBlock;
}

export class RunData {
  readonly metadata: RunMetadata;
  /** Duration of the run so far, in seconds. It keeps increasing while the run is live. */
  endS: number;
  /** The totals so far, if the run has any besides its recorded messages. */
  traffic: MessageTotals | undefined;
  readonly messages = new Messages();
  readonly robots: Robots;
  /** The names that the protocol has given to messages with and without words. */
  readonly messageNames = { payload: new Set<string>(), metadata: new Set<string>() };
  /**
   * Ring position of each participant, by index. Participants that are not on the ring, such as
   * clients, have -1.
   */
  readonly #slots: number[] = [];
  readonly #slotByName: ReadonlyMap<string, number>;

  constructor(metadata: RunMetadata) {
    this.metadata = metadata;
    this.#slotByName = new Map(metadata.nodes.map((name, slot) => [name, slot]));
    this.endS = metadata.endS;
    this.traffic = metadata.traffic;
    this.robots = new Robots(
      metadata.nodes.length,
      metadata.gossip?.words ?? 0,
      metadata.knownFromS,
      metadata.groupSizes,
      metadata.showsDistribution,
      metadata.crashes,
      metadata.initialNodeCount,
    );
  }

  add({ messages, robots }: RunBlock): void {
    this.robots.add(robots);
    this.addMessages(messages);
  }

  addMessages(messages: MessageBlock): void {
    const { names, bodies } = this.messages;
    const first = bodies.length;
    this.messages.add(messages);
    if (hasNamedMessages(this.metadata)) {
      for (let message = first; message < bodies.length; message++) {
        const kind = carriesWords(this, message) ? "payload" : "metadata";
        this.messageNames[kind].add(this.messages.typeOf(message));
      }
    }
    for (const name of names.slice(this.#slots.length)) {
      this.#slots.push(this.#slotByName.get(name) ?? -1);
    }
  }

  /** Returns the positions of a message's sender and receiver on the ring. */
  slotsOf(message: number): readonly [from: number, to: number] {
    const { src, dest } = this.messages;
    return [this.#slots[src[message]!]!, this.#slots[dest[message]!]!];
  }
}

/**
 * Returns whether a message carries words of the secret. Always returns true for systems that have
 * no secret.
 */
export function carriesWords(
  { metadata, messages }: Pick<RunData, "metadata" | "messages">,
  message: number,
): boolean {
  const { gossip } = metadata;
  if (hasNamedMessages(metadata)) return messages.wordsOf(message) !== undefined;
  return gossip === undefined || messages.typeOf(message) === gossip.payload;
}

/** Returns whether the run's protocol names its own messages, as all but anti-entropy do. */
export function hasNamedMessages({ gossip }: RunMetadata): boolean {
  return gossip !== undefined && gossip.payload === undefined;
}

/** Names the run's protocol and topology. Returns an empty string for other systems. */
export function describeSetup({ gossip, observed, topology }: RunMetadata): string {
  const protocol = (gossip ?? observed)?.protocol;
  if (protocol === undefined) return "";
  return `Protocol: ${protocol}. Topology: ${topology?.description ?? "complete"}.${gossip?.stream ? ` Stream: ${gossip.stream}.` : ""}`;
}

/** Returns the page's term for a piece of the secret. */
export function unitOf({ gossip }: Pick<RunMetadata, "gossip">): string {
  return gossip?.unit ?? "word";
}
