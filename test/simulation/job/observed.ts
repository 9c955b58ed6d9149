/**
 * The guarantees about the curve and the words of an observed run, whose protocol is census.mjs.
 *
 * @module
 */
import assert from "node:assert/strict";

import type { RunResult } from "../../../results/run_result.ts";
import type { RunObservation } from "../../../lib/gossip/observation.ts";
import { type JobScenario, OBSERVED_WORDS } from "./scenario.ts";

/** The facts about a run that excuse some curves. */
export interface CurveExcuses {
  /** Whether a coordinator has said that a host is gone. Its robots may have been alive. */
  readonly hasLostHost: boolean;
  /** Whether a replacement has reported the outcome after Redis may have lost events. */
  readonly mayLackRows: boolean;
  /** Whether any robot process has ended early, or was absent at time zero. */
  readonly hasLostRobot: boolean;
  /** Whether Redis may have lost the robots' last events, after the last round was observed. */
  readonly mayLackEvents: boolean;
}

export function intervalMsOf({ settings }: JobScenario): number {
  return parseInt(settings["HEARSAY_GOSSIP_INTERVAL"]!, 10);
}

/** Returns the round in which a run ends unless its observer is done. */
export function observedRoundsMax(scenario: JobScenario): number {
  const { observedRounds, isDoneEarly } = scenario;
  return observedRounds! + (isDoneEarly ? Math.ceil(1000 / intervalMsOf(scenario)) : 0);
}

/** Returns the time of that round. A stream ends in the middle of it. */
export function observedLengthMs(scenario: JobScenario): number {
  const rounds = observedRoundsMax(scenario) - (scenario.observedWords === "stream" ? 0.5 : 0);
  return Math.ceil(rounds * intervalMsOf(scenario));
}

/** Checks the curve of a run that has reached its last round. */
export function checkCurve(
  { curve }: RunObservation,
  scenario: JobScenario,
  excuses: CurveExcuses,
): void {
  const { observedRounds, crashStop, groupCount, robotsPerProcess } = scenario;
  // An observer's `done` does not count in a round that lacks reports.
  const lastRound =
    curve.find(
      ({ round, missingReports, robotsUp }) =>
        round >= observedRounds! && !missingReports && robotsUp > 0,
    )?.round ?? observedRoundsMax(scenario);
  const isWhole = curve.length === lastRound + 1 && curve.every(({ round }, i) => round === i);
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
    // No report can stand in for a process that has been silent until its permanent crash.
    const unreported = crashStop && crashed === 0 ? missingReports : 0;
    const isAnyAbsent = robotsUp + unreported < groupCount * robotsPerProcess - crashed;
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

/**
 * Compares the measurements of the words with the robots' own counts in the last round.
 *
 * @returns Whether nothing was lost that would excuse a difference.
 */
export function checkWords(
  { observation, deliveries, measurements, deliveriesNote }: RunResult,
  scenario: JobScenario,
  excuses: CurveExcuses,
): boolean {
  const { observedWords } = scenario;
  assert.equal(deliveries !== undefined, observedWords === "stream", "deliveries in the summary");
  assert.equal(
    measurements !== undefined,
    observedWords === "at-once",
    "measurements in the summary",
  );
  const last = observation!.curve.at(-1);
  if (observedWords === undefined || last === undefined || excuses.mayLackRows) return false;
  const plannedMs = Math.min(last.round * intervalMsOf(scenario), observedLengthMs(scenario));
  assert.equal(last.timeMs, plannedMs, "the time of the last round");
  const totals = deliveries?.totals ?? measurements?.end;
  assert.ok(totals || deliveriesNote, "the words have no figures, and no note says why");
  if (totals === undefined) return false;
  assert.equal(totals.timeMs, last.timeMs, "the words are measured until another time");
  if (excuses.hasLostRobot || excuses.hasLostHost || last.missingReports > 0) return false;
  // Lost events excuse only figures that are marked as inexact.
  if (excuses.mayLackEvents && deliveriesNote) return false;
  const counted = deliveries
    ? deliveries.count
    : Math.round(measurements!.delivered! * OBSERVED_WORDS * observation!.survivors);
  assert.equal(counted, last.values[deliveries ? "learned" : "known"], "the words are miscounted");
  return true;
}
