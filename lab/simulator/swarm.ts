/**
 * Swarm testing (Groce et al. 2012): each seed selects a few fault kinds, their parameters and the
 * robot settings. Small random subsets expose bugs that are masked when all faults are enabled at
 * once.
 *
 * @module
 */
import { formatDuration } from "../../lib/format.ts";
import { KeyedRandom } from "../../lib/random.ts";
import { publishAtMs, streamEndMs } from "../../lib/gossip/deliveries.ts";
import { MESSAGES_PER_EXCHANGE } from "../../lib/gossip/measurements.ts";
import { spreadRoundsMax, convergenceRounds } from "../../lib/gossip/spread_rounds.ts";
import { buildGraph } from "../../lib/gossip/topology.ts";
import type { AntiEntropyParameters, Exchange } from "../../robots/protocols/anti_entropy.ts";
import { defaultCopies } from "../../robots/secret/distribute.ts";
import { UPDATE_BYTES_MAX } from "../../robots/secret/secret_replica.ts";
import {
  canApplyCrashes,
  PermanentCrashes,
  survivorsMin,
} from "../../lib/faults/permanent_crashes.ts";
import {
  DELAY_MS_MAX,
  familyOf,
  type Rule,
  RULE_KINDS,
  type RuleKind,
} from "../../lib/faults/plan.ts";
import { HORIZON_MS } from "../../lib/simulation/scenario.ts";
import { SwarmRandom } from "../../lib/simulation/swarm_random.ts";
import { type RobotScenario, storedEdgesMax, virtualUsMax } from "./scenario.ts";
import { drawRule, withRandomWindow } from "../../lib/simulation/swarm_rules.ts";
import {
  fixedLengthMs,
  hasWinner,
  isAntiEntropy,
  lastObservedRound,
  observeEveryMin,
  withParameters,
} from "../../robots/protocols/choice.ts";
import { hopMsMax } from "../../lib/gossip/network.ts";
import { encodedBytesOf } from "../../robots/secret/flow_control.ts";

/**
 * Scenario settings that {@linkcode swarmScenario} randomizes. To keep a setting unchanged, pass
 * its name in the `fixed` argument.
 */
export const ADJUSTABLE = [
  "copies",
  "exchange",
  "fanout",
  "quietMs",
  "inboxMax",
  "latencyMs",
  "synchronous",
  "faultsMs",
] as const;

export type Adjustable = (typeof ADJUSTABLE)[number];

/** Rounds allowed for each further update of a large secret. A robot gets about one per round. */
const ROUNDS_PER_UPDATE = 4;

/**
 * The default time limit of a run without a deadline, as a multiple of the rounds that anti-entropy
 * may take without faults. It is ample for 90% loss.
 */
export const TIME_LIMIT_FACTOR = 50;

const RULES_MIN = 2;
const RULES_MAX = 8;

/** Minimum duration of the fault phase, in gossip periods. */
const PHASE_PERIODS_MIN = 5;
/** Maximum duration of a fault phase that is not prolonged, in gossip periods. */
export const PHASE_PERIODS_MAX = 15;

/** Exchange modes to pick from. Push-pull is the default, so it gets double weight. */
const EXCHANGES: readonly Exchange[] = ["push-pull", "push-pull", "pull", "push"];

/**
 * Returns whether a fault kind affects result publishing. Such faults only take effect if a robot
 * finishes during the fault phase.
 */
function affectsPublishing(kind: RuleKind): boolean {
  return kind === "crash-at-claim" || kind === "crash-at-write" || familyOf(kind) === "store";
}

/**
 * Derives a scenario with two to eight random fault rules and randomized settings (Groce et al.
 * 2012, "Swarm Testing").
 *
 * @param base Starting scenario. Its rules precede the generated ones. Its run may be prolonged.
 * @param seed Determines the result, and becomes the scenario's seed.
 * @param fixed Settings that keep their values from `base`; none by default.
 */
