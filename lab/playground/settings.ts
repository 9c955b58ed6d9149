/**
 * Playground settings, and their conversion to a URL fragment, a scenario and a command line.
 *
 * @module
 */
import { robotName } from "../../lib/ids.ts";
import type { Exchange } from "../../robots/protocols/anti_entropy.ts";
import { networkRules } from "../../lib/faults/network_rules.ts";
import type { Rule } from "../../lib/faults/plan.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../simulator/scenario.ts";
import { roundsAllowed } from "../simulator/swarm.ts";
import {
  buildGraph,
  formatTopology,
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
  topologyProblem,
  TOPOLOGY_NAMES,
} from "../../lib/gossip/topology.ts";
import {
  BUILT_IN_PROTOCOLS,
  chooseProtocol,
  DEFAULT_PROTOCOL,
  isAntiEntropy,
  PROTOCOL_INBOX_MAX,
  SPREADING_PROTOCOL_NAMES,
  type ProtocolChoice,
} from "../../robots/protocols/choice.ts";
import { settingArguments, protocolSettings } from "../../robots/settings.ts";
import { shellCommand } from "../../ui/terminal/printable.ts";

export const TOPOLOGIES = TOPOLOGY_NAMES as readonly Settings["topology"][];

/** The defaults of the settings that only some protocols and topologies have as parameters. */
const PARAMETER_DEFAULTS = {
  fanout: 1,
  k: 2,
  graftAfterMs: 500,
  children: 2,
  degree: 4,
  rewire: 0.1,
  links: 2,
};

const EXCHANGES: readonly Exchange[] = ["push", "pull", "push-pull"];

/**
 * A fault injected by the user. Times are milliseconds since the start of the run. Without `toMs`,
 * the fault never ends.
 */
export type ManualFault =
  /** Partitions the cluster into two halves. */
  | { readonly kind: "cut"; readonly fromMs: number; readonly toMs?: number }
  | {
      readonly kind: "kill";
      readonly robot: number;
      readonly fromMs: number;
      readonly toMs?: number;
    };

export interface Settings extends Readonly<typeof PARAMETER_DEFAULTS> {
  readonly seed: string;
  readonly robots: number;
  readonly words: number;
  readonly protocol: string;
  readonly topology: GeneratedTopology["name"] | "complete";
  /** Exchange mode; `all` compares every mode side by side. */
  readonly exchange: Exchange | "all";
  /** Percentage of messages dropped. */
  readonly loss: number;
  readonly duplicate: number;
  /** Minimum extra latency per message, in milliseconds. The maximum is twice this value. */
  readonly delayMs: number;
  /** Quiet period: how long a robot with the full secret waits before reporting completion. */
  readonly quietMs: number;
  /** Current lesson step, starting at 1; 0 outside the lesson. */
  readonly lesson: number;
  readonly faults: readonly ManualFault[];
}

export const DEFAULT_SETTINGS: Settings = {
  seed: "1",
  robots: 10,
  words: 1,
  protocol: DEFAULT_PROTOCOL.name,
  topology: "complete",
  ...PARAMETER_DEFAULTS,
  exchange: "push-pull",
  loss: 0,
  duplicate: 0,
  delayMs: 20,
  quietMs: 1000,
  lesson: 0,
  faults: [],
};

/**
 * Allowed range of each numeric setting. Values from the URL are untrusted and are clamped to these
 * ranges.
 */
export const LIMITS = {
  robots: [2, 1000],
  words: [1, 100],
  fanout: [1, 5],
  k: [1, 10],
  graftAfterMs: [0, 1000],
  children: [1, 10],
  degree: [3, 12],
  rewire: [0, 1],
  links: [1, 6],
  loss: [0, 90],
  duplicate: [0, 90],
  delayMs: [0, 100],
  quietMs: [100, 2000],
  lesson: [0, 6],
} as const;

type Numbers = keyof typeof LIMITS;

/**
 * Time allowed for convergence after the last manual fault starts or ends. It is enough for about
 * 70% loss, and short enough to record 1,000 robots that never converge.
 */
const CONVERGENCE_MS_MAX = 10_000;

/**
 * Additional time on a topology, for each hop from the first robot to the farthest one, and for each
 * neighbor of the robot that has the most. A word waits at every hop, and a hub pushes to
 * one at a time. The simulator's own deadline is too generous to record a run that never converges.
 */
const HOP_MS = 500;

/**
 * Time window for a manually triggered crash. The crash time is random within the window, so the
 * window is kept short to make the crash immediate.
 */
export const CRASH_WINDOW_MS = 1;

/** Duration of a gossip round, in seconds. */
export const ROUND_S: number = DEFAULT_SCENARIO.gossipMs / 1000;

const FAULTS_MAX = 50;
const TIME_MS_MAX = 600_000;
const SEED_CHARS_MAX = 40;

