/**
 * Generates random fault rules of each kind for swarm testing.
 *
 * @module
 */
import {
  familyOf,
  type Rule,
  RULE_DEFINITIONS,
  type RuleKind,
  type RuleOf,
  type Scope,
} from "../faults/plan.ts";
import type { RuleFields } from "../faults/rule_fields.ts";
import type { SwarmRandom } from "./swarm_random.ts";

type Generators = {
  readonly [K in RuleKind]: (
    random: SwarmRandom,
  ) => Omit<RuleOf<K>, "kind" | "afterMs" | "untilMs">;
};

/**
 * Candidate byte thresholds for size-dependent fault rules. They span the range of typical message
 * sizes.
 */
const MESSAGE_BYTES = [24, 40, 64, 100, 200, 400];

/**
 * Maximum number of robots listed in a partition group. The limit keeps fault plans readable in
 * large clusters.
 */
const GROUP_MAX = 50;

/** Typical clock error from a wrong time zone or daylight saving setting. */
const HOUR_MS = 3_600_000;

/**
 * Generators for the fields that are specific to each fault kind. {@linkcode drawRule} adds the
 * fields that select the affected robots or messages.
 */
const GENERATORS: Generators = {
  loss: rate,
  "burst-loss": (random) => ({
    enterRate: random.logUniform(0.01, 0.5),
    leaveRate: random.logUniform(0.05, 0.9),
    ...(random.chance(0.3) && {
      lossRate: random.logUniform(0.3, 1),
      calmLossRate: random.logUniform(0.01, 0.2),
    }),
  }),
  "periodic-loss": (random) => ({ every: random.integer(2, 8) }),
  "oversize-loss": (random) => ({ bytesMax: random.pick(MESSAGE_BYTES) }),
  duplicate: (random) => ({
    rate: random.rate(),
    copies: random.chance(0.9) ? random.integer(1, 3) : 16,
  }),
  replay: (random) => ({ rate: random.rate(), delayMs: random.periods(0.1, 6) }),
  echo: rate,
  reorder: (random) => ({ rate: random.rate(), delayMs: random.periods(0.1, 3) }),
  delay: (random) => ({
    delayMs: random.periods(0, 3),
    ...(random.chance(0.5) && { jitterMs: random.periods(0, 2) }),
    ...maybeRate(random),
  }),
  "exponential-delay": (random) => ({ meanMs: random.periods(0.1, 2), ...maybeRate(random) }),
  "pareto-delay": (random) => ({
    minMs: random.periods(0, 1),
    shape: random.logUniform(0.5, 3),
    ...maybeRate(random),
  }),
  clog: stalls,
  throttle: (random) => ({
    // Limit each link to between 0.2 and 5 messages per gossip period.
    messagesPerSec: random.logUniform(200 / random.periodMs, 5000 / random.periodMs),
  }),
  corrupt: (random) => ({
    rate: random.rate(),
    ...(random.chance(0.3) && { bytes: random.integer(2, 8) }),
  }),
  truncate: rate,
  pad: (random) => ({ rate: random.rate(), bytes: random.integer(1, 32) }),
  blank: (random) => ({
    rate: random.rate(),
    ...(random.chance(0.5) && { bytes: random.integer(1, 16) }),
  }),
  garbage: rate,
  saturate: rate,

  partition: (random) => ({ groups: [random.robotNames(Math.min(random.robots >> 1, GROUP_MAX))] }),
  cut: (random) => ({ from: random.robotNames(4), to: random.robotNames(4) }),
  halves: maybeEvery,
  isolate: maybeEvery,
  "one-way": maybeEvery,
  bridge: maybeEvery,
  "majorities-ring": maybeEvery,
  flapping: stalls,
  deaf: (random) => ({ robots: random.robotNames(3) }),
  mute: (random) => ({ robots: random.robotNames(3) }),

  crash: crashes,
  "crash-amnesia": crashes,
  "crash-loop": (random) => ({ times: random.integer(2, 6), downMs: random.periods(0, 1) }),
  "crash-stop": (random) => ({ rate: random.logUniform(0.1, 0.7) }),
  "power-cut": (random) => ({ everyMs: random.periods(3, 10), downMs: random.periods(0, 2) }),
  "crash-at-claim": (random) => ({ times: random.integer(1, 4) }),
  "crash-at-write": (random) => ({ times: random.integer(1, 4) }),
  pause: stalls,
  slow: (random) => ({ delayMs: random.periods(0, 2) }),
  "late-start": (random) => ({ delayMs: random.periods(0, 5) }),
  "clock-skew": (random) => ({ skewMs: clockErrorMs(random) }),
  "clock-jump": (random) => ({ everyMs: random.periods(1, 6), jumpMs: clockErrorMs(random) }),
  "clock-drift": (random) => ({ rate: random.logUniform(0.1, 10) }),
  "clock-freeze": stalls,
  "tick-loss": rate,
  "tick-burst": (random) => ({ rate: random.rate(), copies: random.integer(1, 4) }),
  "tick-jitter": (random) => ({ jitterMs: random.periods(0.1, 1.5) }),

  "claim-reply-loss": rate,
  "claim-delay": (random) => ({ delayMs: random.periods(0, 3) }),
  "store-outage": stalls,
  "store-amnesia": (random) => ({ everyMs: random.periods(1, 6) }),
  "write-error": rate,

  reset: (random) => ({ everyMs: random.periods(0.5, 4) }),
  failover: (random) => ({ everyMs: random.periods(2, 6) }),
};

