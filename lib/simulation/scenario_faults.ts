/**
 * Applies a scenario's fault plan until the fault phase ends.
 *
 * @module
 */
import { FaultyClocks } from "../faults/faulty_clocks.ts";
import { LifecycleFaults } from "../faults/lifecycle_faults.ts";
import { type ProcessFault, type RuleSchedule, schedulesOf } from "../faults/process_schedule.ts";
import { StoreFaults } from "../faults/store_faults.ts";
import { TickFaults } from "../faults/tick_faults.ts";
import { FaultInjector } from "../faults/fault_injector.ts";
import type { FaultPlan } from "../faults/plan.ts";

/** A fault event and the index of the rule that caused it. */
export interface RuleFault extends ProcessFault {
  readonly rule: number;
  readonly kind: string;
}

export class ScenarioFaults {
  readonly injector: FaultInjector;
  readonly ticks: TickFaults;
  readonly lifecycle: LifecycleFaults;
  readonly store: StoreFaults;
  readonly #schedules: readonly RuleSchedule[];
  readonly #faultsMs: number;
  readonly #clocks: FaultyClocks;
  #healed = false;

  constructor(
    { plan, seed, faultsMs }: { plan: FaultPlan; seed: string; faultsMs: number },
    { ids }: { readonly ids: readonly string[] },
  ) {
    this.injector = new FaultInjector(plan, seed, ids);
    const { recordFiring } = this;
    this.ticks = new TickFaults(plan, seed, ids, recordFiring);
    this.lifecycle = new LifecycleFaults(plan, seed, ids, recordFiring);
    this.store = new StoreFaults(plan, seed, ids, recordFiring);
    this.#clocks = new FaultyClocks(plan, seed, ids, recordFiring);
    this.#schedules = schedulesOf(plan, seed, ids);
    this.#faultsMs = faultsMs;
  }

  /** Returns the process and store faults in `[fromMs, untilMs)`, by default all of them. */
  readonly scheduled = (fromMs = 0, untilMs = this.#faultsMs): RuleFault[] =>
    this.#schedules.flatMap(({ rule: { kind }, index, schedule }) =>
      schedule.between(fromMs, untilMs).map((fault) => ({ ...fault, rule: index, kind })),
    );

  get healed(): boolean {
    return this.#healed;
  }

  readonly recordFiring = (rule: number, count = 1): void => {
    this.injector.recordFiring(rule, count);
  };

  heal(): void {
    this.#healed = true;
  }

  clockMs(robot: number, nowUs: number): number {
    return this.#healed ? nowUs / 1000 : this.#clocks.read(robot, nowUs / 1000);
  }

  /** Returns the true duration of a timer that a robot sets now, in microseconds. */
  timerUs(robot: number, nowUs: number, delayMs: number): number {
    const rate = this.#healed || this.#clocks.idle ? 1 : this.#clocks.rate(robot, nowUs / 1000);
    return Math.round((1000 * delayMs) / rate);
  }

  /** Returns a robot's current processing delay, in microseconds. */
  slowUs(robot: number, nowUs: number): number {
    if (this.#healed || this.lifecycle.idle) return 0;
    return Math.round(this.lifecycle.slowMs(robot, nowUs / 1000) * 1000);
  }

  isStoreDown(robot: number, nowUs: number): boolean {
    if (this.#healed || this.store.idle) return false;
    return this.store.outageMs(robot, nowUs / 1000) > 0;
  }
}
