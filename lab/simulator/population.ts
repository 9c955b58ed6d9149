/**
 * The interface through which the simulator drives its robots, whatever messages they exchange.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { GossipMessage } from "../../robots/engine/message.ts";
import type { PeerRange } from "../../robots/engine/peer_blocks.ts";
import type { Random } from "../../lib/random.ts";
import type { Effects } from "../../robots/engine/robot.ts";
import type { Roster } from "../../robots/engine/roster.ts";
import type { RobotView } from "../invariants/checker.ts";
import type { MessageContent } from "./step.ts";

/**
 * A running node, from one start until the next crash. The gossip engine's `Robot` implements this
 * interface.
 */
export interface Actor<Summary, Update> {
  /** Whether the node has the whole secret. */
  readonly complete: boolean;
  /** Whether its ticks will send nothing until a message arrives. */
  readonly isIdle: boolean;
  tick(nowMs: number, random: Random, effects: Effects<Summary, Update>, range?: PeerRange): void;
  receive(
    message: GossipMessage<Summary, Update>,
    nowMs: number,
    effects: Effects<Summary, Update>,
    sender: number,
  ): void;
}

/** All nodes of a simulation, addressed by zero-based index. */
export interface Population<Summary, Update> {
  readonly size: number;
  readonly ids: readonly RobotId[];
  /** The list of IDs that the nodes use. Reading it instead of `ids` saves a cache miss. */
  readonly roster: Roster;
  /**
   * Hash of each node's ID. A node's random values are derived from this hash, so they do not
   * change when other nodes are removed.
   */
  readonly keys: Int32Array;
  /** Number of times each node has started. */
  readonly generations: Int32Array;
  /** Returns the node, or `undefined` while it is down. */
  robot(index: number): Actor<Summary, Update> | undefined;
  /** Loads the first `count` of `indexes` into the CPU cache, and returns a dummy value. */
  prefetch(indexes: Int32Array, count: number): number;
  uptimeMs(index: number, nowUs: number): number;
  /** Starts or restarts a node and increments its generation. */
  begin(index: number, nowUs: number, clockMs: number): void;
  end(index: number): void;
  /** Returns whether a fault may wipe the node's persistent state. */
  mayForget(index: number): boolean;
  forget(index: number): void;
  view(index: number, clockMs: () => number): RobotView;
  /** Returns the indexes of the words that a node knows, for display in traces. */
  knows(index: number): number[];
  /** Returns the number of words of the secret in a message. */
  wordsIn(message: GossipMessage<Summary, Update>): number;
  /** Returns the encoded size of a message. */
  bytesOf(message: GossipMessage<Summary, Update>): number;
  /** Returns the content of a message, for display in traces. */
  contentOf(message: GossipMessage<Summary, Update>): MessageContent;
}

/** The part of {@linkcode Population} that does not depend on message types. */
export type UntypedPopulation = Pick<
  Population<unknown, unknown>,
  "size" | "ids" | "keys" | "generations" | "uptimeMs" | "begin" | "end" | "mayForget" | "forget"
>;
