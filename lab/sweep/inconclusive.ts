/**
 * Detects simulations that found no violation but must not count as a pass.
 *
 * @module
 */
import { type Scenario, VIRTUAL_MS_MAX } from "../../lib/simulation/scenario.ts";
import { Tally } from "../../lib/simulation/tally.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { pluralize, formatDuration } from "../../lib/format.ts";
import {
  hasWinner,
  isAntiEntropy,
  lastObservedRound,
  roundsOption,
} from "../../robots/protocols/choice.ts";
import { describeCongestion } from "../../lib/gossip/network.ts";

/** Returns why runs that all passed have not tested what the user asked for, if they have not. */
export type EvidenceCheck = (tally: Tally) => string | undefined;

/** Returns why a sweep is inconclusive, or `undefined` if it passed or found a violation. */
export function whySweepIsInconclusive(check: EvidenceCheck, tally: Tally): string | undefined {
  if (tally.failures > 0) return undefined;
  return tally.runs === 0 ? "no seed finished" : check(tally);
}

/** Like {@linkcode whySweepIsInconclusive}, for a single run. */
export function whyRunIsInconclusive(
  check: EvidenceCheck,
  scenario: Scenario,
  outcome: SimulationOutcome,
): string | undefined {
  const tally = new Tally();
  tally.add(scenario, outcome);
  return whySweepIsInconclusive(check, tally);
}

/** Returns the check for the scenario that the user asked for, before `--swarm` adds any rules. */
export function robotEvidenceCheck(scenario: RobotScenario): EvidenceCheck {
  if (!hasWinner(scenario)) return (tally) => checkMeasuredRuns(scenario, tally);
  const { heal, plan, faultsMs, protocol } = scenario;
  return (tally) => {
    // Declared sizes have already extended a default time limit as far as virtual time allows.
    if (tally.runsStillActive > 0 && describeCongestion(tally.resultSums.uploads))
      return `${pluralize(tally.runsStillActive, "run")} did not finish in time; send less, or increase --bandwidth${tally.resultSums.messagesWithDeclaredSize && !scenario.hasFixedLimit ? "" : " or --timeout"}`;
    if (tally.runsStillActive > 0 && (!isAntiEntropy(protocol) || heal !== false))
      return `gossip was still active in ${pluralize(tally.runsStillActive, "run")} ${describeLimit(scenario)}`;
    if (heal === false && tally.unconverged > tally.runsDiedOut)
      return `${pluralize(tally.unconverged - tally.runsDiedOut, "run")} did not converge within ${formatDuration(faultsMs)}; if the faults prevent it, end them with --fault-duration, and otherwise increase --timeout`;
    const idle = describeIdleRules(plan, tally);
    if (plan.rules.some(({ kind }, index) => kind === "crash-stop" && !tally.firedByIndex[index]))
      return `${idle}; the fraction is less than one robot, or the time is after --timeout`;
    if (idle && heal === false && tally.runsDiedOut > 0)
      return `${idle}; gossip died out first, so make the run last with --fault-duration`;
    return idle && heal === false
      ? `${idle}; if it needs more time, increase --quiet-period`
      : idle;
  };
}

/** Names the rules of `plan` that fired in no run, or returns `undefined` if all of them fired. */
export function describeIdleRules(plan: FaultPlan, tally: Tally): string | undefined {
  const idle = plan.rules.filter((_, index) => (tally.firedByIndex[index] ?? 0) === 0);
  if (idle.length === 0) return undefined;
  return `a requested fault never fired: ${idle.map(describeRule).join("; ")}`;
}

function checkMeasuredRuns(scenario: RobotScenario, tally: Tally): string | undefined {
  const { protocol, plan, stream } = scenario;
  const timedOut = tally.resultSums.endings["timed-out"];
  if (!timedOut) return describeIdleRules(plan, tally);
  const rounds = lastObservedRound(scenario);
  const advice = stream
    ? "raise --cool-down"
    : `allow more, as in ${roundsOption(protocol, 2 * rounds)}`;
  return `in ${pluralize(timedOut, "run")}, the observer was not done after ${pluralize(rounds, "round")}; ${advice}`;
}

/** Names the limit that ended a run without a violation, and the way past it. */
function describeLimit({ heal, faultsMs, protocol, plan }: RobotScenario): string {
  const advice =
    plan.rules.length > 0
      ? "end any faults with --fault-duration"
      : "check that the robots become idle";
  if (heal === false)
    return `at the time limit of ${formatDuration(faultsMs)}; ${advice}, or increase --timeout`;
  if (!protocol.promisesConvergence)
    return "at the time limit; check that the robots become idle, or increase --deadline";
  return `when virtual time ended after ${formatDuration(VIRTUAL_MS_MAX)}; reduce --gossip-interval`;
}
