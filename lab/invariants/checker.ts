/**
 * The checker interface. Checkers observe the steps of a run and report violations. They keep their
 * own state, depend only on the contracts of the code under test, and never affect the run.
 *
 * @module
 */
import type { Bitset } from "../../robots/secret/bitset.ts";
import type { IndexedValue } from "../../robots/secret/write_once_map.ts";
import type { WordStream } from "../../lib/gossip/deliveries.ts";
import type { Graph } from "../../lib/gossip/topology.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { GossipMessage } from "../../robots/engine/message.ts";
import type { Violation } from "../../lib/simulation/outcome.ts";
import type { ProtocolChoice } from "../../robots/protocols/choice.ts";

/**
 * The true secret and the settings of a run. Checkers compare each robot's behavior against them.
 */
export interface GroundTruth {
  readonly robots: number;
  readonly words: readonly Uint8Array[];
  readonly protocol: ProtocolChoice;
  /** In a stream: the words that each robot is going to publish, by its index. */
  readonly withheld?: ReadonlyMap<number, readonly number[]>;
  readonly stream?: WordStream;
  /** Absent for the complete graph. */
  readonly graph?: Graph | undefined;
  /** The robots that crash for good, as in `PermanentCrashes`. @default none */
  readonly crashes?: {
    readonly survivors: number;
    survives(robot: number): boolean;
    timeMs(robot: number): number;
  };
  readonly quietMs: number;
  readonly inboxMax: number;
  /**
   * Maximum number of bytes of word data per update. A single-word update may exceed this limit.
   */
  readonly updateBytesMax: number;
}

/** Returns the indexes of the robots that never crash for good. */
export function survivorsOf({ robots, crashes }: GroundTruth): number[] {
  const survivors: number[] = [];
  for (let robot = 0; robot < robots; robot++)
    if (crashes?.survives(robot) ?? true) survivors.push(robot);
  return survivors;
}

/** A live, read-only view of a robot. Checkers must copy any data they retain. */
export interface RobotView {
  /** Zero-based robot index. */
  readonly index: number;
  readonly id: RobotId;
  /** Number of times the robot has started, including the current start. */
  readonly generation: number;
  readonly known: Bitset;
  word(index: number): Uint8Array | undefined;
  /** Current reading of the robot's local clock. */
  readonly clockMs: number;
}

/** A gossip message. The sender reuses the object, so copy any data you retain. */
export type SecretMessage = GossipMessage<Bitset, readonly IndexedValue[]>;

/** Result of a robot's attempt to set the winner key. */
export type ClaimResult = "won" | "resumed" | "lost";

/**
 * Observes one run. Hooks are optional and are called in event order; `atMs` is the virtual time
 * since the start. Hooks must not throw or retain their arguments.
 */
export interface Checker {
  readonly name: string;
  readonly violations: readonly Violation[];
  /**
   * Called when a robot starts or restarts. At this point, `robot.known` contains only the words
   * initially assigned to the robot (its share), or in a stream, those that it has published.
   */
  generationStarted?(robot: RobotView, atMs: number): void;
  /**
   * Called when a robot crashes. `panicked` means that the robot itself detected an invariant
   * violation.
   */
  generationEnded?(robot: RobotView, panicked: boolean, atMs: number): void;
  /** Called after `generationEnded` if the observer has ordered the crash, and its duration. */
  heldDown?(robot: number, untilMs: number): void;
  /** Called at the start of a robot's gossip tick, before the robot sends any messages. */
  ticking?(robot: RobotView, atMs: number): void;
  ticked?(robot: RobotView, atMs: number): void;
  /**
   * Called just before a robot handles a message. If the robot replies, the `sent` hook runs after
   * this hook. A word that the robot publishes is a message for which `isPublication` holds.
   */
  receiving?(robot: RobotView, message: SecretMessage, atMs: number): void;
  /** Called after a robot has handled a message. */
  received?(robot: RobotView, message: SecretMessage, atMs: number): void;
  /** Called when a robot sends a message, at its start, during a tick or in reply. */
  sent?(robot: RobotView, to: number, message: SecretMessage, atMs: number): void;
  /** Called when a robot rejects a message that it cannot decode, or a protocol's echo. */
  refused?(robot: RobotView, atMs: number): void;
  /** Called when a message is queued. `backlog` is the new inbox length. */
  queued?(robot: number, backlog: number, atMs: number): void;
  /** Called when a robot reports that it is done. */
  done?(robot: RobotView, atMs: number): void;
  /** Called when a robot receives the result of its attempt to set the winner key. */
  claimed?(robot: RobotView, result: ClaimResult, atMs: number): void;
  /** Called when a robot has written `bytes` to the output file. */
  wrote?(robot: RobotView, bytes: Uint8Array, atMs: number): void;
  /** Called when a fault permanently deletes a robot's share of the secret. */
  forgot?(robot: number, atMs: number): void;
  /** Called when a fault deletes the winner key. */
  storeForgot?(atMs: number): void;
  /** Called when all faults have ended. */
  healed?(atMs: number): void;
  /** Called before `ended` if a survivor lacks words, and gossip has stopped or cannot reach it. */
  diedOut?(): void;
  /** Called at the end of the run: every robot is done, gossip has died out, or time is up. */
  ended?(robots: readonly RobotView[], atMs: number): void;
}
