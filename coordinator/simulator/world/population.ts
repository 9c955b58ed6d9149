/**
 * What lives in a world: the nodes of one system. The world knows no more of a system than this.
 *
 * @module
 */
import type { RobotId } from "../../../robots/engine/ids.ts";
import type { Message } from "../../../robots/engine/message.ts";
import type { Random } from "../../../robots/engine/random.ts";
import type { Effects } from "../../../robots/engine/robot.ts";
import type { Cancel } from "../../../robots/engine/surroundings.ts";
import type { MessageContent } from "./step.ts";

/** What a node of a world can do: {@linkcode Effects}, and timers, which end with its life. */
export interface WorldEffects<Summary, Update> extends Effects<Summary, Update> {
  /**
   * Calls `action` later with the time of the node's clock. If the node is paused, it is called
   * when the node resumes. Only for the node that acts now.
   */
  after(delayMs: number, action: (nowMs: number) => void): Cancel;
}

/** One life of a node: the engine's robot is one, and whatever else takes the same inputs. */
export interface Actor<Summary, Update> {
  /** Called when an incarnation begins. */
  start?(nowMs: number, effects: WorldEffects<Summary, Update>): void;
  tick(nowMs: number, random: Random, effects: Effects<Summary, Update>): void;
  receive(
    message: Message<Summary, Update>,
    nowMs: number,
    effects: Effects<Summary, Update>,
    sender: number,
  ): void;
}

/**
 * Nodes by number, from 0.
 *
 * @typeParam View What checkers see of a node.
 */
export interface Population<Summary, Update, View> {
  readonly size: number;
  readonly ids: readonly RobotId[];
  /** A hash of each name, for draws: a node has the same luck in a smaller world. */
  readonly keys: Int32Array;
  /** Incarnations so far. */
  readonly generations: Int32Array;
  /** The node, while it runs. */
  robot(index: number): Actor<Summary, Update> | undefined;
  /** Looks at the memory of a node, at its first part and then at its second, and changes nothing. */
  glance(index: number): number;
  look(index: number): number;
  livedMs(index: number, nowUs: number): number;
  /** Begins the next incarnation of a node. */
  begin(index: number, nowUs: number, clockMs: number): void;
  end(index: number): void;
  /** Whether a node may lose for good what it keeps between its lives. */
  mayForget(index: number): boolean;
  forget(index: number): void;
  /** Called when all faults have ended. */
  heal?(): void;
  view(index: number, clockMs: () => number): View;
  /** Indexes of the words that a node knows, for traces. Absent: the system has none. */
  knows?(index: number): number[];
  /** Whether a message carries words. @default when it has an update */
  carriesWords?(message: Message<Summary, Update>): boolean;
  /** The content of a message, for traces. */
  contentOf(message: Message<Summary, Update>): MessageContent;
}

/** The nodes of any system, where messages do not matter. */
export type Nodes = Pick<
  Population<unknown, unknown, unknown>,
  "size" | "ids" | "keys" | "generations" | "livedMs" | "begin" | "end" | "mayForget" | "forget"
>;
