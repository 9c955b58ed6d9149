/**
 * Connects one running node of a {@linkcode System} to the simulator.
 *
 * @module
 */
import { InvalidValueError } from "../../../../lib/errors.ts";
import type { RobotId } from "../../../../lib/ids.ts";
import { emptyDraft, type GossipMessage } from "../../../../robots/engine/message.ts";
import type { Random } from "../../../../lib/random.ts";
import { InvariantViolation } from "../../../../robots/engine/replica.ts";
import type { Effects } from "../../../../robots/engine/robot.ts";
import type { Disk } from "../../../../lib/storage/disk_contract.ts";
import type { Actor, WorldEffects } from "../population.ts";
import { checkType } from "./check_fields.ts";
import type { HookGuard } from "./hook_guard.ts";
import type { System, SystemNode, SystemEnvironment } from "./system.ts";

/** Wall-clock time at the start of every run: January 1, 2026. */
const EPOCH_MS = Date.UTC(2026, 0);

/** Callbacks for node activity. */
export interface LifecycleListener<Operation, Node> {
  afterOperation(index: number, node: Node, operation: Operation, result: unknown): void;
  afterStep(index: number, node: Node): void;
}

export interface NodeInstanceOptions<M, Operation, Node extends SystemNode<M, Operation>> {
  readonly system: System<M, Operation, Node>;
  readonly guard: HookGuard;
  readonly listener: LifecycleListener<Operation, Node>;
  readonly index: number;
  readonly generation: number;
  readonly ids: readonly RobotId[];
  readonly disk: Disk;
  readonly random: Random;
  /** Returns the virtual time since the start of the run, unaffected by clock faults. */
  readonly trueMs: () => number;
  /** Cluster-wide state. */
  readonly group: { admitOperation(): boolean; readonly converged: boolean };
}

/** Adapts a node to the {@linkcode Actor} interface. Its messages travel in the `update` field. */
export class NodeInstance<M, Operation, Node extends SystemNode<M, Operation>> implements Actor<
  undefined,
  M
> {
  /** The wrapped node, or `undefined` until it has started. */
  node: Node | undefined;
  readonly #options: NodeInstanceOptions<M, Operation, Node>;
  /** Latest reading of the node's wall clock. */
  #wallMs = 0;
  #sent = 0;
  #isDone = false;

  constructor(options: NodeInstanceOptions<M, Operation, Node>) {
    this.#options = options;
  }

  start(nowMs: number, effects: WorldEffects<undefined, M>): void {
    this.#wallMs = nowMs;
    this.node = this.#options.system.create(this.#environment(effects));
    this.#afterStep();
  }

  /**
   * Executes one client operation if the cluster still admits operations. Otherwise, checks
   * whether the nodes have converged.
   */
  tick(nowMs: number, random: Random, effects: Effects<undefined, M>): void {
    this.#wallMs = nowMs;
    const { system, guard, listener, index, group } = this.#options;
    if (group.admitOperation()) {
      const operation = system.operation(random);
      const result = guard.call("operate()", () => this.node!.operate(operation));
      listener.afterOperation(index, this.node!, operation, result);
      this.#afterStep();
    } else if (!this.#isDone && group.converged) {
      this.#isDone = true;
      effects.event({ kind: "converged" });
      effects.done();
    }
  }

  receive({ from, update }: GossipMessage<undefined, M>, nowMs: number): void {
    this.#wallMs = nowMs;
    try {
      this.#options.guard.call("receive()", () => this.node!.receive(update!, from));
    } catch (error) {
      // The world would handle this class by restarting the node, which would hide the error.
      throw error instanceof InvariantViolation
        ? new Error(error.message, { cause: error })
        : error;
    }
    this.#afterStep();
  }

  #environment(effects: WorldEffects<undefined, M>): SystemEnvironment<M> {
    const { ids, index, generation, disk, random, trueMs, guard } = this.#options;
    return {
      id: ids[index]!,
      ids,
      generation,
      disk,
      random,
      nowMs: trueMs,
      wallMs: () => EPOCH_MS + this.#wallMs,
      after: (delayMs, action) => {
        checkType("the delay passed to after()", "a number", delayMs);
        return effects.after(delayMs, (nowMs) => {
          this.#wallMs = nowMs;
          guard.call("a timer callback", action);
          this.#afterStep();
        });
      },
      send: (to, message) => this.#send(to, message, effects),
    };
  }

  #send(to: string, update: M, effects: Effects<undefined, M>): void {
    const { ids, index, generation } = this.#options;
    const position = ids.indexOf(to as RobotId);
    if (position < 0)
      throw new InvalidValueError(
        `cannot send from ${ids[index]} to ${to}: unknown destination node`,
      );
    if (position === index) return;
    this.#sent += 1;
    const header = { from: ids[index]!, generation, seq: this.#sent };
    effects.send(ids[position]!, { ...emptyDraft(), ...header, update }, position);
  }

  #afterStep(): void {
    this.#options.listener.afterStep(this.#options.index, this.node!);
  }
}
