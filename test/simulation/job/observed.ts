/**
 * The guarantees about the curve of an observed run, whose protocol is census.mjs.
 *
 * @module
 */
import assert from "node:assert/strict";

import type { RunObservation } from "../../../lib/gossip/observation.ts";
import type { JobScenario } from "./scenario.ts";

/** The facts about a run that excuse some curves. */
export interface CurveExcuses {
  /** Whether a coordinator has said that a host is gone. Its robots may have been alive. */
  readonly hasLostHost: boolean;
  /** Whether a replacement has reported the outcome after Redis may have lost events. */
  readonly mayLackRows: boolean;
  /** Whether any robot process has ended early, or was absent at time zero. */
  readonly hasLostRobot: boolean;
}

/** Checks the curve of a run that has reached its last round. */
export function checkCurve(
  { curve }: RunObservation,
  scenario: JobScenario,
  excuses: CurveExcuses,
): void {
  const { observedRounds, crashStop, groupCount, robotsPerProcess } = scenario;
  const isWhole =
    curve.length === observedRounds! + 1 && curve.every(({ round }, i) => round === i);
  assert.ok(
    isWhole || excuses.mayLackRows,
    `the curve has the rounds ${curve.map(({ round }) => round).join()}`,
  );
  let calls = 0;
  for (const row of curve) {
    const { round, timeMs, robotsUp, missingReports, values } = row;
    const check = (isTrue: boolean, problem: string): void =>
      assert.ok(isTrue, `${problem}: ${JSON.stringify(row)}`);
    const crashed = crashStop && crashStop.afterMs <= timeMs ? crashStop.robots.length : 0;
    const isAnyAbsent = robotsUp < groupCount * robotsPerProcess - crashed;
    check(
      excuses.hasLostHost || (!values["returned"] && (!isAnyAbsent || excuses.hasLostRobot)),
      "a missing report looks like a crash",
    );
    if (robotsUp === 0) continue;
    calls += 1;
    check(!isWhole || values["calls"] === calls, "the observer has not seen each round once");
    check(values["stale"]! <= missingReports, "a round with old reports is not marked");
    check(values["lowest"]! > crashed, "a robot reports after it has crashed for good");
    check(round > 0 || missingReports > 0 || values["inputs"] === 0, "round 0 follows gossip");
  }
}
