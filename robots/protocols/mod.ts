/**
 * The types for writing a gossip protocol, which `hearsay sim` and `hearsay run` load with
 * `--protocol FILE`. A protocol decides whom to tell what. The robot stores and merges the words,
 * numbers the messages, and claims the win.
 *
 * A protocol is one file whose default export is a {@linkcode Protocol}. It can import only types.
 *
 * @example Push gossip: in every round, each robot sends what it knows to random neighbors.
 * ```ts
 * import type { Protocol } from "./mod.ts";
 *
 * export default {
 *   promisesConvergence: true,
 *   parameters: { fanout: 1 },
 *   start: (robot, { fanout }) => ({
 *     onTick() {
 *       for (const peer of robot.randomNeighbors(fanout)) {
 *         robot.send(peer, "push", { words: robot.known });
 *       }
 *     },
 *   }),
 * } satisfies Protocol<{ fanout: number }>;
 * ```
 *
 * @module
 */

/**
 * A gossip protocol.
 *
 * @typeParam Parameters The protocol's parameters by name.
 * @typeParam Data The `data` that its messages carry.
 */
export interface Protocol<Parameters = object, Data = unknown> {
  /**
   * Whether every robot must learn every word once the faults end. If so, the simulator reports a
   * run in which that fails as a violation. If not, such a run ends with its coverage.
   */
  readonly promisesConvergence: boolean;
  /**
   * The default of each parameter: a number, boolean or string. `--protocol FILE:k=3` overrides one.
   *
   * @default no parameters
   */
  readonly parameters?: Parameters;
  /** Throws an error if the parameters are unusable. It is called before any robot starts. */
  validate?(parameters: Parameters): void;
  /**
   * Starts the protocol on one robot, at time zero or when it comes up later. It may send messages.
   * Keep state in local variables. After a crash, `start` is called again, and the robot knows only
   * its own share of the secret. Without a promise of convergence, the protocol then sees no words
   * at all, so that a restart does not publish them a second time.
   */
  start(robot: ProtocolRobot<Data>, parameters: Parameters): ProtocolHandlers<Data>;
}

/** The functions through which one robot runs a protocol. They must not be `async`. */
export interface ProtocolHandlers<Data = unknown> {
  /** Called once per gossip round. Ticks are a protocol's only clock. */
  onTick?(): void;
  /** Called for each message from a neighbor, after the robot has merged its words. */
  onMessage?(message: ProtocolMessage<Data>): void;
  /**
   * Returns whether the robot will send nothing more unless it receives a message. Gossip has died
   * out when all robots are idle and no message is in transit. Required if the protocol has `onTick`
   * and does not promise convergence.
   *
   * @default idle if there is no `onTick`
   */
  isIdle?(): boolean;
}

/** A protocol's view of its robot. Robots are numbered from 1, and words from 0. */
export interface ProtocolRobot<Data = unknown> {
  /** The robot's number: 7 for r7. */
  readonly id: number;
  /** Number of words in the secret. */
  readonly wordCount: number;
  /** The words that the robot knows now, in ascending order. The array never changes. */
  readonly known: readonly number[];
  /** The robots to which this one can send, in ascending order. */
  readonly neighbors: readonly number[];
  /** Returns whether the robot knows a word. */
  readonly has: (word: number) => boolean;
  /** Returns a number in [0, 1) that is derived from the run's seed. */
  readonly random: () => number;
  /** Returns `count` distinct neighbors in random order, or all of them if there are fewer. */
  readonly randomNeighbors: (count: number) => number[];
  /**
   * Sends a message, which may be lost, duplicated, delayed or reordered.
   *
   * @param name Up to 32 letters, digits, `-` and `_`, starting with a letter. Traces, reports and
   *   redis-cli show it. A protocol can use 32 different names.
   * @throws Error if `to` is not a neighbor, the robot lacks one of the words, or the message is
   *   invalid. The error ends the run, even if the protocol catches it.
   */
  readonly send: (to: number, name: string, payload?: ProtocolPayload<Data>) => void;
}

/** The content of an outgoing message. It is copied when the message is sent. */
export interface ProtocolPayload<Data = unknown> {
  /** Known words to send with their values, so that the recipient learns them. */
  readonly words?: Iterable<number> | undefined;
  /** Any words to mention without their values, as in an announcement or a request. */
  readonly indexes?: Iterable<number> | undefined;
  /** A JSON value of at most 1,024 bytes, such as a hop count. */
  readonly data?: Data | undefined;
}

/** An incoming message. Each list is in ascending order, has no duplicates, and may be empty. */
export interface ProtocolMessage<Data = unknown> {
  /** The neighbor that sent the message. */
  readonly from: number;
  /** The name under which it was sent. */
  readonly name: string;
  /** The words that it carried. The robot knows all of them now. */
  readonly words: number[];
  /** Those of `words` that the robot did not know before. */
  readonly learned: number[];
  /** The words that it mentioned without their values. */
  readonly indexes: number[];
  /** The sender's data, or `undefined` if it gave none. */
  readonly data: Data;
}
