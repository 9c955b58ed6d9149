/**
 * The interface of a protocol, which mod.ts publishes as `hearsay/protocol`.
 *
 * @module
 */
import type { AimedFault, FaultOrder } from "../../lib/gossip/aimed_faults.ts";

/**
 * A gossip protocol.
 *
 * @typeParam Parameters The protocol's parameters by name.
 * @typeParam Data The `data` that its messages carry.
 * @typeParam Report The value that a robot reports to the observer.
 */
export interface Protocol<Parameters = object, Data = unknown, Report = unknown> {
  /**
   * Whether every robot must learn every word once the faults end. If so, the simulator reports a
   * run in which that fails as a violation. If not, such a run ends with its coverage.
   * A protocol needs this, `observe`, or both. With both, its words are measured beside the observer's numbers.
   */
  readonly promisesConvergence?: boolean;
  /**
   * Whether the topology gives only a robot's first neighbors. It can then send to any other robot,
   * and keeps its own list of peers.
   *
   * @default false
   */
  readonly overlay?: boolean;
  /**
   * The names of the messages that only keep up connections, such as pings. They cannot carry words or
   * indexes. In a stream of words, an idle robot may send them, and they do not count as gossip under way.
   *
   * @default none
   */
  readonly upkeep?: readonly string[];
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
   * what it has persisted, and its own share of the secret. Without a promise of convergence, the
   * protocol then sees no words at all, so that a restart does not publish them a second time. In a
   * stream of words, the share consists of the words that the robot has published so far.
   *
   * It may return an instance of a class. The robots share a class that holds no state outside its
   * instances. It may have private fields, a base class, getters, bound or static methods, and static
   * numbers or strings. It may use other such classes, functions, imported JSON, constants, and the
   * arguments of `start`. It may read a flat array or object by key, in a loop, or with a method such
   * as `includes`, or `map` with an arrow function. A function with assignments to
   * `F.prototype.method` counts as a class.
   *
   * In these cases, each robot gets a class of its own, which is slower:
   *
   * - The class uses a variable that changes, a local variable of `start`, a nested object, or a
   *   constant that is a regular expression, a `function` expression, or comes from `new` or any call
   *   but of `Math`. Pass the value to the constructor.
   * - It has a static block, a static getter, or a static field that changes or holds an object. Use a
   *   field of the instance, or a top-level constant.
   * - It is a class expression, or inherits through `Object.create`. Write `class A extends B`.
   * - The class, or a function or object that it uses, is passed around as a value, as in
   *   `Object.keys(table)`. Pass an arrow function such as `() => new A()`, or a copy of the object.
   * - A method, another property of the same name, or `this[name]` is used as a value. Call it, bind
   *   it, or rename it.
   * - It is in `start`, and has a static field or uses a default argument; or `start` destructures
   *   `robot`, is not written inside the exported object, or any property named `start` is read. Move
   *   the class to the top level.
   * - It is imported under another name, or any file is imported with `import *`.
   * - Any file uses `getPrototypeOf`, `__proto__`, `Reflect` or `arguments`.
   */
  start(robot: ProtocolRobot<Data>, parameters: Parameters): ProtocolHandlers<Data, Report>;
  /**
   * Creates the observer of one run, as PeerSim calls it. Keep its state in local variables, which no
   * robot can see. The run then has no winner, and the protocol has two more parameters, whose
   * defaults `parameters` may replace: `rounds` (100) is the length of the run, and `observeEvery`
   * (1) is the number of rounds between observations. In a stream of words, the stream sets `rounds`.
   */
  observe?(robotCount: number, parameters: Parameters): ProtocolObserver<Report>;
}

/**
 * Measures one round. It is not called for a round in which no robot is up.
 *
 * @param reports Maps the number of each robot that is up to a copy of its report, in ascending order.
 * @param round Number of gossip intervals since time zero. Round 0 shows the state after `start`.
 * @param timeMs Milliseconds since time zero.
 * @param context Absent only if a wrapper does not pass it on.
 */
export type ProtocolObserver<Report = unknown> = (
  reports: ReadonlyMap<number, Report>,
  round: number,
  timeMs: number,
  context?: ObserverContext,
) => ObserverResult;

