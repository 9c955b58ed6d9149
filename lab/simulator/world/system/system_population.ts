/**
 * The simulated nodes of a {@linkcode System}. Each tick is one client operation, so the shrinker
 * removes unneeded operations by removing ticks.
 *
 * @module
 */
import { type RobotId, robotName } from "../../../../lib/ids.ts";
import type { GossipMessage } from "../../../../robots/engine/message.ts";
import { hash32, seededRandom } from "../../../../lib/random.ts";
import { MemoryDisk } from "../../../../lib/storage/disk.ts";
import type { Actor, Population } from "../population.ts";
import type { Scenario } from "../scenario.ts";
import type { MessageContent } from "../step.ts";
import type { HookGuard } from "./hook_guard.ts";
import type { System, SystemNode } from "./system.ts";
import { type LifecycleListener, NodeInstance } from "./node_instance.ts";

export interface SystemPopulationOptions<M, Operation, Node extends SystemNode<M, Operation>> {
  readonly system: System<M, Operation, Node>;
  readonly guard: HookGuard;
  readonly scenario: Pick<Scenario, "robots" | "seed" | "faultsMs" | "gossipMs">;
  readonly listener: LifecycleListener<Operation, Node>;
  /** Returns the virtual time since the start of the run, unaffected by clock faults. */
  readonly trueMs: () => number;
}

export class SystemPopulation<
  M,
  Operation,
  Node extends SystemNode<M, Operation>,
> implements Population<undefined, M, number> {
  readonly ids: readonly RobotId[];
  readonly keys: Int32Array;
  readonly generations: Int32Array;
  readonly #options: SystemPopulationOptions<M, Operation, Node>;
  readonly #instances: (NodeInstance<M, Operation, Node> | undefined)[];
  readonly #disks: MemoryDisk[];
  readonly #startedUs: Float64Array;
  #healed: boolean;
  /** Whether the fault phase is long enough for an operation, but none has run yet. */
  #needsOperation: boolean;

  constructor(options: SystemPopulationOptions<M, Operation, Node>) {
    const { robots, faultsMs, gossipMs } = options.scenario;
    this.#options = options;
    this.ids = Array.from({ length: robots }, (_, index) => robotName(index));
    this.keys = Int32Array.from(this.ids, (id) => hash32(id));
    this.generations = new Int32Array(robots);
    this.#instances = this.ids.map(() => undefined);
    this.#disks = this.ids.map(() => new MemoryDisk());
    this.#startedUs = new Float64Array(robots);
    this.#healed = faultsMs === 0;
    this.#needsOperation = faultsMs >= gossipMs;
  }

  get size(): number {
    return this.ids.length;
  }

  /** Nodes by index; `undefined` for a node that is down. */
  get nodes(): readonly (Node | undefined)[] {
    return this.#instances.map((instance) => instance?.node);
  }

  /** Whether all nodes are up and have the same state. */
  get converged(): boolean {
    const alive = this.nodes.filter((node) => node !== undefined);
    return alive.length === this.size && this.#options.system.converged(alive);
  }

  /**
   * Decides whether the current tick executes a client operation. Operations end with the faults,
   * but if the faults suppressed every tick, one runs afterward so that the run tests something.
   */
  admitOperation(): boolean {
    const isAdmitted = !this.#healed || this.#needsOperation;
    this.#needsOperation = false;
    return isAdmitted;
  }

  robot(index: number): Actor<undefined, M> | undefined {
    return this.#instances[index];
  }

  begin(index: number, nowUs: number): void {
    const { system, guard, scenario, listener, trueMs } = this.#options;
    const generation = (this.generations[index]! += 1);
    this.#startedUs[index] = nowUs;
    this.#instances[index] = new NodeInstance({
      system,
      guard,
      listener,
      index,
      generation,
      ids: this.ids,
      disk: this.#disks[index]!,
      random: seededRandom(`${scenario.seed}:${this.ids[index]}:${generation}`),
      trueMs,
      group: this,
    });
  }

  end(index: number): void {
    this.#instances[index] = undefined;
  }

  heal(): void {
    this.#healed = true;
  }

  uptimeMs(index: number, nowUs: number): number {
    return (nowUs - this.#startedUs[index]!) / 1000;
  }

  /** Disks are never wiped, because one may hold the only copy of an acknowledged write. */
  mayForget(): boolean {
    return false;
  }

  forget(): void {}

  prefetchEngine(): number {
    return 0;
  }

  prefetchReplica(): number {
    return 0;
  }

  view(index: number): number {
    return index;
  }

  contentOf({ update }: GossipMessage<undefined, M>): MessageContent {
    return { content: update };
  }
}
