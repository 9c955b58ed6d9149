/**
 * Tells a check how to simulate the robots, and how to shrink, describe and save their failures.
 *
 * @module
 */
import { dirname, relative, sep } from "node:path";
import { formatThousands, pluralize } from "../../lib/format.ts";
import { robotName } from "../../lib/ids.ts";
import { usageError, type UserError } from "../../lib/platform/user_error.ts";
import type { Violation } from "../../lib/simulation/outcome.ts";
import {
  hasWords,
  isAntiEntropy,
  lastObservedRound,
  type ProtocolChoice,
} from "../../robots/protocols/choice.ts";
import { compileProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import { ROBOT_SHRINKER } from "../replay/shrinker.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { scenarioOf } from "../simulator/series.ts";
import type { CheckTarget } from "./check.ts";
import { GossipTally, type GossipTallyOptions } from "../../results/gossip_tally.ts";
import { heapMbOf, type SimulationPlan } from "./plan.ts";
import type { SweepResult } from "./sweep.ts";

/** Maximum work that a worker gets at a time, as seeds times robots. It keeps the load even. */
const CHUNK_ROBOTS_MAX = 10_000;

/** @param repeatCommand Returns the command that runs one seed, for the errors of a protocol. */
export function robotTarget(
  { series, protocolSource }: SimulationPlan,
  repeatCommand: (seed: string) => string,
  options: GossipTallyOptions = {},
): CheckTarget<RobotScenario, GossipTally> {
  const { base } = series;
  return {
    series,
    protocolSource,
    heapMb: heapMbOf(base),
    robots: base.robots,
    chunkSeedsMax: Math.floor(CHUNK_ROBOTS_MAX / base.robots),
    shrinker: ROBOT_SHRINKER,
    createTally: () => new GossipTally(base, { ...options, isSwarm: series.swarm !== undefined }),
    scenarioOf: (seed) => scenarioOf({ ...series, seed }, 0),
    checkResult: (result) => checkProtocolResult(base, result, repeatCommand),
    describeSize,
    replayFields: ({ scenario }, path) => ({
      scenario: recordProtocol(scenario, protocolSource, path),
    }),
  };
}

export function describeSize(
  scenario: RobotScenario,
  { isTitle = false, hasOrders = false } = {},
): string {
  const {
    robots,
    words,
    fileBytes,
    protocol,
    plan,
    skippedTicks = [],
    skippedFaults = [],
  } = scenario;
  const secret = fileBytes
    ? `${pluralize(words, "chunk")} of a file of ${pluralize(fileBytes, "byte")}`
    : pluralize(words, "word");
  const unplanned = hasOrders ? "the observer's faults" : "no faults";
  const parts = [
    pluralize(robots, "robot"),
    ...(hasWords(scenario) ? [secret] : []),
    ...(protocol.isObserved && !isTitle ? [pluralize(lastObservedRound(scenario), "round")] : []),
    isTitle && plan.rules.length === 0 ? unplanned : pluralize(plan.rules.length, "fault rule"),
  ];
  if (skippedTicks.length > 0) parts.push(`${pluralize(skippedTicks.length, "tick")} skipped`);
  if (skippedFaults.length > 0)
    parts.push(`${pluralize(skippedFaults.length, "ordered fault")} skipped`);
  return parts.join(", ");
}

export function violationText({ checker, atMs, robot, what }: Violation): string {
  return `${checker} at ${formatThousands(Math.round(atMs))} ms${robot < 0 ? "" : `, ${robotName(robot)}`}: ${what}`;
}

export function protocolFailure(problem: string, repeatCommand: string): UserError {
  return usageError(`${problem}; repeat with: ${repeatCommand}`);
}

export function crashFailure(name: string, reason: string, repeatCommand: string): UserError {
  return protocolFailure(`the protocol ${name} failed: ${reason}`, repeatCommand);
}

/** @throws UserError (exit code 2) if the protocol threw, hung or ran out of memory in a sweep. */
function checkProtocolResult(
  { protocol }: RobotScenario,
  { tally: { protocolError }, crash }: SweepResult,
  repeatCommand: (seed: string) => string,
): void {
  if (protocolError)
    throw protocolFailure(protocolError.violation.what, repeatCommand(protocolError.seed));
  if (crash && !isAntiEntropy(protocol))
    throw crashFailure(protocol.name, crash.reason, repeatCommand(crash.seed));
}

/**
 * Prepares a scenario for a replay file. The protocol's path becomes relative to that file, and
 * parameters that have their default are omitted, so that editing a default affects the replay.
 */
function recordProtocol(
  scenario: RobotScenario,
  source: ProtocolSource | undefined,
  replayPath: string,
): RobotScenario {
  const { protocol } = scenario;
  if (source === undefined) return scenario;
  const { parameters: defaults = {} } = compileProtocol(
    source,
  ).evaluate() as Partial<ProtocolChoice>;
  const given = Object.entries(protocol.parameters).filter(
    ([key, value]) => value !== defaults[key],
  );
  const name = relative(dirname(replayPath), source.name).replaceAll(sep, "/");
  return { ...scenario, protocol: { ...protocol, name, parameters: Object.fromEntries(given) } };
}