/** The facts about a round that no robot can report. They are valid only during the call. */
export interface ObserverContext {
  /** The robots that have crashed for good. Any other robot without a report is restarting or has yet to start. */
  readonly crashed: ReadonlySet<number>;
  /**
   * The time before which every message that was sent has been handled or lost, or delayed by over
   * 10 s and past the last round. A real run estimates it from the latency and the fault plan.
   */
  readonly inTransitSinceMs: number;
  /**
   * The observer's own faults that have started by this round, oldest first. Each `atMs` is the time at
   * which it really did, which in a real run can be later than ordered.
   */
  readonly faults: readonly AimedFault[];
  /** Returns a number in [0, 1) that is derived from the run's seed. */
  readonly random: () => number;
}

/** An observer's findings in one round. */
export interface ObserverResult {
  /**
   * `true` ends the run, unless a planned or ordered fault or a word of a stream is still to come, or reports are
   * missing. If it is still `false` in the last round, the run has timed out.
   */
  readonly done?: boolean | undefined;
  /**
   * The result so far, in one sentence without a period, such as `All 30 robots agree on 15.5`. That of
   * the last round starts the summary and is the title of the report. Texts are cut at 300 characters.
   */
  readonly answer?: string | false | undefined;
  /** A broken rule, in one sentence. It fails the run, which the simulator then shrinks. */
  readonly violation?: string | false | undefined;
  /**
   * Faults to inject, such as `[{ kind: "crash", robot: leader, forMs: 500 }]`. One for a robot that is
   * down by then is skipped, as is a pause of a paused robot.
   */
  readonly faults?: readonly FaultOrder[] | false | undefined;
  /** A remark that is shown with the results if this round is the last. */
  readonly note?: string | false | undefined;
  /** As a string, the remedy for `note`. Name options only here, because a page has no command line. */
  readonly advice?: string | number | boolean | undefined;
  /**
   * Every other property must be a finite number, a boolean, or `undefined` if it has no value in
   * this round. A boolean is recorded as 1 or 0, so its mean over many runs is a probability.
   * There can be 32 names of up to 32 letters, digits and `_`. Each becomes a column and a curve.
   * An array of finite numbers, such as `load` with one for each robot, becomes the four names
   * `load_p50`, `load_p95`, `load_p99` and `load_max`. The percentiles need 2, 20 and 100 elements.
   */
  readonly [name: string]:
    | number
    | string
    | boolean
    | ArrayLike<number>
    | readonly FaultOrder[]
    | undefined;
}

/** The functions through which one robot runs a protocol. They must not be `async`. */
export interface ProtocolHandlers<Data = unknown, Report = unknown> {
  /** Called once per gossip round. A busy machine skips ticks, so use `robot.after` for timeouts. */
  onTick?(): void;
  /**
   * Called for each message from a neighbor, after the robot has merged its words. In a stream, each
   * word that the robot publishes arrives as a message named `publish`, from the robot itself.
   */
  onMessage?(message: ProtocolMessage<Data>): void;
  /**
   * Returns whether the robot will send nothing more unless it receives a message. Gossip has died
   * out when all robots are idle and no message is in transit. Required if the protocol has `onTick`
   * and `promisesConvergence: false`, except in a stream of words or with an observer.
   *
   * In those runs, it shows that the figures are final. In a stream, an idle robot may still send `upkeep`.
   *
   * @default idle if there is no `onTick`
   */
  isIdle?(): boolean;
  /**
   * Returns a JSON value for the observer, and is required if there is one. It must not send, draw
   * random numbers or change the robot's state. The limit is 64 KiB. More than 1,024 robots share
   * 64 MiB equally, but each gets at least 256 bytes.
   */
  report?(): Report;
  /**
   * Returns how the playground, a report and the live page draw the robot. It is called after the
   * robot's inputs, and only if the robots are drawn one by one: never in an experiment, in a process
   * with several robots, or in a simulation of more than 2,000. It must not send, draw random numbers
   * or change the robot's state.
   *
   * @default the robot is shaded by the words that it knows
   */
  show?(): RobotAppearance;
}

/** How a robot is drawn, such as `{ value: 0.5 }` or `{ value: "leader", links: [2, 7] }`. */
export interface RobotAppearance {
  /**
   * A finite number, which is written on the robot and gets a color from an ordered scale, or the name
   * of a state. A name has up to 32 characters, and gets a color, a shape and a count in the legend.
   *
   * @default the robot is shaded by the words that it knows
   */
  readonly value?: number | string | null | undefined;
  /**
   * The numbers of the robots to which it has a link, such as its view or its parent in a tree. The
   * first 100 are drawn.
   *
   * @default none
   */
  readonly links?: Iterable<number> | undefined;
}

