/**
 * Adds extra faults to a challenge's test plan, skipping any that its program does not tolerate.
 *
 * @module
 */
import { describeRule } from "../../../lib/faults/describe.ts";
import { badLinks, FAULT_KINDS, type NemesisKind, type TestPlan } from "../plan.ts";
import { type Challenge, ALL_FAULT_KINDS, type SurvivedFault } from "./challenge.ts";

/** Extra faults to inject on top of the challenge's own. */
export interface FaultScenario {
  readonly nemesis: readonly NemesisKind[];
  /** Mean interval between nemesis actions. @default the plan's interval */
  readonly nemesisIntervalMs?: number | undefined;
  /** Fraction of inter-node messages to drop, from 0 to 1. */
  readonly loss: number;
  readonly duplicate: number;
}

type FaultTolerance = Pick<Challenge, "survives" | "hasPeerTraffic">;

/** Faults that make a node unavailable even if its program is correct. */
const NODE_FAULTS: readonly SurvivedFault[] = ["kill", "pause"];

/**
 * Returns a copy of the plan with the faults in `extra` added. Faults that the program does not
 * tolerate are skipped, and so are those that have nothing to act on.
 *
 * Any added fault disables the performance targets. Kills and pauses also disable the availability
 * target. Correctness is always checked.
 */
export function addFaults(plan: TestPlan, row: FaultTolerance, extra: FaultScenario): TestPlan {
  const survives = applicableFaults(plan, row);
  const existing = plan.nemesis.faults;
  const added = extra.nemesis.filter((kind) => !existing.includes(kind) && survives.includes(kind));
  const faults = FAULT_KINDS.filter((kind) => existing.includes(kind) || added.includes(kind));
  const rate = (fault: "loss" | "duplicate"): number =>
    survives.includes(fault) ? extra[fault] : 0;
  const { rules } = badLinks(rate("loss"), rate("duplicate"));
  const intervalMs = extra.nemesisIntervalMs ?? plan.nemesis.intervalMs;
  const isChanged =
    added.length > 0 ||
    rules.length > 0 ||
    (faults.length > 0 && intervalMs !== plan.nemesis.intervalMs);
  if (!isChanged) return plan;
  const hasDowntime = added.some((kind) => NODE_FAULTS.includes(kind));
  return {
    ...plan,
    faults: { rules: [...plan.faults.rules, ...rules] },
    nemesis: { faults, intervalMs },
    availability: hasDowntime ? undefined : plan.availability,
    expectations: [],
  };
}

/** Returns the faults in `extra` that {@linkcode addFaults} has left out of `plan`. */
export function skippedFaults(plan: TestPlan, extra: FaultScenario): SurvivedFault[] {
  const messageFaults = (["loss", "duplicate"] as const).filter((kind) => extra[kind] > 0);
  const present: readonly string[] = [
    ...plan.nemesis.faults,
    ...plan.faults.rules.map(({ kind }) => kind),
  ];
  return [...extra.nemesis, ...messageFaults].filter((kind) => !present.includes(kind));
}

/** Returns a comma-separated description of a plan's faults, or an empty string if it has none. */
export function faultsOf({ nemesis, faults }: TestPlan): string {
  return [...nemesis.faults, ...faults.rules.map(describeRule)].join(", ");
}

function applicableFaults(
  { nodes }: TestPlan,
  { survives = ALL_FAULT_KINDS, hasPeerTraffic = nodes.length > 1 }: FaultTolerance,
): readonly SurvivedFault[] {
  return hasPeerTraffic ? survives : survives.filter((kind) => NODE_FAULTS.includes(kind));
}