/** Generates a rule of the given kind. The rule has no time window. */
export function drawRule(kind: RuleKind, random: SwarmRandom): Rule {
  const targets = drawTargets(kind, random);
  const values: Record<string, unknown> = GENERATORS[kind](random);
  const fields: RuleFields = RULE_DEFINITIONS[kind].fields;
  // Many values scale with the gossip period, so an extreme period can push them out of range.
  for (const [name, value] of Object.entries(values)) {
    const field = fields[name]!;
    if (field.takes === "number")
      values[name] = Math.max(field.min, Math.min(field.max, value as number));
  }
  return { kind, ...targets, ...values } as Rule;
}

/** Restricts `rule` to a random part of the fault phase. */
export function withRandomWindow(rule: Rule, random: SwarmRandom): Rule {
  const { phaseMs } = random;
  const afterMs = random.chance(0.5) ? random.integer(0, Math.floor(phaseMs * 0.7)) : 0;
  if (rule.kind === "crash-stop") return { ...rule, afterMs };
  const untilMs = random.integer(Math.floor(afterMs + phaseMs * 0.1) + 1, phaseMs);
  return { ...rule, afterMs, untilMs };
}

function drawTargets(kind: RuleKind, random: SwarmRandom): object {
  const family = familyOf(kind);
  if (family === "message") return scope(random);
  // These rules need no target list: partition rules name their own robots, and data loss in the
  // store affects every robot.
  return family === "partition" || kind === "store-amnesia" ? {} : targetRobots(random);
}

/**
 * Generates the message filter of a rule. Most filters match all messages; the rest select by
 * sender, receiver or content.
 */
function scope(random: SwarmRandom): Scope {
  if (random.chance(0.8)) return {};
  return {
    ...(random.chance(0.4) && { from: random.robotNames(3) }),
    ...(random.chance(0.4) && { to: random.robotNames(3) }),
    ...(random.chance(0.5) && { carrying: random.chance(0.5) ? "update" : "summary" }),
  };
}

/** Picks the robots that a rule affects: usually all robots, sometimes only a few. */
function targetRobots(random: SwarmRandom): { robots?: string[] } {
  return random.chance(0.2) ? { robots: random.robotNames(4) } : {};
}

function rate(random: SwarmRandom): { rate: number } {
  return { rate: random.rate() };
}

function maybeRate(random: SwarmRandom): { rate?: number } {
  return random.chance(0.5) ? rate(random) : {};
}

/** Generates the timing of a recurring stall: how often it occurs and how long it lasts. */
function stalls(random: SwarmRandom): { everyMs: number; forMs: number } {
  const everyMs = random.periods(1, 6);
  return { everyMs, forMs: Math.max(1, Math.floor(everyMs * random.logUniform(0.1, 0.9))) };
}

function maybeEvery(random: SwarmRandom): { everyMs?: number } {
  return random.chance(0.5) ? { everyMs: random.periods(1, 5) } : {};
}

/** Generates the interval and downtime of a recurring crash. */
function crashes(random: SwarmRandom): { everyMs: number; downMs: number } {
  return { everyMs: random.periods(0.5, 6), downMs: random.periods(0, 4) };
}

/** Generates a signed clock offset in milliseconds. */
function clockErrorMs(random: SwarmRandom): number {
  return random.signed(random.chance(0.7) ? random.periods(0.5, 10) : HOUR_MS);
}
