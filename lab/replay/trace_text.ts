/**
 * Turns the steps of a run into the lines of its trace. It omits the ticks and rounds in which nothing
 * happened, and lists every robot's report at the end of a failure.
 *
 * @module
 */
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { listObserved } from "../../lib/gossip/observation.ts";
import { robotName } from "../../lib/ids.ts";
import type { SimulationStep } from "../simulator/step.ts";
import { formatJson, narrate } from "./narrate.ts";

/** The steps with which a tick can show that it has done something. */
const TICK_EFFECTS = new Set(["sent", "persisted", "converged", "done"]);

export class TraceText {
  readonly #plan: FaultPlan;
  /** The latest report of each robot that has started, or else its state in words. */
  readonly #states = new Map<number, string>();
  /** The previous step if it was a tick, which is shown only before its effect. */
  #tick: Extract<SimulationStep, { kind: "ticked" }> | undefined;
  /** The changes of the current round. If it has a violation, the final list replaces its reports. */
  #roundSteps: SimulationStep[] = [];
  #round: number | undefined;
  #values = listObserved({});
  #finalReports: string[] | undefined;

  constructor(plan: FaultPlan) {
    this.#plan = plan;
  }

  /** Returns the lines that are complete after this step. */
  add(step: SimulationStep): string[] {
    const tick = this.#tick;
    this.#tick = step.kind === "ticked" ? step : undefined;
    this.#remember(step);
    if (step.kind === "ticked" || isPlainStart(step)) return [];
    if (step.kind === "reported" || step.kind === "observed") {
      const lines = this.#roundSteps.at(-1)?.atMs === step.atMs ? [] : this.flush();
      if (step.kind === "reported" || this.#hasChanged(step.values)) this.#roundSteps.push(step);
      return lines;
    }
    if (step.kind === "violated" && this.#roundSteps.at(-1)?.atMs === step.atMs)
      this.#roundSteps = this.#roundSteps.filter(({ kind }) => kind !== "reported");
    const isEffect =
      tick?.atMs === step.atMs &&
      (step.kind === "violated" ||
        (TICK_EFFECTS.has(step.kind) && "robot" in step && step.robot === tick.robot));
    return [...this.flush(), ...this.#narrate(isEffect ? [tick, step] : [step])];
  }

  /** Returns the lines that are being held back. Call it after the last step. */
  flush(): string[] {
    return this.#narrate(this.#roundSteps.splice(0));
  }

  /** Every robot's report at the first violation. It is empty without one, or without an observer. */
  get finalReports(): readonly string[] {
    return this.#finalReports ?? [];
  }

  #narrate(steps: readonly SimulationStep[]): string[] {
    return steps.map((step) => narrate(step, this.#plan));
  }

  #hasChanged(values: Readonly<Record<string, number>>): boolean {
    const before = this.#values;
    return (this.#values = listObserved(values)) !== before;
  }

  #remember(step: SimulationStep): void {
    if (step.kind === "observed") this.#round = step.round;
    if (step.kind === "reported") this.#states.set(step.robot, formatJson(step.report));
    if (step.kind === "generation-ended") this.#states.set(step.robot, "is down");
    if (step.kind === "generation-started") this.#states.set(step.robot, "has not reported yet");
    if (step.kind !== "violated" || this.#round === undefined) return;
    this.#finalReports ??= [
      `\nthe reports in round ${this.#round}:`,
      ...[...this.#states]
        .sort(([a], [b]) => a - b)
        .map(([robot, state]) => `  ${robotName(robot)} ${state}`),
    ];
  }
}

/** Checks for a start at time zero without words, about which the robot's first report says more. */
function isPlainStart(step: SimulationStep): boolean {
  return (
    step.kind === "generation-started" && step.atMs === 0 && !step.knows && step.generation === 1
  );
}
