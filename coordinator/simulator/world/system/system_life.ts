/**
 * One incarnation of a node of a {@linkcode System}, and its connection to the world.
 *
 * @module
 */
import type { RobotId } from "../../../../robots/engine/ids.ts";
import { emptyDraft, type Message } from "../../../../robots/engine/message.ts";
import type { Random } from "../../../../robots/engine/random.ts";
import type { Effects } from "../../../../robots/engine/robot.ts";
import type { Disk } from "../../../../robots/storage/disk_contract.ts";
import type { Actor, WorldEffects } from "../population.ts";
import type { System, SystemNode, SystemEnvironment } from "./system.ts";

/** When a run begins, by clocks that are right: 1 January 2026. */
const EPOCH_MS = Date.UTC(2026, 0);

/** Hears what nodes do. */
export interface LifecycleListener<Operation, Node> {
  operated(index: number, node: Node, operation: Operation, result: unknown): void;
  stepped(index: number, node: Node): void;
}

export interface SystemGenerationOptions<M, Operation, Node extends SystemNode<M, Operation>> {
  readonly system: System<M, Operation, Node>;
  readonly listener: LifecycleListener<Operation, Node>;
  readonly index: number;
  readonly generation: number;
  readonly ids: readonly RobotId[];
  readonly disk: Disk;
  readonly random: Random;
  /** True time since the run began. */
  readonly trueMs: () => number;
  /** All nodes together. */
  readonly group: { readonly healed: boolean; readonly converged: boolean };
}

/** Messages of a system are sent as updates. */
export class SystemGeneration<M, Operation, Node extends SystemNode<M, Operation>> implements Actor<
  undefined,
  M
> {
  /** Absent before it has begun. */
  node: Node | undefined;
  readonly #options: SystemGenerationOptions<M, Operation, Node>;
  /** What its wall clock showed last. */
  #wallMs = 0;
  #sent = 0;
  #isDone = false;

  constructor(options: SystemGenerationOptions<M, Operation, Node>) {
    this.#options = options;
  }

  start(nowMs: number, effects: WorldEffects<undefined, M>): void {
    this.#wallMs = nowMs;
    this.node = this.#options.system.create(this.#environment(effects));
    this.#stepped();
  }

  /**
   * While there are faults, a client sends an operation; afterwards, checks whether all nodes
   * agree.
   */
  tick(nowMs: number, random: Random, effects: Effects<undefined, M>): void {
    this.#wallMs = nowMs;
    const { system, listener, index, group } = this.#options;
    if (!group.healed) {
      const operation = system.operation(random);
      const result = this.node!.operate(operation);
      listener.operated(index, this.node!, operation, result);
      this.#stepped();
    } else if (!this.#isDone && group.converged) {
      this.#isDone = true;
      effects.event({ kind: "converged" });
      effects.done();
    }
  }

  receive({ from, update }: Message<undefined, M>, nowMs: number): void {
    this.#wallMs = nowMs;
    this.node!.receive(update!, from);
    this.#stepped();
  }

  #environment(effects: WorldEffects<undefined, M>): SystemEnvironment<M> {
    const { ids, index, generation, disk, random, trueMs } = this.#options;
    return {
      id: ids[index]!,
      ids,
      generation,
      disk,
      random,
      nowMs: trueMs,
      wallMs: () => EPOCH_MS + this.#wallMs,
      after: (delayMs, action) =>
        effects.after(delayMs, (nowMs) => {
          this.#wallMs = nowMs;
          action();
          this.#stepped();
        }),
      send: (to, message) => this.#send(to, message, effects),
    };
  }

  #send(to: string, update: M, effects: Effects<undefined, M>): void {
    const { ids, index, generation } = this.#options;
    const position = ids.indexOf(to as RobotId);
    if (position < 0) throw new Error(`${ids[index]} cannot send to ${to}: there is no such node`);
    if (position === index) return;
    this.#sent += 1;
    const header = { from: ids[index]!, generation, seq: this.#sent };
    effects.send(ids[position]!, { ...emptyDraft(), ...header, update }, position);
  }

  #stepped(): void {
    this.#options.listener.stepped(this.#options.index, this.node!);
  }
}