/**
 * A protocol's view of its robot. Robots are numbered from 1, and words from 0.
 *
 * It is read-only. To replace a member for a wrapped protocol, pass a copy such as `{ ...robot, send }`,
 * in which `nowMs`, `known` and `neighbors` stay up to date.
 */
export interface ProtocolRobot<Data = unknown> {
  /** The robot's number: 7 for r7. */
  readonly id: number;
  /** Number of robots with which the run was started, whether they are up or not. */
  readonly robotCount: number;
  /** Milliseconds since time zero. It is constant within a call, and subject to clock faults. */
  readonly nowMs: number;
  /** Number of words in the secret. */
  readonly wordCount: number;
  /** The words that the robot knows now, in ascending order. The array never changes. */
  readonly known: readonly number[];
  /** The neighbors in the topology, in ascending order. */
  readonly neighbors: readonly number[];
  /** Returns whether the robot knows a word. */
  readonly has: (word: number) => boolean;
  /** Splits known words into consecutive lists, each of which fits in one message without `data`. */
  readonly batches: (words: Iterable<number>) => number[][];
  /** Returns a number in [0, 1) that is derived from the run's seed. */
  readonly random: () => number;
  /** Returns `count` distinct neighbors in random order, or all of them if there are fewer. */
  readonly randomNeighbors: (count: number) => number[];
  /**
   * Sends a message, which may be lost, duplicated, delayed or reordered.
   *
   * @param name Up to 32 letters, digits, `-` and `_`, starting with a letter. Traces, reports and
   *   redis-cli show it. A protocol can use 32 different names.
   * @throws Error if `to` is not a neighbor (in an overlay, not another robot), the robot lacks one
   *   of the words, or the message is invalid.
   *   The error ends the run, even if the protocol catches it.
   */
  readonly send: (to: number, name: string, payload?: ProtocolPayload<Data>) => void;
  /**
   * Calls `callback` once, after `delayMs`, and returns a function that cancels the call. A crash cancels
   * it too, and a pause postpones it. A robot can have 10,000 timers, and is not idle while it has one.
   * In the simulator, a robot that resumes runs its timers before its waiting messages. Faults of
   * ticks do not affect timers.
   */
  readonly after: (delayMs: number, callback: () => void) => () => void;
  /**
   * Replaces the robot's durable state with a copy of `value`, a JSON value of at most 64 KiB.
   * No later message leaves before the value is durable.
   */
  readonly persist: (value: unknown) => void;
  /** Returns a copy of the value that the robot has last persisted, even before a crash, or `undefined`. */
  readonly restore: () => unknown;
}

/** The content of an outgoing message. It is copied when the message is sent. */
export interface ProtocolPayload<Data = unknown> {
  /**
   * Known words to send with their values, so that the recipient learns them. Together with `data`,
   * they may take 88 KiB, counting 14 bytes more for each word.
   */
  readonly words?: Iterable<number> | undefined;
  /** Any words to mention without their values, as in an announcement or a request. */
  readonly indexes?: Iterable<number> | undefined;
  /** A JSON value of at most 64 KiB, such as a hop count or a membership table. */
  readonly data?: Data | undefined;
  /**
   * The size in bytes of the whole message that this one models, such as a block of 1 MB. It replaces
   * the encoded size in the measurements and under `--bandwidth`. Nothing more is transmitted, the
   * recipient does not see it, and the limits on `words` and `data` still apply.
   *
   * It must be an integer from 0 to 1,000,000,000, and take at most 30 minutes at the bandwidth.
   *
   * @default the encoded size
   */
  readonly sizeBytes?: number | undefined;
}

/** An incoming message. Each list is in ascending order, has no duplicates, and may be empty. */
export interface ProtocolMessage<Data = unknown> {
  /** The robot that sent the message. For a word that this robot publishes, it is `robot.id`. */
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

/** The key of a built-in protocol's name. A wrapper that spreads the protocol gets its warnings through it. */
export const BUILT_IN_NAME: unique symbol = Symbol("built-in name");
