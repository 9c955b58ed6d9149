/**
 * Which fault plans were in force in a run, and since when, as its events tell.
 *
 * @module
 */
import { describeRule } from "../../../robots/faults/describe.ts";
import { type FaultPlan, isPartitionRule, type Rule } from "../../../robots/faults/plan.ts";
import type { HearsayEvent } from "../../../robots/runtime/events.ts";

/** A rule that divides robots, and when it did. Times are milliseconds since the run began. */
export interface CutInForce {
  readonly rule: Rule;
  readonly fromMs: number;
  /** Infinity: until now. */
  readonly toMs: number;
}

export class PlanHistory {
  readonly #startedAtMs: number;
  #first: FaultPlan | undefined;
  #last: FaultPlan = { rules: [] };
  #hasChanged = false;
  #cuts: readonly CutInForce[] = [];
  /** Of the rules of all cuts. */
  readonly #reasons = new Set<string>();

  /** @param startedAtMs On the scale of the events' times. */
  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  /** What the run began with. */
  get first(): FaultPlan {
    return this.#first ?? this.#last;
  }

  get last(): FaultPlan {
    return this.#last;
  }

  /** Whether somebody has put another plan in force while it ran. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  get cuts(): readonly CutInForce[] {
    return this.#cuts;
  }

  /** Whether a message that was lost for this reason was lost in a cut. */
  isCut(reason: string): boolean {
    return this.#reasons.has(reason);
  }

  apply({ reason, atMs }: HearsayEvent): void {
    const plan = planOf(reason ?? "");
    if (plan === undefined) return;
    this.#hasChanged ||=
      this.#first !== undefined && JSON.stringify(plan) !== JSON.stringify(this.#last);
    this.#first ??= plan;
    this.#last = plan;
    const nowMs = Math.max(0, (atMs ?? 0) - this.#startedAtMs);
    const rules = new Map(
      plan.rules.filter(isPartitionRule).map((rule) => [describeRule(rule), rule]),
    );
    const until = (cut: CutInForce): CutInForce => {
      // What stands in the next plan, too, goes on.
      const goesOn = cut.toMs > nowMs && rules.delete(describeRule(cut.rule));
      return goesOn ? cut : { ...cut, toMs: Math.min(cut.toMs, nowMs) };
    };
    const before = this.#cuts.map(until);
    const begun = [...rules].map(([inWords, rule]): CutInForce => {
      const { afterMs = 0, untilMs = Infinity } = rule;
      this.#reasons.add(inWords);
      return { rule, fromMs: Math.max(nowMs, afterMs), toMs: untilMs };
    });
    this.#cuts = [...before, ...begun].filter(({ fromMs, toMs }) => fromMs < toMs);
  }
}

/** Whoever observes a run survives what others write into it. */
function planOf(json: string): FaultPlan | undefined {
  try {
    const plan = JSON.parse(json) as FaultPlan;
    plan.rules.map(describeRule);
    return plan;
  } catch {
    return undefined;
  }
}