/** Returns whether a setting affects the run, given the chosen protocol and topology. */
export function hasEffect(name: string, settings: Settings): boolean {
  if (name !== "exchange" && !(name in PARAMETER_DEFAULTS)) return true;
  const { parameters } = BUILT_IN_PROTOCOLS[settings.protocol]!;
  return name in { ...parameters, ...topologyOf(settings)?.parameters };
}

/** Says why the settings cannot be simulated, or returns `undefined` if they can. */
export function settingsProblem(settings: Settings): string | undefined {
  const problem = topologyProblem(topologyOf(settings), settings.robots);
  return problem && `Cannot use the topology ${settings.topology}: ${problem}.`;
}

/** Returns the settings of the runs to show side by side, each with a single exchange mode. */
export function variantsOf(settings: Settings): readonly Settings[] {
  if (settings.exchange !== "all") return [settings];
  return EXCHANGES.map((exchange) => ({ ...settings, exchange }));
}

/**
 * Converts playground settings to a scenario. Running the command from {@linkcode commandOf}
 * produces the same scenario.
 */
export function scenarioOf(settings: Settings): RobotScenario {
  const { seed, robots, words, quietMs, loss, duplicate, delayMs } = settings;
  const network = networkRules({ loss: loss / 100, duplicate: duplicate / 100, delayMs });
  const rules = [...network, ...faultRules(settings)];
  const protocol = protocolOf(settings);
  const topology = topologyOf(settings);
  const scenario = {
    ...DEFAULT_SCENARIO,
    seed,
    robots,
    words,
    copies: 1,
    protocol,
    ...(!isAntiEntropy(protocol) && { inboxMax: PROTOCOL_INBOX_MAX }),
    ...(topology && { topology }),
    quietMs,
    plan: { rules },
    ...(rules.length > 0 && { faultsMs: timeLimitMs(settings), heal: false }),
  };
  return { ...scenario, convergenceRoundsMax: roundsAllowed(scenario) };
}

/** Returns the command line that reproduces the run. */
export function commandOf(settings: Settings): string {
  const { seed, robots, words, quietMs, loss, duplicate, delayMs } = settings;
  const faults = faultRules(settings);
  const { faultsMs, protocol, topology } = scenarioOf(settings);
  const args = settingArguments({
    seed,
    robots,
    words,
    copies: 1,
    ...protocolSettings(protocol),
    topology: topology && formatTopology(topology),
    quietMs,
    loss: loss / 100 || undefined,
    duplicate: duplicate / 100 || undefined,
    delayMs: delayMs || undefined,
    faults: faults.length > 0 ? JSON.stringify({ rules: faults }) : undefined,
    timeoutMs: faultsMs || undefined,
  });
  return shellCommand("npx hearsay sim", args);
}

function protocolOf(settings: Settings): ProtocolChoice {
  const { parameters = {} } = BUILT_IN_PROTOCOLS[settings.protocol]!;
  return chooseProtocol(settings.protocol, parametersOf(parameters, settings));
}

function topologyOf(settings: Settings): GeneratedTopology | undefined {
  const { topology: name } = settings;
  if (name === "complete") return undefined;
  return { name, parameters: parametersOf(TOPOLOGY_DEFAULTS[name], settings) };
}

/** Returns the setting of each parameter that `defaults` names. */
function parametersOf(defaults: object, settings: Settings): Record<string, number> {
  return Object.fromEntries(Object.keys(defaults).map((name) => [name, settings[name as Numbers]]));
}

function faultRules(settings: Settings): Rule[] {
  const { robots, faults } = settings;
  const half = Array.from({ length: Math.floor(robots / 2) }, (_, robot) => robotName(robot));
  return faults.map((fault): Rule => {
    const { fromMs, toMs } = fault;
    if (fault.kind === "cut") {
      return {
        kind: "partition",
        groups: [half],
        afterMs: fromMs,
        ...(toMs !== undefined && { untilMs: toMs }),
      };
    }
    return {
      kind: "crash",
      robots: [robotName(fault.robot)],
      everyMs: CRASH_WINDOW_MS,
      // A crash rule always restarts the robot, so schedule that for after the time limit.
      downMs: (toMs ?? timeLimitMs(settings) + 1) - fromMs,
      afterMs: fromMs,
      untilMs: fromMs + CRASH_WINDOW_MS,
    };
  });
}

function timeLimitMs(settings: Settings): number {
  const { faults, robots, seed } = settings;
  const limitMs =
    Math.max(0, ...faults.map(({ fromMs, toMs }) => toMs ?? fromMs)) + CONVERGENCE_MS_MAX;
  const graph = buildGraph(topologyOf(settings), robots, seed);
  if (graph === undefined) return limitMs;
  const degrees = Array.from({ length: robots }, (_, robot) => graph.degree(robot));
  return limitMs + HOP_MS * (Math.max(...graph.distancesFrom(0)) + Math.max(...degrees));
}

