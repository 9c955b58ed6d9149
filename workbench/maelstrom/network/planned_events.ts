/**
 * Converts the timed rules of a fault plan into workbench fault events. Each fault occurs at the
 * same time as it would under `hearsay run`.
 *
 * @module
 */
import { describeRule } from "../../../lib/faults/describe.ts";
import type { LifecycleFaults } from "../../../lib/faults/lifecycle_faults.ts";
import { isPartitionRule } from "../../../lib/faults/plan.ts";
import type { RuleFault, ScenarioFaults } from "../../../lib/simulation/scenario_faults.ts";
import { NS_PER_MS } from "../../clock/clock.ts";
import type { TestPlan } from "../plan.ts";
import { type FaultEvent, nodeStep } from "./fault_schedule.ts";

type Planned = Pick<TestPlan, "nodes" | "faults" | "timeLimitMs">;

/**
 * Returns the plan's fault events, unsorted. Partition events are used only for reporting, because
 * the fault injector enforces partition rules itself.
 */
export function plannedEvents(plan: Planned, faults: ScenarioFaults): FaultEvent[] {
  const events = [...partitions(plan), ...processFaults(plan, faults)];
  return events.filter(({ atNs }) => atNs <= ns(plan.timeLimitMs));
}

function partitions({ faults: { rules }, timeLimitMs }: Planned): FaultEvent[] {
  return rules.flatMap((rule, index): FaultEvent[] => {
    const { afterMs = 0, untilMs = Infinity, ...always } = rule;
    if (!isPartitionRule(rule) || afterMs >= timeLimitMs) return [];
    const what = `${rule.kind}: ${describeRule(always)}`;
    const endMs = Math.min(untilMs, timeLimitMs);
    return [
      { atNs: ns(afterMs), f: "cut", what, rule: index },
      { atNs: ns(endMs), f: "heal", what: `end of ${rule.kind}`, rule: index },
    ];
  });
}

function processFaults({ nodes }: Planned, { scheduled, lifecycle }: ScenarioFaults): FaultEvent[] {
  const all = scheduled().flatMap((fault) => expandCrashLoop(fault, lifecycle));
  // Skip a fault if its target is already down or paused.
  const recoveredAtMs = nodes.map(() => 0);
  const effective = all
    .sort((a, b) => a.atMs - b.atMs)
    .filter(({ robot, atMs, forMs }) => {
      const isHit = atMs >= recoveredAtMs[robot]!;
      if (isHit) recoveredAtMs[robot] = atMs + forMs;
      return isHit;
    });
  // Group simultaneous faults from one rule, such as a power outage, into a single event.
  const events = Map.groupBy(effective, ({ rule, atMs }) => `${rule} ${atMs}`);
  return [...events.values()].flatMap((group) => {
    const { rule, kind, atMs, forMs } = group[0]!;
    const targets = group.map(({ robot }) => nodes[robot]!);
    const [fault, end] = kind === "pause" ? PAUSE : KILL;
    const forgets = kind === "crash-amnesia" ? ({ forgets: true } as const) : {};
    return [
      { ...nodeStep(fault, targets), ...forgets, atNs: ns(atMs), rule },
      { ...nodeStep(end, targets), atNs: ns(atMs + forMs), rule },
    ];
  });
}

const KILL = ["kill", "restart"] as const;
const PAUSE = ["pause", "resume"] as const;

/** Expands a crash loop into its individual crashes. Other faults are returned unchanged. */
function expandCrashLoop(first: RuleFault, generations: LifecycleFaults): RuleFault[] {
  const crashes = [first];
  if (first.kind !== "crash-loop") return crashes;
  for (;;) {
    const { robot, atMs, forMs } = crashes.at(-1)!;
    const next = generations.crashAfterStart(robot, atMs + forMs);
    if (next === undefined) return crashes;
    crashes.push({ ...first, atMs: atMs + forMs + next.afterMs, forMs: next.downMs });
  }
}

function ns(timeMs: number): number {
  return Math.round(timeMs * NS_PER_MS);
}
