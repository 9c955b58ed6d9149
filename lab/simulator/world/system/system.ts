/**
 * Interfaces for simulating a custom system: node construction, client operations and invariants.
 * The simulator provides fault injection, seed sweeps, shrinking and replay.
 *
 * @module
 */
import type { Random } from "../../../../lib/random.ts";
import type { Environment } from "../../../../lib/environment.ts";
import type { Disk } from "../../../../lib/storage/disk_contract.ts";

/**
 * The clocks, randomness, network and storage available to a simulated node. To keep runs
 * deterministic, a node must use these instead of the platform's APIs.
 */
export interface SystemEnvironment<Message> extends Environment {
  /** ID of this node, such as `r1`. */
  readonly id: string;
  /** IDs of all nodes, including this one. */
  readonly ids: readonly string[];
  /** Number of times this node has started; 1 on the first start. */
  readonly generation: number;
  /**
   * Returns the node's wall-clock time in milliseconds since the Unix epoch. Clock faults can skew
   * it or make it jump, whereas `nowMs` stays monotonic.
   */
  readonly wallMs: () => number;
  /** Storage that survives restarts. */
  readonly disk: Disk;
  /**
   * Sends `message` to node `to`. The message may be dropped, delayed, duplicated or reordered.
   * Messages addressed to the sender are ignored.
   *
   * @throws InvalidValueError if `to` is not in `ids`.
   */
  readonly send: (to: string, message: Message) => void;
}

/** A running node. Every restart creates a new instance. */
export interface SystemNode<Message, Operation> {
  /** Handles a message from the node whose ID is `from`. */
  receive(message: Message, from: string): void;
  /** Executes a client operation and returns its result. */
  operate(operation: Operation): unknown;
}

/** The argument passed to invariant hooks. */
export interface InvariantContext<Node> {
  /** The node instance returned by {@linkcode System.create}. */
  readonly node: Node;
  /** ID of the node, such as `r1`. */
  readonly id: string;
  /** Virtual time since the start of the run, in milliseconds. */
  readonly atMs: number;
}

/**
 * A property checked during a run. Each hook returns `undefined` if the property holds, or a
 * one-line description of the violation. Hooks may keep their own state but must not modify nodes.
 * An invariant needs at least one hook and must have no other public method.
 */
export interface Invariant<Node, Operation> {
  /** Name shown in violation reports. */
  readonly name: string;
  /** Called after a node executes a client operation, with the operation and its result. */
  afterOperation?(
    context: InvariantContext<Node>,
    operation: Operation,
    result: unknown,
  ): string | undefined;
  /** Called after a node starts, receives a message, handles a timer or executes an operation. */
  afterStep?(context: InvariantContext<Node>): string | undefined;
  /** Called once with all nodes, after faults have ended and the nodes have converged. */
  atEnd?(nodes: readonly InvariantContext<Node>[]): string | undefined;
}

/** Serialization for messages that JSON cannot represent. */
export interface MessageCodec<Message> {
  /** Serializes a message. */
  readonly encode: (message: Message) => Uint8Array;
  /** Deserializes the result of `encode`. Returning `undefined` fails the run. */
  readonly decode: (bytes: Uint8Array) => Message | undefined;
}

/**
 * Definition of a distributed system to simulate. Its functions, nodes, timer callbacks and
 * invariants must be synchronous and must not create promises.
 *
 * @example A grow-only set that each node broadcasts every 100 ms.
 * ```ts
 * import { DEFAULT_SCENARIO } from "../scenario.ts";
 * import { simulateSystem } from "./simulate_system.ts";
 * import type { System, SystemNode } from "./system.ts";
 * type SetNode = SystemNode<string[], string> & { elements: Set<string> };
 * const system: System<string[], string, SetNode> = {
 *   create({ ids, after, send }) {
 *     const elements = new Set<string>();
 *     const broadcast = (): void => {
 *       for (const id of ids) send(id, [...elements]);
 *       after(100, broadcast);
 *     };
 *     after(100, broadcast);
 *     return {
 *       receive: (items) => items.forEach((item) => elements.add(item)),
 *       operate: (item) => void elements.add(item),
 *       elements,
 *     };
 *   },
 *   operation: (random) => `item ${Math.floor(random() * 100)}`,
 *   invariants: () => [{
 *     name: "reads_own_write",
 *     afterOperation: ({ node }, item) => (node.elements.has(item) ? undefined : `lost ${item}`),
 *   }],
 *   converged: (nodes) => new Set(nodes.map((node) => [...node.elements].sort().join())).size === 1,
 * };
 * const { violations } = simulateSystem(system)({ ...DEFAULT_SCENARIO, faultsMs: 1000 });
 * console.log(violations.length); // 0
 * ```
 */
export interface System<
  Message,
  Operation,
  Node extends SystemNode<Message, Operation> = SystemNode<Message, Operation>,
> {
  /** Creates a node. Called on the first start and on every restart. */
  create(environment: SystemEnvironment<Message>): Node;
  /**
   * Generates a random client operation. Called on every tick of every node until the fault phase
   * ends.
   */
  operation(random: Random): Operation;
  /** Creates fresh invariants for one run. At least one is required. */
  invariants(): readonly Invariant<Node, Operation>[];
  /**
   * Returns whether all nodes have the same state. This must become true after faults and client
   * operations have ended. Compare the nodes' full states, because nodes with different states can
   * still return the same query results.
   */
  converged(nodes: readonly Node[]): boolean;
  /** Message serialization. @default JSON */
  readonly codec?: MessageCodec<Message>;
}
