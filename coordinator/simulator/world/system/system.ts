/**
 * The contract of a system that lives in the simulated world: how its nodes are made, what clients do
 * with them, and what must hold. Faults, sweeps, shrinking and replay come with the world.
 *
 * @module
 */
import type { Random } from "../../../../robots/engine/random.ts";
import type { Environment } from "../../../../robots/engine/surroundings.ts";
import type { Disk } from "../../../../robots/storage/disk_contract.ts";

/** All that a node has. There is no other time, chance, network or memory that outlives it. */
export interface SystemEnvironment<Message> extends Environment {
  /** Such as `r1`. */
  readonly id: string;
  /** All nodes, including itself. */
  readonly ids: readonly string[];
  /** Which incarnation this is, from 1. */
  readonly generation: number;
  /**
   * The clock of its machine, milliseconds since the Unix epoch. Faults strike this one: it may be wrong and
   * jump, while `nowMs` goes on evenly.
   */
  readonly wallMs: () => number;
  /** What its next life will find. */
  readonly disk: Disk;
  /** Sends a message, which may get lost, come late, twice or not in order. Never to itself. */
  readonly send: (to: string, message: Message) => void;
}

/** One incarnation of a node. */
export interface SystemNode<Message, Operation> {
  receive(message: Message, from: string): void;
  /** Carries out a client's operation; returns the answer. */
  operate(operation: Operation): unknown;
}

/** The node that acted, and the state of the run. */
export interface Occasion<Node> {
  readonly node: Node;
  readonly id: string;
  readonly atMs: number;
}

/**
 * What must hold. Each hook returns one line when it does not: what must be, and what was seen. Keeps its
 * own books and changes nothing.
 */
export interface Invariant<Node, Operation> {
  readonly name: string;
  /** A client's operation has been carried out. */
  operated?(at: Occasion<Node>, operation: Operation, result: unknown): string | undefined;
  /** A node has begun, received a message, handled a timer or served a client. */
  stepped?(at: Occasion<Node>): string | undefined;
  /** All faults are over and the nodes have come together. */
  ended?(nodes: readonly Occasion<Node>[]): string | undefined;
}

/** How messages become bytes, where JSON is not enough. */
export interface MessageCodec<Message> {
  readonly encode: (message: Message) => Uint8Array;
  /** `undefined` for bytes that are no message. Never throws. */
  readonly decode: (bytes: Uint8Array) => Message | undefined;
}

/**
 * @example A set that grows, which every node tells every other one each 100 ms.
 * ```ts
 * import { DEFAULT_SCENARIO } from "../scenario.ts";
 * import { simulateSystem } from "./simulate_system.ts";
 * import type { System } from "./system.ts";
 * const system: System<string[], string> = {
 *   create({ ids, after, send }) {
 *     const held = new Set<string>();
 *     const tell = (): void => {
 *       for (const id of ids) send(id, [...held]);
 *       after(100, tell);
 *     };
 *     after(100, tell);
 *     return {
 *       receive: (items) => items.forEach((item) => held.add(item)),
 *       operate: (item) => void held.add(item),
 *       held,
 *     };
 *   },
 *   operation: (random) => `item ${Math.floor(random() * 100)}`,
 *   invariants: () => [],
 *   converged: () => true,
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
  /** Begins an incarnation of a node. */
  create(environment: SystemEnvironment<Message>): Node;
  /** Draws an operation for some node, while there are faults. */
  operation(random: Random): Operation;
  /** New invariants for one run. */
  invariants(): readonly Invariant<Node, Operation>[];
  /**
   * Whether all nodes hold the same: demanded once all faults have ended and clients rest. Compare states:
   * two answers may be equal by chance.
   */
  converged(nodes: readonly Node[]): boolean;
  /** @default JSON */
  readonly codec?: MessageCodec<Message>;
}
