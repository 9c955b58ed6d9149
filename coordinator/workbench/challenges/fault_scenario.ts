/**
 * A row's plan with faults besides its own: those that the row promises to survive, and no others.
 *
 * @module
 */
import { describeRule } from "../../../robots/faults/describe.ts";
import { badLinks, FAULT_KINDS, type NemesisKind, type TestPlan } from "../plan.ts";
import { type Challenge, HARDSHIPS } from "./challenge.ts";

/** Faults besides those of the reference's commands. */
export interface FaultScenario {
  readonly nemesis: readonly NemesisKind[];
  /** @default the plan's */
  readonly nemesisIntervalMs?: number | undefined;
  /** Of messages between nodes, 0 to 1. */
  readonly loss: number;
  readonly duplicate: number;
}

/** With these a node does not answer, whatever the program does. */
const SILENCING: readonly NemesisKind[] = ["kill", "pause"];

/**
 * The plan with what the row survives of `extra`. Targets are those of the network that the challenge
 * prescribes, so they are not held against a harder one; nor is availability against nodes that are
 * down. That the run must be valid remains.
 */
export function harder(
  plan: TestPlan,
  { survives = HARDSHIPS }: Pick<Challenge, "survives">,
  extra: FaultScenario,
): TestPlan {
  const own = plan.nemesis.faults;
  const added = extra.nemesis.filter((kind) => !own.includes(kind) && survives.includes(kind));
  const faults = FAULT_KINDS.filter((kind) => own.includes(kind) || added.includes(kind));
  const rate = (fault: "loss" | "duplicate"): number =>
    survives.includes(fault) ? extra[fault] : 0;
  const { rules } = badLinks(rate("loss"), rate("duplicate"));
  const intervalMs = extra.nemesisIntervalMs ?? plan.nemesis.intervalMs;
  const isHarder =
    added.length > 0 ||
    rules.length > 0 ||
    (faults.length > 0 && intervalMs !== plan.nemesis.intervalMs);
  if (!isHarder) return plan;
  const isSilenced = added.some((kind) => SILENCING.includes(kind));
  return {
    ...plan,
    faults: { rules: [...plan.faults.rules, ...rules] },
    nemesis: { faults, intervalMs },
    availability: isSilenced ? undefined : plan.availability,
    expectations: [],
  };
}

/** The faults of a plan in words: `partition, lose 10 % of messages`; empty when there are none. */
export function faultsOf({ nemesis, faults }: TestPlan): string {
  return [...nemesis.faults, ...faults.rules.map(describeRule)].join(", ");
}
