/**
 * Turns the partitions and kills of the playground into the rules of a fault plan.
 *
 * @module
 */
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { DELAY_MS_MAX, type Rule } from "../../lib/faults/plan.ts";
import { robotName } from "../../lib/ids.ts";
import { hasWords } from "../../robots/protocols/choice.ts";
import { assignWords } from "../../robots/secret/distribute.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { CRASH_WINDOW_MS, type ManualFault } from "./settings.ts";

export interface ManualPlan {
  readonly rules: readonly Rule[];
  /** The robots that the slider crashes for good. */
  readonly crashed: readonly number[];
  /** Whether the rules name those robots, and so replace the slider's own rule. */
  readonly namesCrashed: boolean;
  /** An effect of the kills that the user would not expect. */
  readonly notice?: string | undefined;
}

/**
 * Plans the faults. A kill without a revival is a permanent crash.
 *
 * @param base The run without these faults.
 * @param limitMs The latest time at which the run ends.
 */
export function planManualFaults(
  faults: readonly ManualFault[],
  base: RobotScenario,
  limitMs: number,
): ManualPlan {
  const before = new PermanentCrashes(base.plan, base);
  const crashed = before.schedule.flatMap(({ robots }) => robots);
  const temporaryRule = (fault: ManualFault): Rule => windowRule(fault, base.robots, limitMs);
  const kills = faults.filter((fault) => fault.kind === "kill").filter((kill) => !kill.toMs);
  // A fraction would choose other robots once a kill has named one, so the rules name them all.
  const timesMs = new Map(crashed.map((robot) => [robot, before.timeMs(robot)]));
  for (const { robot, fromMs } of kills)
    timesMs.set(robot, Math.min(fromMs, timesMs.get(robot) ?? Infinity));
  const lacksSurvivors = base.robots - timesMs.size < (base.stream ? 2 : 1);
  if (kills.length === 0 || lacksSurvivors) {
    const need = base.stream ? "A stream needs two survivors" : "A run needs a survivor";
    const notice = lacksSurvivors
      ? `${need}, so the killed robots still count, and are down until the run ends.`
      : undefined;
    return { rules: faults.map(temporaryRule), crashed, namesCrashed: false, notice };
  }
  const rules = [
    ...[...new Set(timesMs.values())].map((afterMs): Rule => {
      const robots = [...timesMs.keys()].filter((robot) => timesMs.get(robot) === afterMs);
      return { kind: "crash-stop", robots: robots.map(robotName), afterMs };
    }),
    ...faults.filter(({ kind, toMs }) => kind === "cut" || toMs).map(temporaryRule),
  ];
  const dealOf = (crashes: PermanentCrashes): string =>
    JSON.stringify([...assignWords(base.words, base, crashes)]);
  const notice =
    hasWords(base) && dealOf(before) !== dealOf(new PermanentCrashes({ rules }, base))
      ? "Words start only on survivors, so they were dealt again, and the run also differs before the kill."
      : undefined;
  return { rules, crashed, namesCrashed: crashed.length > 0, notice };
}

/** Returns the rule for a partition into halves, or for a kill after which the robot still counts. */
function windowRule(fault: ManualFault, robots: number, limitMs: number): Rule {
  const { fromMs, toMs } = fault;
  if (fault.kind === "cut") {
    return {
      kind: "partition",
      groups: [Array.from({ length: Math.floor(robots / 2) }, (_, robot) => robotName(robot))],
      afterMs: fromMs,
      ...(toMs !== undefined && { untilMs: toMs }),
    };
  }
  return {
    kind: "crash",
    robots: [robotName(fault.robot)],
    everyMs: CRASH_WINDOW_MS,
    // This rule always restarts the robot. Without a revival, that happens after the time limit.
    downMs: Math.max(0, Math.min((toMs ?? limitMs + 1) - fromMs, DELAY_MS_MAX)),
    afterMs: fromMs,
    untilMs: fromMs + CRASH_WINDOW_MS,
  };
}