export function swarmScenario(
  base: RobotScenario,
  seed: string,
  fixed: readonly Adjustable[] = [],
): RobotScenario {
  const draws = new KeyedRandom(`${seed}:swarm`);
  draws.select(0);
  const first = new SwarmRandom(draws, base.robots, base.gossipMs, 0);
  const usable = hasWinner(base)
    ? RULE_KINDS
    : RULE_KINDS.filter((kind) => !affectsPublishing(kind));
  const kinds = first.sample(first.integer(RULES_MIN, RULES_MAX), usable);
  const needsPublishing = kinds.some(affectsPublishing);
  const drawn = drawSettings(base, first, needsPublishing);
  if (base.stream) {
    // The faults have to overlap with the words, and to end within the run.
    const wordMs = publishAtMs(base.stream, first.integer(0, base.words - 1));
    drawn.faultsMs = Math.min(wordMs + drawn.faultsMs, streamEndMs(base.stream, base.words));
    drawn.copies = first.chance(0.7) ? base.copies : Math.min(drawn.copies, base.robots - 1);
  }
  // A short phase tests a start and a recovery at little cost, so half of the seeds keep it.
  const lateMax = fixed.includes("faultsMs") ? 0 : lateRoundsMax({ ...base, seed });
  const lateRounds = lateMax > 0 && first.chance(0.5) ? first.integer(1, lateMax) : 0;
  if (lateRounds > 0)
    drawn.faultsMs = Math.min(drawn.faultsMs + lateRounds * base.gossipMs, latestEndMs(base));
  for (const name of fixed) restoreSetting(drawn, base, name);
  const { exchange, fanout, ...settings } = drawn;
  // In another protocol, parameters with these names may have other meanings and ranges.
  const protocol = isAntiEntropy(base.protocol)
    ? withParameters(base.protocol, { exchange, fanout })
    : base.protocol;
  const random = new SwarmRandom(draws, base.robots, base.gossipMs, drawn.faultsMs);
  const rules = kinds.map((kind) => maybeAddWindow(drawRule(kind, random), random));
  const plan = { ...base.plan, rules: [...base.plan.rules, ...rules] };
  const crashStop = kinds.indexOf("crash-stop");
  if (crashStop >= 0 && !canApplyCrashes(plan, { ...base, seed }))
    plan.rules.splice(base.plan.rules.length + crashStop, 1);
  const scenario = prolonged({ ...base, ...settings, protocol, seed, plan }, lateRounds);
  return { ...scenario, convergenceRoundsMax: roundsAllowed(scenario) };
}

/** Says when the faults of a swarm end, as a whole line: `faults end after ..., depending on the seed`. */
export function describeSwarmFaultEnd(base: RobotScenario): string {
  const rounds = `${PHASE_PERIODS_MIN} to ${PHASE_PERIODS_MAX} rounds`;
  const short = `faults end ${base.stream ? `${rounds} after one of the words` : `after ${rounds}`}`;
  const lateRounds = lateRoundsMax(base);
  if (lateRounds === 0) return `${short}, depending on the seed`;
  // A generated graph, and with it the exact number, may differ from seed to seed.
  return `${short}; half of the seeds prolong them, and the run, by up to about ${formatDuration(lateRounds * base.gossipMs)}`;
}

/**
 * Returns the rounds by which faults must outlast the short phase to reach the end of a run. That phase
 * covers only anti-entropy on a fast, complete graph, and the words of a stream.
 */
function lateRoundsMax(run: RobotScenario): number {
  const { protocol, gossipMs, robots, stream } = run;
  if (stream) return Math.ceil(stream.coolDownMs / gossipMs);
  if (protocol.isObserved) return Math.max(0, lastObservedRound(run) - PHASE_PERIODS_MIN);
  const own = isAntiEntropy(protocol) ? 0 : convergenceRounds(robots);
  const rounds = own + topologyRounds(run) + transferRounds(run) + networkRounds(run);
  // Most of virtual time is kept for the recovery.
  return Math.min(rounds, Math.floor(HORIZON_MS / 4 / gossipMs));
}

/** Returns the latest end of prolonged faults and runs. It leaves time for the events that they schedule. */
function latestEndMs(run: RobotScenario): number {
  return Math.floor(virtualUsMax(run) / 1000) - DELAY_MS_MAX;
}

/**
 * Adds rounds to a run of fixed length, as far as virtual time allows. An observer's goal then has as
 * long after the faults as with a short phase.
 */
function prolonged(run: RobotScenario, lateRounds: number): RobotScenario {
  const { protocol, gossipMs, stream } = run;
  const spareMs = latestEndMs(run) - gossipMs - (fixedLengthMs(run) ?? Infinity);
  const added = Math.min(lateRounds, Math.floor(spareMs / gossipMs));
  if (added <= 0) return run;
  if (stream)
    return { ...run, stream: { ...stream, coolDownMs: stream.coolDownMs + added * gossipMs } };
  const rounds = lastObservedRound(run) + added;
  const observeEvery = Math.max(
    Number(protocol.parameters["observeEvery"]),
    observeEveryMin(rounds),
  );
  return { ...run, protocol: withParameters(protocol, { rounds, observeEvery }) };
}

/**
 * The settings that are randomized for each seed. If the caller marks the latency as fixed, the
 * jitter is not randomized either.
 */
type SwarmSettings = {
  -readonly [K in Adjustable | "latencyJitterMs"]: (RobotScenario & AntiEntropyParameters)[K];
};

function drawSettings(
  { robots, gossipMs }: RobotScenario,
  random: SwarmRandom,
  needsPublishing: boolean,
): SwarmSettings {
  const periods = random.integer(
    needsPublishing ? PHASE_PERIODS_MAX - 3 : PHASE_PERIODS_MIN,
    PHASE_PERIODS_MAX,
  );
  return {
    copies: random.chance(0.7) ? defaultCopies(robots) : Math.min(robots, random.integer(1, 4)),
    exchange: random.pick(EXCHANGES),
    fanout: random.chance(0.7)
      ? 1
      : random.chance(0.9)
        ? random.integer(2, 3)
        : random.integer(4, 8),
    quietMs: random.integer(0, needsPublishing ? 2 : 4) * gossipMs,
    inboxMax: random.chance(0.8) ? 1024 : random.integer(1, 16),
    latencyMs: 1,
    latencyJitterMs: random.pick([0, 9, gossipMs / 2, gossipMs]),
    synchronous: random.chance(0.1),
    faultsMs: periods * gossipMs,
  };
}

