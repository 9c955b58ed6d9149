/**
 * Reconstructs the history of fault plan changes from a run's events.
 *
 * @module
 */
import { describeRule } from "../../lib/faults/describe.ts";
import { decodePlan } from "../../lib/faults/parse_plan.ts";
import { type FaultPlan, isPartitionRule, type Rule } from "../../lib/faults/plan.ts";
import type { HearsayEvent } from "../../lib/events.ts";

/** A partition rule and its active interval. Times are milliseconds since the start of the run. */
export interface PartitionInterval {
  readonly rule: Rule;
  readonly fromMs: number;
  /** Time at which the partition heals, or `Infinity` if it has no scheduled end. */
  readonly toMs: number;
}

export class PlanHistory {
  readonly #startedAtMs: number;
  #first: FaultPlan | undefined;
  #last: FaultPlan = { rules: [] };
  #hasChanged = false;
  #partitions: readonly PartitionInterval[] = [];
  /** Descriptions of all partition rules seen so far. Events use these strings as drop reasons. */
  readonly #reasons = new Set<string>();

  /** @param startedAtMs Start of the run, on the same clock as the event timestamps. */
  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  /** The plan that was in effect at time zero, unless Redis has trimmed its event. */
  get first(): FaultPlan | undefined {
    return this.#first;
  }

  get last(): FaultPlan {
    return this.#last;
  }

  /** Whether the plan was replaced after time zero. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  get partitions(): readonly PartitionInterval[] {
    return this.#partitions;
  }

  /** Returns whether `reason` indicates that a message was dropped by a partition. */
  isPartitionReason(reason: string): boolean {
    return this.#reasons.has(reason);
  }

  apply({ reason, atMs }: HearsayEvent): void {
    // The plan is untrusted, because any client can write to the event stream.
    const plan = decodePlan(reason ?? "");
    if (plan === undefined) return;
    const nowMs = Math.max(0, (atMs ?? 0) - this.#startedAtMs);
    if (nowMs === 0) this.#first = plan;
    else this.#hasChanged ||= JSON.stringify(plan) !== JSON.stringify(this.#last);
    this.#last = plan;
    const rules = new Map(
      plan.rules.filter(isPartitionRule).map((rule) => [describeRule(rule), rule]),
    );
    const endIfRemoved = (partition: PartitionInterval): PartitionInterval => {
      // A partition stays active if the new plan also contains its rule.
      const continues = partition.toMs > nowMs && rules.delete(describeRule(partition.rule));
      return continues ? partition : { ...partition, toMs: Math.min(partition.toMs, nowMs) };
    };
    const before = this.#partitions.map(endIfRemoved);
    const added = [...rules].map(([description, rule]): PartitionInterval => {
      const { afterMs = 0, untilMs = Infinity } = rule;
      this.#reasons.add(description);
      return { rule, fromMs: Math.max(nowMs, afterMs), toMs: untilMs };
    });
    this.#partitions = [...before, ...added].filter(({ fromMs, toMs }) => fromMs < toMs);
  }
}
