/**
 * Turns the steps of a run into the lines of its trace. It omits the ticks and rounds in which nothing
 * happened, can fold long stretches without progress, and lists every robot's report at the end of a
 * failure.
 *
 * @module
 */
import { pluralize } from "../../lib/format.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { listObserved } from "../../lib/gossip/observation.ts";
import { robotName } from "../../lib/ids.ts";
import type { SimulationStep } from "../simulator/step.ts";
import { formatJson, narrate } from "./narrate.ts";

/** The steps with which a tick can show that it has done something. */
const TICK_EFFECTS = new Set(["sent", "persisted", "converged", "done"]);

/** The steps that a protocol can repeat forever while it polls or retries. All others end a stretch. */
const ROUTINE_STEPS = new Set<SimulationStep["kind"]>([
  "ticked",
  "timer-fired",
  "persisted",
  "sent",
  "received",
  "undelivered",
  "unsent",
  "overflowed",
  "observed",
]);

/** A folded stretch keeps enough lines to show what repeats, and what leads to the next step. */
const STRETCH_HEAD_LINES = 12;
const STRETCH_TAIL_LINES = 6;

/** A stretch of up to this many lines buries nothing, so it stays whole. */
const UNFOLDED_LINES_MAX = 40;

export class TraceText {
  readonly #plan: FaultPlan;
  readonly #shouldFold: boolean;
  /** Number of routine steps since the last other one, and the latest of their lines after the head. */
  #stretchLength = 0;
  readonly #stretchLines: string[] = [];
  /** The latest report of each robot that has started, or else its state in words. */
  readonly #states = new Map<number, string>();
  /** The previous step if it was a tick, which is shown only before its effect. */
  #tick: Extract<SimulationStep, { kind: "ticked" }> | undefined;
  /** The changes of the current round. If it has a violation, the final list replaces its reports. */
  #roundSteps: SimulationStep[] = [];
  #round: number | undefined;
  #values = listObserved({});
  #finalReports: string[] | undefined;

  /** @param shouldFold Whether one line replaces the middle of each long stretch of routine steps. */
  constructor(plan: FaultPlan, shouldFold: boolean) {
    this.#plan = plan;
    this.#shouldFold = shouldFold;
  }

  /** Returns the lines that are complete after this step. */
  add(step: SimulationStep): string[] {
    const tick = this.#tick;
    this.#tick = step.kind === "ticked" ? step : undefined;
    this.#remember(step);
    if (step.kind === "ticked" || isPlainStart(step)) return [];
    if (step.kind === "reported" || step.kind === "observed") {
      const lines = this.#roundSteps.at(-1)?.atMs === step.atMs ? [] : this.#endRound();
      if (step.kind === "reported" || this.#hasChanged(step.values)) this.#roundSteps.push(step);
      return lines;
    }
    if (step.kind === "violated" && this.#roundSteps.at(-1)?.atMs === step.atMs)
      this.#roundSteps = this.#roundSteps.filter(({ kind }) => kind !== "reported");
    const isEffect =
      tick?.atMs === step.atMs &&
      (step.kind === "violated" ||
        (TICK_EFFECTS.has(step.kind) && "robot" in step && step.robot === tick.robot));
    return [...this.#endRound(), ...this.#narrate(isEffect ? [tick, step] : [step])];
  }

  /** Returns the lines that are being held back. Call it after the last step. */
  flush(): string[] {
    return [...this.#endRound(), ...this.#endStretch()];
  }

  /** Every robot's report at the first violation. It is empty without one, or without an observer. */
  get finalReports(): readonly string[] {
    return this.#finalReports ?? [];
  }

  #endRound(): string[] {
    return this.#narrate(this.#roundSteps.splice(0));
  }

  #narrate(steps: readonly SimulationStep[]): string[] {
    return steps.flatMap((step) => {
      const line = narrate(step, this.#plan);
      if (!this.#shouldFold) return line;
      if (!ROUTINE_STEPS.has(step.kind)) return [...this.#endStretch(), line];
      if (++this.#stretchLength <= STRETCH_HEAD_LINES) return line;
      if (this.#stretchLines.push(line) > UNFOLDED_LINES_MAX) this.#stretchLines.shift();
      return [];
    });
  }

  #endStretch(): string[] {
    const length = this.#stretchLength;
    const lines = this.#stretchLines.splice(0);
    this.#stretchLength = 0;
    if (length <= UNFOLDED_LINES_MAX) return lines;
    const omitted = pluralize(length - STRETCH_HEAD_LINES - STRETCH_TAIL_LINES, "step");
    return [
      `… ${omitted} without progress or faults omitted; add --trace to see them`,
      ...lines.slice(-STRETCH_TAIL_LINES),
    ];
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