/** Replaces a randomized setting with its value from `base`. */
function restoreSetting(drawn: SwarmSettings, base: RobotScenario, name: Adjustable): void {
  const isParameter = name === "exchange" || name === "fanout";
  Object.assign(drawn, { [name]: isParameter ? base.protocol.parameters[name] : base[name] });
  if (name === "latencyMs") drawn.latencyJitterMs = base.latencyJitterMs;
}

/** Restricts `rule` to a random time window with probability 0.5. */
function maybeAddWindow(rule: Rule, random: SwarmRandom): Rule {
  return random.chance(0.5) ? rule : withRandomWindow(rule, random);
}

/**
 * Returns the number of gossip periods allowed for convergence once faults end. This includes time
 * for any remaining injected delays. `quietMs` is counted twice, because a backward clock jump can
 * restart a robot's quiet period. A run that needs neither a winner nor convergence gets 0.
 * Only a promise has a deadline, so any other protocol gets a much longer time limit in which to stop.
 */
export function roundsAllowed(scenario: Omit<RobotScenario, "convergenceRoundsMax">): number {
  if (!hasWinner(scenario) && !scenario.protocol.promisesConvergence) return 0;
  const { robots, gossipMs, quietMs, faultsMs, latencyMs, latencyJitterMs } = scenario;
  const extraMs = 2 * quietMs + faultsMs + latencyMs + latencyJitterMs;
  const rounds =
    convergenceRounds(robots) +
    topologyRounds(scenario) +
    transferRounds(scenario) +
    networkRounds(scenario) +
    Math.ceil(extraMs / gossipMs);
  if (scenario.protocol.promisesConvergence) return rounds;
  const roundsMax = Math.floor(HORIZON_MS / 2 / gossipMs);
  return Math.max(rounds, Math.min(TIME_LIMIT_FACTOR * rounds, roundsMax));
}

/**
 * Returns the rounds to allow in addition to those of a complete graph whose robots all survive.
 * They depend on the seed.
 */
export function topologyRounds(scenario: Omit<RobotScenario, "convergenceRoundsMax">): number {
  const { protocol, gossipMs, latencyMs, latencyJitterMs } = scenario;
  const graph = buildGraph(scenario.topology, scenario.robots, scenario.seed);
  if (graph === undefined) {
    // Each contact with a survivor comes with this many that are wasted on crashed robots.
    const wasted = scenario.robots / Math.max(1, survivorsMin(scenario.plan, scenario.robots)) - 1;
    return Math.ceil(wasted * (convergenceRounds(scenario.robots) + transferRounds(scenario)));
  }
  const crashes = new PermanentCrashes(scenario.plan, scenario);
  const hopMs = latencyMs + latencyJitterMs + networkHopMs(scenario);
  return spreadRoundsMax(graph, {
    isPushPull: isAntiEntropy(protocol) && protocol.parameters.exchange === "push-pull",
    exchangeRounds: Math.ceil((MESSAGES_PER_EXCHANGE * hopMs) / gossipMs),
    survives: (robot) => crashes.survives(robot),
    updates: updatesOf(scenario),
  });
}

/** Returns the rounds that `--latency` and `--bandwidth` add to the deadline for convergence. */
export function networkRounds(scenario: Omit<RobotScenario, "convergenceRoundsMax">): number {
  const exchangeRounds = (MESSAGES_PER_EXCHANGE * networkHopMs(scenario)) / scenario.gossipMs;
  return Math.ceil(
    exchangeRounds * (convergenceRounds(scenario.robots) + transferRounds(scenario)),
  );
}

/** Returns the time in which a robot can send the secret to all the peers that it contacts at once. */
function networkHopMs(scenario: Omit<RobotScenario, "convergenceRoundsMax">): number {
  const { network, protocol, robots, words, wordBytes = 0 } = scenario;
  if (network === undefined) return 0;
  const degree = scenario.topology ? (2 * storedEdgesMax(scenario)) / robots : robots;
  const peers = isAntiEntropy(protocol) ? protocol.parameters.fanout : degree;
  return hopMsMax(network, peers * encodedBytesOf({ wordCount: words, bytes: words * wordBytes }));
}

function transferRounds(scenario: Pick<RobotScenario, "words" | "wordBytes">): number {
  return ROUNDS_PER_UPDATE * (updatesOf(scenario) - 1);
}

function updatesOf({ words, wordBytes = 1 }: Pick<RobotScenario, "words" | "wordBytes">): number {
  return Math.ceil((words * wordBytes) / UPDATE_BYTES_MAX);
}
