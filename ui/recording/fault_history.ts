/**
 * Reconstructs from a run's events which faults were in effect, and when.
 *
 * @module
 */
import { describeFaults, describeRule, type TimedFault } from "../../lib/faults/describe.ts";
import { decodePlan } from "../../lib/faults/parse_plan.ts";
import { type FaultPlan, isPartitionRule, NO_FAULTS, type Rule } from "../../lib/faults/plan.ts";
import { AIMED_PARTITION, type HearsayEvent } from "../../lib/events.ts";
import { overlapOf } from "../../lib/robot_list.ts";

/** A partition rule and its active interval. Times are milliseconds since the start of the run. */
export interface PartitionInterval {
  readonly rule: Rule;
  readonly fromMs: number;
  /** Time at which the partition heals, or `Infinity` if it has no scheduled end. */
  readonly toMs: number;
}

/** A rule of a plan, a command for one `robot`, or with neither `--kill-every`. */
interface Entry extends TimedFault {
  toMs: number | null;
  readonly rule?: Rule;
  readonly robot?: string;
  /** The number of the observer's order, if this is one. A simulation has those faults too. */
  readonly order?: number;
}

export class FaultHistory {
  readonly #startedAtMs: number;
  #first: FaultPlan | undefined;
  #last: FaultPlan = NO_FAULTS;
  readonly #entries: Entry[];
  #active: readonly Entry[];
  /** Descriptions of all partition rules seen so far. Events use these strings as drop reasons. */
  readonly #reasons = new Set([AIMED_PARTITION]);
  /** The observer's orders so far. An outage can repeat their events. */
  readonly #orders = new Set<number>();

  /** @param startedAtMs Start of the run, on the same clock as the event timestamps. */
  constructor(startedAtMs: number, killEveryMs?: number) {
    this.#startedAtMs = startedAtMs;
    const kills = describeFaults(NO_FAULTS, killEveryMs);
    this.#active = kills.map((what) => ({ what, fromMs: 0, toMs: null }));
    this.#entries = [...this.#active];
  }

  /** The plan that was in effect at time zero, unless Redis has trimmed its event. */
  get first(): FaultPlan | undefined {
    return this.#first;
  }

  get last(): FaultPlan {
    return this.#last;
  }

  /** The faults that are in effect now. The array is reused until it changes. */
  get active(): readonly TimedFault[] {
    return this.#active;
  }

  /** The faults in the order in which they were set, except those removed before their start. */
  get all(): TimedFault[] {
    return this.#entries
      .filter(({ rule, toMs }) => (toMs ?? Infinity) > (rule?.afterMs ?? 0))
      .map(({ what, fromMs, toMs }) => ({ what, fromMs, toMs }));
  }

  /** Whether a rule was added or removed after time zero. */
  get hasPlanChanged(): boolean {
    return this.#entries.some(
      ({ rule, order, fromMs, toMs }) => rule && !order && fromMs + (toMs ?? 0) > 0,
    );
  }

  /** Whether a user has killed or paused a robot. */
  get hasCommands(): boolean {
    return this.#entries.some(({ robot, order, toMs }) => robot && !order && toMs !== 0);
  }

  /** Whether the observer has injected a fault. */
  get hasOrders(): boolean {
    return this.#orders.size > 0;
  }

  get partitions(): PartitionInterval[] {
    return this.#entries.flatMap((entry) => {
      const { rule } = entry;
      if (rule === undefined || !isPartitionRule(rule)) return [];
      const fromMs = Math.max(entry.fromMs, rule.afterMs ?? 0);
      const toMs = Math.min(entry.toMs ?? Infinity, rule.untilMs ?? Infinity);
      return fromMs < toMs ? { rule, fromMs, toMs } : [];
    });
  }

  /** Returns whether `reason` indicates that a message was dropped by a partition. */
  isPartitionReason(reason: string): boolean {
    return this.#reasons.has(reason);
  }

  apply({ kind, cause, robot, reason, atMs, durationMs, batch, plan }: HearsayEvent): void {
    const nowMs = Math.max(0, Math.round((atMs ?? 0) - this.#startedAtMs));
    if (kind === "planned") this.#changePlan(reason ?? "", nowMs);
    else if (kind === "restarted")
      this.#end((entry) => !!entry.robot && !!overlapOf(entry.robot, robot), nowMs);
    else if (cause === "command" || (cause === "aimed" && !this.#orders.has(batch!))) {
      if (batch) this.#orders.add(batch);
      // A kill lasts until the restart, whereas the length of a pause is known.
      const toMs = durationMs ? nowMs + Math.round(durationMs) : null;
      const rule = plan ? decodePlan(plan)?.rules[0] : undefined;
      this.#begin({
        what: reason ?? "",
        fromMs: nowMs,
        toMs,
        robot,
        order: batch ?? 0,
        ...(rule && { rule }),
      });
    }
  }

  #changePlan(json: string, nowMs: number): void {
    // The plan is untrusted, because any client can write to the event stream.
    const plan = decodePlan(json);
    if (plan === undefined) return;
    if (nowMs === 0) this.#first = plan;
    this.#last = plan;
    // A plan may have the same rule several times, and each of them continues at most one entry.
    const added = Map.groupBy(plan.rules, describeRule);
    this.#end(({ rule, what }) => rule !== undefined && !added.get(what)?.pop(), nowMs);
    for (const [what, rules] of added) {
      for (const rule of rules) this.#begin({ what, fromMs: nowMs, toMs: null, rule });
      if (rules.some(isPartitionRule)) this.#reasons.add(what);
    }
  }

  #begin(entry: Entry): void {
    this.#entries.push(entry);
    if (entry.toMs === null) this.#active = [...this.#active, entry];
  }

  #end(hasEnded: (entry: Entry) => boolean, nowMs: number): void {
    const ended = this.#active.filter(hasEnded);
    for (const entry of ended) entry.toMs = nowMs;
    if (ended.length > 0) this.#active = this.#active.filter(({ toMs }) => toMs === null);
  }
}
