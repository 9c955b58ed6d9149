/**
 * Applies the fault plan of a scenario to a world until all faults end.
 *
 * @module
 */
import { FaultyClocks } from "../../../robots/faults/faulty_clocks.ts";
import { LifecycleFaults } from "../../../robots/faults/life_faults.ts";
import { type ProcessFault, schedulesOf } from "../../../robots/faults/process_schedule.ts";
import { StoreFaults } from "../../../robots/faults/store_faults.ts";
import { TickFaults } from "../../../robots/faults/tick_faults.ts";
import { FaultInjector } from "../../../robots/faults/fault_injector.ts";
import type { Scenario } from "./scenario.ts";

/** A fault event and its rule. */
export interface RuleFault extends ProcessFault {
  readonly rule: number;
  readonly kind: string;
}

export class WorldFaults {
  readonly injector: FaultInjector;
  readonly ticks: TickFaults;
  readonly generations: LifecycleFaults;
  readonly store: StoreFaults;
  /** What hits robots or the store at times of its own. */
  readonly strikes: readonly RuleFault[];
  readonly #clocks: FaultyClocks;
  #healed = false;

  constructor(
    { plan, seed, faultsMs }: Pick<Scenario, "plan" | "seed" | "faultsMs">,
    { ids }: { readonly ids: readonly string[] },
  ) {
    this.injector = new FaultInjector(plan, seed, ids);
    const { note } = this.injector;
    this.ticks = new TickFaults(plan, seed, ids, note);
    this.generations = new LifecycleFaults(plan, seed, ids, note);
    this.store = new StoreFaults(plan, seed, ids, note);
    this.#clocks = new FaultyClocks(plan, seed, ids, note);
    this.strikes = schedulesOf(plan, seed, ids).flatMap(({ rule: { kind }, index, schedule }) =>
      schedule.between(0, faultsMs).map((strike) => ({ ...strike, rule: index, kind })),
    );
  }

  get healed(): boolean {
    return this.#healed;
  }

  note(rule: number): void {
    this.injector.note(rule);
  }

  heal(): void {
    this.#healed = true;
  }

  clockMs(robot: number, nowUs: number): number {
    return this.#healed ? nowUs / 1000 : this.#clocks.read(robot, nowUs / 1000);
  }

  /** How long a robot takes until it handles what has come now. */
  slowUs(robot: number, nowUs: number): number {
    if (this.#healed || this.generations.idle) return 0;
    return Math.round(this.generations.slowMs(robot, nowUs / 1000) * 1000);
  }

  storeAway(robot: number, nowUs: number): boolean {
    if (this.#healed || this.store.idle) return false;
    return this.store.awayMs(robot, nowUs / 1000) > 0;
  }
}
