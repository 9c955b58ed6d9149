/**
 * What people set in the playground: as data, as the address of the page, as a scenario of the simulator, and as
 * the command line that runs the same.
 *
 * @module
 */
import { robotName } from "../../../robots/engine/ids.ts";
import type { Exchange } from "../../../robots/engine/robot.ts";
import { networkRules } from "../../../robots/faults/network_rules.ts";
import type { Rule } from "../../../robots/faults/plan.ts";
import type { StrategyName } from "../../../robots/reconcile/strategy.ts";
import { expectedPeriods } from "../../ui/recording/expected_course.ts";
import { expectationOf } from "../../ui/recording/run_facts.ts";
import { shellQuote } from "../../ui/terminal/printable.ts";
import { DEFAULT_SCENARIO, type Scenario } from "../world/scenario.ts";
import { roundsAllowed } from "../world/swarm.ts";

export const EXCHANGES: readonly Exchange[] = ["push", "pull", "push-pull"];

/** `known`: robots tell which words they know. */
export type Finding = "known" | Exclude<StrategyName, "delta">;

export const FINDINGS: Readonly<Record<Finding, string>> = {
  known: "known words",
  full_state: "full state",
  digest: "digest",
  merkle: "Merkle tree",
  range_based: "ranges",
  riblt: "sketch (RIBLT)",
  auto: "chosen for each pair",
};

/** Those that are worth comparing: the others choose among them, or send about as much as one of them. */
const COMPARED: readonly Finding[] = ["known", "full_state", "merkle", "riblt"];

/** What differs between runs that stand side by side. */
export interface Variant {
  readonly name: string;
  readonly exchange: Exchange;
  readonly finding: Finding;
}

/** What somebody did to the robots while they talked. Times are milliseconds of the run. */
export type Strike =
  /** Two halves that cannot hear each other. */
  | { readonly kind: "cut"; readonly fromMs: number; readonly toMs?: number }
  | {
      readonly kind: "kill";
      readonly robot: number;
      readonly fromMs: number;
      readonly toMs?: number;
    };

export interface Settings {
  readonly seed: string;
  readonly robots: number;
  readonly words: number;
  readonly fanout: number;
  /** `all`: each of them, side by side. */
  readonly exchange: Exchange | "all";
  /** How robots find out what another one lacks; `all`: several ways, side by side. */
  readonly finding: Finding | "all";
  /** Percent of all messages. */
  readonly loss: number;
  readonly duplicate: number;
  /** Messages take so many milliseconds more, up to twice as many. */
  readonly delayMs: number;
  /** A robot that hears nothing new for so long believes that all is said. */
  readonly quietMs: number;
  /** The step of the lesson, from 1; 0: none. */
  readonly lesson: number;
  readonly strikes: readonly Strike[];
}

export const DEFAULT_SETTINGS: Settings = {
  seed: "1",
  robots: 10,
  words: 1,
  fanout: 1,
  exchange: "push-pull",
  finding: "known",
  loss: 0,
  duplicate: 0,
  delayMs: 20,
  quietMs: 1000,
  lesson: 0,
  strikes: [],
};

/** What can be set: a link may ask for anything. */
export const LIMITS = {
  robots: [2, 1000],
  words: [1, 100],
  fanout: [1, 5],
  loss: [0, 90],
  duplicate: [0, 90],
  delayMs: [0, 100],
  quietMs: [100, 2000],
  lesson: [0, 6],
} as const;

type Numbers = keyof typeof LIMITS;

/** How long a cut lasts that nobody heals, and a robot is down that nobody revives. */
const OPEN_STRIKE_MS = 2000;

/** A rule strikes at a moment within its window: this is the shortest. */
const STRIKE_WINDOW_MS = 1;

const STRIKES_MAX = 50;
const TIME_MS_MAX = 60_000;
const SEED_CHARS_MAX = 40;

/** The runs that are shown side by side. */
export function variantsOf({ exchange, finding }: Settings): readonly Variant[] {
  if (finding === "known" && exchange === "all") {
    return EXCHANGES.map((each) => ({ name: each, exchange: each, finding }));
  }
  const findings = finding === "all" ? COMPARED : [finding];
  // Strategies have no sides.
  const one = finding === "known" && exchange !== "all" ? exchange : "push-pull";
  return findings.map((each) => ({ name: FINDINGS[each], exchange: one, finding: each }));
}

/** The run that `hearsay sim` makes of {@linkcode commandOf}. */
export function scenarioOf(settings: Settings, { exchange, finding }: Variant): Scenario {
  const { seed, robots, words, fanout, quietMs, loss, duplicate, delayMs } = settings;
  const network = networkRules({ loss: loss / 100, duplicate: duplicate / 100, delayMs });
  const rules = [...network, ...strikeRules(settings)];
  const scenario = {
    ...DEFAULT_SCENARIO,
    seed,
    robots,
    words,
    copies: 1,
    exchange,
    ...(finding !== "known" && { strategy: finding }),
    fanout,
    quietMs,
    plan: { rules },
    faultsMs: 0,
  };
  if (rules.length > 0) {
    const expectedMs = expectedPeriods(expectationOf(scenario)) * scenario.gossipMs;
    scenario.faultsMs = expectedMs + Math.max(0, ...settings.strikes.map(endMs));
  }
  return { ...scenario, convergenceRoundsMax: roundsAllowed(scenario) };
}