/**
 * Returns the fault of the given kind that is active at `nowMs`. For "kill" faults, only those that
 * target `robot` are considered.
 */
export function activeFault(
  { faults }: Settings,
  kind: ManualFault["kind"],
  robot: number | undefined,
  nowMs: number,
): ManualFault | undefined {
  return faults.find(
    (each) => matches(each, kind, robot) && each.fromMs <= nowMs && nowMs < (each.toMs ?? Infinity),
  );
}

/** Returns the faults after ending the matching active fault at `nowMs`, or else starting one. */
export function toggleFault(
  settings: Settings,
  kind: ManualFault["kind"],
  robot: number,
  nowMs: number,
): ManualFault[] {
  const { faults } = settings;
  const active = activeFault(settings, kind, robot, nowMs);
  if (active !== undefined) return faults.with(faults.indexOf(active), { ...active, toMs: nowMs });
  // The new fault has no end, so it replaces the later ones that it would overlap.
  const others = faults.filter((each) => !matches(each, kind, robot) || each.fromMs < nowMs);
  return [...others, kind === "cut" ? { kind, fromMs: nowMs } : { kind, robot, fromMs: nowMs }];
}

function matches(
  fault: ManualFault,
  kind: ManualFault["kind"],
  robot: number | undefined,
): boolean {
  return fault.kind === kind && (fault.kind === "cut" || fault.robot === robot);
}

/** Serializes settings as a URL fragment, without the `#`. Omits those that have no effect. */
export function toFragment(settings: Settings): string {
  const { faults, ...rest } = settings;
  const plain = Object.entries(rest)
    .filter(([name]) => hasEffect(name, settings))
    .map(([name, value]) => [name, String(value)]);
  const faultParams = faults.map((fault) => {
    const target = fault.kind === "kill" ? `${robotName(fault.robot)}:` : "";
    return [fault.kind, `${target}${fault.fromMs}-${fault.toMs ?? ""}`];
  });
  return new URLSearchParams([...plain, ...faultParams] as [string, string][]).toString();
}

/** Parses a URL fragment. Missing, invalid and unused values fall back to the defaults. */
export function parseFragment(fragment: string): Settings {
  const params = new URLSearchParams(fragment);
  const number = (name: Numbers): number => {
    const [min, max] = LIMITS[name];
    const value = Number(params.get(name) ?? DEFAULT_SETTINGS[name]);
    const isValid = name === "rewire" ? Number.isFinite(value) : Number.isInteger(value);
    return isValid ? Math.max(min, Math.min(max, value)) : DEFAULT_SETTINGS[name];
  };
  const exchange = [...EXCHANGES, "all" as const].find((each) => each === params.get("exchange"));
  const robots = number("robots");
  const faults = [...params].flatMap(([name, value]) => parseFault(name, value, robots) ?? []);
  const protocol =
    SPREADING_PROTOCOL_NAMES.find((each) => each === params.get("protocol")) ??
    DEFAULT_PROTOCOL.name;
  const topology = TOPOLOGIES.find((each) => each === params.get("topology")) ?? "complete";
  const settings: Settings = {
    ...DEFAULT_SETTINGS,
    ...Object.fromEntries(Object.keys(LIMITS).map((name) => [name, number(name as Numbers)])),
    seed: (params.get("seed") ?? "").slice(0, SEED_CHARS_MAX) || DEFAULT_SETTINGS.seed,
    protocol,
    topology,
    exchange: exchange ?? DEFAULT_SETTINGS.exchange,
    // The text of the lesson is true only of anti-entropy on the complete graph.
    lesson: protocol === DEFAULT_PROTOCOL.name && topology === "complete" ? number("lesson") : 0,
    faults: faults.slice(0, FAULTS_MAX),
  };
  const unused = Object.entries(DEFAULT_SETTINGS).filter(([name]) => !hasEffect(name, settings));
  return { ...settings, ...Object.fromEntries(unused) };
}

function parseFault(name: string, value: string, robots: number): ManualFault | undefined {
  const [, robot, from, to] = /^(?:r(\d{1,4}):)?(\d{1,6})-(\d{1,6})?$/.exec(value) ?? [];
  if (from === undefined || Number(from) > TIME_MS_MAX) return undefined;
  const fromMs = Number(from);
  // Ignore zero-length faults, which occur when the user undoes a fault immediately.
  if (to !== undefined && Number(to) <= fromMs) return undefined;
  const span = { fromMs, ...(to !== undefined && { toMs: Number(to) }) };
  if (name === "cut" && robot === undefined) return { kind: "cut", ...span };
  const exists = Number(robot) >= 1 && Number(robot) <= robots;
  return name === "kill" && exists
    ? { kind: "kill", robot: Number(robot) - 1, ...span }
    : undefined;
}
