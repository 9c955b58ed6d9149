/**
 * The rules of a fault plan that strike nodes at certain moments, as events of a test. They strike when
 * they would strike robots.
 *
 * @module
 */
import { describeRule } from "../../../robots/faults/describe.ts";
import type { LifecycleFaults } from "../../../robots/faults/life_faults.ts";
import { isPartitionRule } from "../../../robots/faults/plan.ts";
import type { RuleFault, WorldFaults } from "../../simulator/world/world_faults.ts";
import { NS_PER_MS } from "../clock/clock.ts";
import type { TestPlan } from "../plan.ts";
import { type FaultEvent, nodeStep } from "./fault_schedule.ts";

type Planned = Pick<TestPlan, "nodes" | "faults" | "timeLimitMs">;

/** In no order. Partitions begin and end by themselves: their events are for people. */
export function plannedEvents(plan: Planned, faults: WorldFaults): FaultEvent[] {
  const events = [...partitions(plan), ...strikes(plan, faults)];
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

function strikes({ nodes }: Planned, { strikes: planned, generations }: WorldFaults): FaultEvent[] {
  const all = planned.flatMap((strike) => deathsFrom(strike, generations));
  // Who is down or stands still is not struck again.
  const backMs = nodes.map(() => 0);
  const effective = all
    .sort((a, b) => a.atMs - b.atMs)
    .filter(({ robot, atMs, forMs }) => {
      const isHit = atMs >= backMs[robot]!;
      if (isHit) backMs[robot] = atMs + forMs;
      return isHit;
    });
  // A power cut is one event, not one for each node.
  const events = Map.groupBy(effective, ({ rule, atMs }) => `${rule} ${atMs}`);
  return [...events.values()].flatMap((together) => {
    const { rule, kind, atMs, forMs } = together[0]!;
    const struck = together.map(({ robot }) => nodes[robot]!);
    const [fault, end] = kind === "pause" ? PAUSE : KILL;
    const forgets = kind === "crash-amnesia" ? ({ forgets: true } as const) : {};
    return [
      { ...nodeStep(fault, struck), ...forgets, atNs: ns(atMs), rule },
      { ...nodeStep(end, struck), atNs: ns(atMs + forMs), rule },
    ];
  });
}

const KILL = ["kill", "restart"] as const;
const PAUSE = ["pause", "resume"] as const;

/** A strike, and if it begins a crash loop the deaths that follow. */
function deathsFrom(first: RuleFault, generations: LifecycleFaults): RuleFault[] {
  const deaths = [first];
  if (first.kind !== "crash-loop") return deaths;
  for (;;) {
    const { robot, atMs, forMs } = deaths.at(-1)!;
    const next = generations.deathAfterStart(robot, atMs + forMs);
    if (next === undefined) return deaths;
    deaths.push({ ...first, atMs: atMs + forMs + next.afterMs, forMs: next.downMs });
  }
}

function ns(timeMs: number): number {
  return Math.round(timeMs * NS_PER_MS);
}