/** The same run for a terminal. */
export function commandOf(settings: Settings, variant: Variant): string {
  const { exchange, finding } = variant;
  const { seed, robots, words, fanout, quietMs, loss, duplicate, delayMs } = settings;
  const strikes = strikeRules(settings);
  const { faultsMs } = scenarioOf(settings, variant);
  const flags: readonly (readonly [name: string, value: string | number | false])[] = [
    ["seed", seed],
    ["robots", robots],
    ["words", words],
    ["copies", 1],
    finding === "known" ? ["exchange", exchange] : ["strategy", finding],
    ["fanout", fanout],
    ["quiet-ms", quietMs],
    ["loss", loss > 0 && loss / 100],
    ["duplicate", duplicate > 0 && duplicate / 100],
    ["delay-ms", delayMs > 0 && delayMs],
    ["faults", strikes.length > 0 && JSON.stringify({ rules: strikes })],
    ["fault-ms", faultsMs > 0 && faultsMs],
  ];
  const given = flags.filter(([, value]) => value !== false);
  return `npx hearsay sim ${given.map(([name, value]) => `--${name} ${shellQuote(String(value))}`).join(" ")}`;
}

function strikeRules(settings: Settings): Rule[] {
  const { robots, strikes } = settings;
  const half = Array.from({ length: Math.floor(robots / 2) }, (_, robot) => robotName(robot));
  return strikes.map((strike): Rule => {
    const { fromMs } = strike;
    const toMs = endMs(strike);
    if (strike.kind === "cut") {
      return { kind: "partition", groups: [half], afterMs: fromMs, untilMs: toMs };
    }
    return {
      kind: "crash",
      robots: [robotName(strike.robot)],
      everyMs: STRIKE_WINDOW_MS,
      downMs: toMs - fromMs,
      afterMs: fromMs,
      untilMs: fromMs + STRIKE_WINDOW_MS,
    };
  });
}

function endMs({ fromMs, toMs = fromMs + OPEN_STRIKE_MS }: Strike): number {
  return toMs;
}

/** The strike of a kind that is in force at `nowMs`; a kill only when it is about `robot`. */
export function strikeNow(
  { strikes }: Settings,
  kind: Strike["kind"],
  robot: number | undefined,
  nowMs: number,
): Strike | undefined {
  return strikes.find(
    (each) =>
      each.kind === kind &&
      (each.kind === "cut" || each.robot === robot) &&
      each.fromMs <= nowMs &&
      nowMs < endMs(each),
  );
}

/** The part of the address after `#`. */
export function addressOf(settings: Settings): string {
  const { strikes, ...rest } = settings;
  const plain = Object.entries(rest).map(([name, value]) => [name, String(value)]);
  const struck = strikes.map((strike) => {
    const who = strike.kind === "kill" ? `${robotName(strike.robot)}:` : "";
    return [strike.kind, `${who}${strike.fromMs}-${strike.toMs ?? ""}`];
  });
  return new URLSearchParams([...plain, ...struck] as [string, string][]).toString();
}

/** What cannot be used is left as it is by default. */
export function settingsFrom(address: string): Settings {
  const given = new URLSearchParams(address);
  const number = (name: Numbers): number => {
    const [min, max] = LIMITS[name];
    const value = Number(given.get(name) ?? DEFAULT_SETTINGS[name]);
    return Number.isInteger(value) ? Math.max(min, Math.min(max, value)) : DEFAULT_SETTINGS[name];
  };
  const exchange = [...EXCHANGES, "all" as const].find((each) => each === given.get("exchange"));
  const findings = ["all", ...Object.keys(FINDINGS)] as (Finding | "all")[];
  const finding = findings.find((each) => each === given.get("finding"));
  const robots = number("robots");
  const strikes = [...given].flatMap(([name, value]) => strikeFrom(name, value, robots) ?? []);
  return {
    seed: (given.get("seed") ?? "").slice(0, SEED_CHARS_MAX) || DEFAULT_SETTINGS.seed,
    robots,
    words: number("words"),
    fanout: number("fanout"),
    exchange: exchange ?? DEFAULT_SETTINGS.exchange,
    finding: finding ?? DEFAULT_SETTINGS.finding,
    loss: number("loss"),
    duplicate: number("duplicate"),
    delayMs: number("delayMs"),
    quietMs: number("quietMs"),
    lesson: number("lesson"),
    strikes: strikes.slice(0, STRIKES_MAX),
  };
}

function strikeFrom(name: string, value: string, robots: number): Strike | undefined {
  const [, robot, from, to] = /^(?:r(\d{1,4}):)?(\d{1,5})-(\d{1,5})?$/.exec(value) ?? [];
  if (from === undefined || Number(from) > TIME_MS_MAX) return undefined;
  const fromMs = Number(from);
  // Whoever takes back at once what he did has done nothing.
  if (to !== undefined && Number(to) <= fromMs) return undefined;
  const span = { fromMs, ...(to !== undefined && { toMs: Number(to) }) };
  if (name === "cut" && robot === undefined) return { kind: "cut", ...span };
  const isThere = Number(robot) >= 1 && Number(robot) <= robots;
  return name === "kill" && isThere
    ? { kind: "kill", robot: Number(robot) - 1, ...span }
    : undefined;
}
