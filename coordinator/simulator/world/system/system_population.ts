/**
 * The nodes of a {@linkcode System} in a world. Each tick of the world is an operation of a client,
 * so a failure shrinks to the few operations that it takes.
 *
 * @module
 */
import { type RobotId, robotName } from "../../../../robots/engine/ids.ts";
import type { Message } from "../../../../robots/engine/message.ts";
import { hash32, seededRandom } from "../../../../robots/engine/random.ts";
import { MemoryDisk } from "../../../../robots/storage/disk.ts";
import type { Actor, Population } from "../population.ts";
import type { Scenario } from "../scenario.ts";
import type { MessageContent } from "../step.ts";
import type { System, SystemNode } from "./system.ts";
import { type LifecycleListener, SystemGeneration } from "./system_life.ts";

export interface SystemPopulationOptions<M, Operation, Node extends SystemNode<M, Operation>> {
  readonly system: System<M, Operation, Node>;
  readonly scenario: Pick<Scenario, "robots" | "seed" | "faultsMs">;
  readonly listener: LifecycleListener<Operation, Node>;
  /** True time since the run began. */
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
  readonly #generations: (SystemGeneration<M, Operation, Node> | undefined)[];
  readonly #disks: MemoryDisk[];
  readonly #bornUs: Float64Array;
  #healed: boolean;

  constructor(options: SystemPopulationOptions<M, Operation, Node>) {
    const { robots, faultsMs } = options.scenario;
    this.#options = options;
    this.ids = Array.from({ length: robots }, (_, index) => robotName(index));
    this.keys = Int32Array.from(this.ids, (id) => hash32(id));
    this.generations = new Int32Array(robots);
    this.#generations = this.ids.map(() => undefined);
    this.#disks = this.ids.map(() => new MemoryDisk());
    this.#bornUs = new Float64Array(robots);
    this.#healed = faultsMs === 0;
  }

  get size(): number {
    return this.ids.length;
  }

  /** Whether all faults have ended, and the clients with them. */
  get healed(): boolean {
    return this.#healed;
  }

  /** The nodes that run, by number. */
  get nodes(): readonly (Node | undefined)[] {
    return this.#generations.map((instance) => instance?.node);
  }

  /** Whether every node runs and they agree. */
  get converged(): boolean {
    const living = this.nodes.filter((node) => node !== undefined);
    return living.length === this.size && this.#options.system.converged(living);
  }

  robot(index: number): Actor<undefined, M> | undefined {
    return this.#generations[index];
  }

  begin(index: number, nowUs: number): void {
    const { system, scenario, listener, trueMs } = this.#options;
    const generation = (this.generations[index]! += 1);
    this.#bornUs[index] = nowUs;
    this.#generations[index] = new SystemGeneration({
      system,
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
    this.#generations[index] = undefined;
  }

  heal(): void {
    this.#healed = true;
  }

  livedMs(index: number, nowUs: number): number {
    return (nowUs - this.#bornUs[index]!) / 1000;
  }

  /** What a client was promised may stand nowhere else. */
  mayForget(): boolean {
    return false;
  }

  forget(): void {}

  glance(): number {
    return 0;
  }

  look(): number {
    return 0;
  }

  view(index: number): number {
    return index;
  }

  contentOf({ update }: Message<undefined, M>): MessageContent {
    return { content: update };
  }
}
