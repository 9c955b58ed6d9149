/**
 * Turns the steps of a run into the lines of its trace. It omits the ticks and rounds in which nothing
 * happened, and remembers the robots' reports for the end of a failure.
 *
 * @module
 */
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { listObserved } from "../../lib/gossip/observation.ts";
import { robotName } from "../../lib/ids.ts";
import type { SimulationStep } from "../simulator/step.ts";
import { formatJson, narrate } from "./narrate.ts";

export class TraceText {
  readonly #plan: FaultPlan;
  /** The latest report of each robot that has started, or else its state in words. */
  readonly #states = new Map<number, string>();
  /** A tick or a round, which is shown only if the next step follows from it. */
  #held: Extract<SimulationStep, { kind: "ticked" | "observed" }> | undefined;
  #round: number | undefined;
  #values = listObserved({});
  #reportsAtViolation: string[] | undefined;

  constructor(plan: FaultPlan) {
    this.#plan = plan;
  }

  /** Every robot's report at the first violation. It is empty without one, or without an observer. */
  get reportsAtViolation(): readonly string[] {
    return this.#reportsAtViolation ?? [];
  }

  /** Returns the lines that a step adds. */
  add(step: SimulationStep): string[] {
    const held = this.#held;
    this.#held = undefined;
    this.#remember(step);
    if (step.kind === "ticked" || (step.kind === "observed" && !this.#hasChanged(step.values))) {
      this.#held = step;
      return [];
    }
    const steps = held?.atMs === step.atMs && followsFrom(step, held) ? [held, step] : [step];
    return steps.map((each) => narrate(each, this.#plan));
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
    this.#reportsAtViolation ??= [
      `\nthe reports in round ${this.#round}:`,
      ...[...this.#states]
        .sort(([a], [b]) => a - b)
        .map(([robot, state]) => `  ${robotName(robot)} ${state}`),
    ];
  }
}

/** The steps that a tick can start with. */
const TICK_EFFECTS = new Set(["sent", "persisted", "converged", "done"]);

function followsFrom(step: SimulationStep, cause: SimulationStep): boolean {
  if (step.kind === "violated") return true;
  return (
    cause.kind === "ticked" &&
    TICK_EFFECTS.has(step.kind) &&
    "robot" in step &&
    step.robot === cause.robot
  );
}
