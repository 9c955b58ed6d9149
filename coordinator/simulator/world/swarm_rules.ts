/**
 * Draws rules of each kind for swarms.
 *
 * @module
 */
import {
  familyOf,
  type Rule,
  type RuleKind,
  type RuleOf,
  type Scope,
} from "../../../robots/faults/plan.ts";
import type { SwarmRandom } from "./swarm_random.ts";

type Makers = {
  readonly [K in RuleKind]: (dice: SwarmRandom) => Omit<RuleOf<K>, "kind" | "afterMs" | "untilMs">;
};

/** Bytes of the messages that robots exchange: summaries are smaller, most updates larger. */
const MESSAGE_BYTES = [24, 40, 64, 100, 200, 400];

/** Robots named in one group: a plan must stay readable, however many robots there are. */
const GROUP_MAX = 50;

/** A clock that is wrong by a time zone or a summer time. */
const HOUR_MS = 3_600_000;

/** The fields of each kind; {@linkcode drawRule} draws the robots that it concerns. */
const MAKERS: Makers = {
  loss: rate,
  "burst-loss": (dice) => ({
    enterRate: dice.spread(0.01, 0.5),
    leaveRate: dice.spread(0.05, 0.9),
    ...(dice.chance(0.3) && {
      lossRate: dice.spread(0.3, 1),
      calmLossRate: dice.spread(0.01, 0.2),
    }),
  }),
  "periodic-loss": (dice) => ({ every: dice.whole(2, 8) }),
  "oversize-loss": (dice) => ({ bytesMax: dice.of(MESSAGE_BYTES) }),
  duplicate: (dice) => ({
    rate: dice.rate(),
    copies: dice.chance(0.9) ? dice.whole(1, 3) : 16,
  }),
  replay: (dice) => ({ rate: dice.rate(), delayMs: dice.periods(0.1, 6) }),
  echo: rate,
  reorder: (dice) => ({ rate: dice.rate(), delayMs: dice.periods(0.1, 3) }),
  delay: (dice) => ({
    delayMs: dice.periods(0, 3),
    ...(dice.chance(0.5) && { jitterMs: dice.periods(0, 2) }),
    ...maybeRate(dice),
  }),
  "exponential-delay": (dice) => ({ meanMs: dice.periods(0.1, 2), ...maybeRate(dice) }),
  "pareto-delay": (dice) => ({
    minMs: dice.periods(0, 1),
    shape: dice.spread(0.5, 3),
    ...maybeRate(dice),
  }),
  clog: stalls,
  throttle: (dice) => ({
    // From one message in five periods on, for each link.
    messagesPerSec: dice.spread(200 / dice.periodMs, 5000 / dice.periodMs),
  }),
  corrupt: (dice) => ({
    rate: dice.rate(),
    ...(dice.chance(0.3) && { bytes: dice.whole(2, 8) }),
  }),
  truncate: rate,
  pad: (dice) => ({ rate: dice.rate(), bytes: dice.whole(1, 32) }),
  blank: (dice) => ({ rate: dice.rate(), ...(dice.chance(0.5) && { bytes: dice.whole(1, 16) }) }),
  garbage: rate,
  saturate: rate,

  partition: (dice) => ({ groups: [dice.some(Math.min(dice.robots >> 1, GROUP_MAX))] }),
  cut: (dice) => ({ from: dice.some(4), to: dice.some(4) }),
  halves: maybeEvery,
  isolate: maybeEvery,
  "one-way": maybeEvery,
  bridge: maybeEvery,
  "majorities-ring": maybeEvery,
  flapping: stalls,
  deaf: (dice) => ({ robots: dice.some(3) }),
  mute: (dice) => ({ robots: dice.some(3) }),

  crash: deaths,
  "crash-amnesia": deaths,
  "crash-loop": (dice) => ({ times: dice.whole(2, 6), downMs: dice.periods(0, 1) }),
  "power-cut": (dice) => ({ everyMs: dice.periods(3, 10), downMs: dice.periods(0, 2) }),
  "crash-at-claim": (dice) => ({ times: dice.whole(1, 4) }),
  "crash-at-write": (dice) => ({ times: dice.whole(1, 4) }),
  pause: stalls,
  slow: (dice) => ({ delayMs: dice.periods(0, 2) }),
  "late-start": (dice) => ({ delayMs: dice.periods(0, 5) }),
  "clock-skew": (dice) => ({ skewMs: error(dice) }),
  "clock-jump": (dice) => ({ everyMs: dice.periods(1, 6), jumpMs: error(dice) }),
  "clock-drift": (dice) => ({ rate: dice.spread(0.1, 10) }),
  "clock-freeze": stalls,
  "tick-loss": rate,
  "tick-burst": (dice) => ({ rate: dice.rate(), copies: dice.whole(1, 4) }),
  "tick-jitter": (dice) => ({ jitterMs: dice.periods(0.1, 1.5) }),

  "claim-reply-loss": rate,
  "claim-delay": (dice) => ({ delayMs: dice.periods(0, 3) }),
  "store-outage": stalls,
  "store-amnesia": (dice) => ({ everyMs: dice.periods(1, 6) }),
  "write-error": rate,
};

/** A rule of `kind` without a time window. */
export function drawRule(kind: RuleKind, dice: SwarmRandom): Rule {
  return { kind, ...about(kind, dice), ...MAKERS[kind](dice) } as Rule;
}

function about(kind: RuleKind, dice: SwarmRandom): object {
  const family = familyOf(kind);
  if (family === "message") return scope(dice);
  // Makers divide robots themselves, and all share one store.
  return family === "partition" || kind === "store-amnesia" ? {} : victims(dice);
}

/** Every link mostly; at times only some, or only messages that carry words, or none. */
function scope(dice: SwarmRandom): Scope {
  if (dice.chance(0.8)) return {};
  return {
    ...(dice.chance(0.4) && { from: dice.some(3) }),
    ...(dice.chance(0.4) && { to: dice.some(3) }),
    ...(dice.chance(0.5) && { carrying: dice.chance(0.5) ? "update" : "summary" }),
  };
}

/** Mostly every robot, sometimes only a few. */
function victims(dice: SwarmRandom): { robots?: string[] } {
  return dice.chance(0.2) ? { robots: dice.some(4) } : {};
}

function rate(dice: SwarmRandom): { rate: number } {
  return { rate: dice.rate() };
}

function maybeRate(dice: SwarmRandom): { rate?: number } {
  return dice.chance(0.5) ? rate(dice) : {};
}

/** Some periods, and a part of one. */
function stalls(dice: SwarmRandom): { everyMs: number; forMs: number } {
  const everyMs = dice.periods(1, 6);
  return { everyMs, forMs: Math.max(1, Math.floor(everyMs * dice.spread(0.1, 0.9))) };
}

function maybeEvery(dice: SwarmRandom): { everyMs?: number } {
  return dice.chance(0.5) ? { everyMs: dice.periods(1, 5) } : {};
}

/** Several deaths while there are faults, each for a while. */
function deaths(dice: SwarmRandom): { everyMs: number; downMs: number } {
  return { everyMs: dice.periods(0.5, 6), downMs: dice.periods(0, 4) };
}

/** The error of a clock. */
function error(dice: SwarmRandom): number {
  return dice.signed(dice.chance(0.7) ? dice.periods(0.5, 10) : HOUR_MS);
}
