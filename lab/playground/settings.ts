/**
 * Playground settings, and their conversion to and from a URL fragment.
 *
 * @module
 */
import { robotName } from "../../lib/ids.ts";
import type { Exchange } from "../../robots/protocols/anti_entropy.ts";
import { DEFAULT_SCENARIO } from "../simulator/scenario.ts";
import {
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
  TOPOLOGY_NAMES,
} from "../../lib/gossip/topology.ts";
import {
  DEFAULT_PROTOCOL,
  hasWords,
  needsStream,
  type ProtocolChoice,
  PROTOCOL_NAMES,
} from "../../robots/protocols/choice.ts";

/** The menu's entry for a protocol that the user writes. It exists only in the editor. */
export const OWN_PROTOCOL = "my-protocol";

export const PROTOCOLS: readonly string[] = [...PROTOCOL_NAMES, OWN_PROTOCOL];

export const TOPOLOGIES = TOPOLOGY_NAMES as readonly Settings["topology"][];

/** The defaults of the settings that only some topologies have as parameters. */
const PARAMETER_DEFAULTS = {
  children: 2,
  degree: 4,
  rewire: 0.1,
  links: 2,
};

const EXCHANGES: readonly Exchange[] = ["push", "pull", "push-pull"];

/**
 * A fault injected by the user. Times are milliseconds since the start of the run. Without `toMs`,
 * the fault never ends, which makes a kill a permanent crash.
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
  /** The name of a built-in protocol, or {@linkcode OWN_PROTOCOL}. */
  readonly protocol: string;
  /** Whether the editor is open. Its text then runs instead of the built-in protocol. */
  readonly isEditing: boolean;
  /** The parameters that the user has given. Anti-entropy has `exchange` and `fanout` instead. */
  readonly parameters: Readonly<Record<string, string>>;
  readonly topology: GeneratedTopology["name"] | "complete";
  /** Exchange mode; `all` compares every mode side by side. */
  readonly exchange: Exchange | "all";
  readonly fanout: number;
  /** Time between the words of a stream, or 0 if the user has not asked for a stream. */
  readonly publishEveryMs: number;
  /** Percentage of robots that crash for good. */
  readonly crash: number;
  readonly crashAtMs: number;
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
  isEditing: false,
  parameters: {},
  topology: "complete",
  ...PARAMETER_DEFAULTS,
  exchange: "push-pull",
  fanout: 1,
  publishEveryMs: 0,
  crash: 0,
  crashAtMs: 0,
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
  publishEveryMs: [0, 1000],
  crash: [0, 90],
  crashAtMs: [0, 9000],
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

/** Duration of a gossip round, in seconds. */
export const ROUND_S: number = DEFAULT_SCENARIO.gossipMs / 1000;

/**
 * Time window for a manually triggered crash. The crash time is random within the window, so the
 * window is kept short to make the crash immediate.
 */
export const CRASH_WINDOW_MS = 1;

const FAULTS_MAX = 50;
const TIME_MS_MAX = 600_000;
const SEED_CHARS_MAX = 40;

/** The shortest interval of a stream that the slider offers. */
export const PUBLISH_STEP_MS = 100;

/** Distinguishes a protocol's parameters from the other settings in a URL fragment. */
const PARAMETER_PREFIX = "protocol.";

/**
 * Returns whether a setting affects the run, given the other settings.
 *
 * @param choice The protocol, once it has loaded.
 */
export function hasEffect(name: string, settings: Settings, choice?: ProtocolChoice): boolean {
  const { protocol, topology } = settings;
  if (name in PARAMETER_DEFAULTS)
    return topology !== "complete" && name in TOPOLOGY_DEFAULTS[topology];
  switch (name) {
    case "exchange":
    case "fanout":
      return !isEditable(protocol);
    case "isEditing":
    case "parameters":
      return isEditable(protocol);
    case "crashAtMs":
      return settings.crash > 0;
    case "words":
    case "publishEveryMs":
      return choice === undefined || hasWords({ protocol: choice });
    case "quietMs":
      return !choice?.isObserved && publishEveryMsOf(settings, choice) === 0;
    default:
      return true;
  }
}

/**
 * Returns the time between the run's words, or 0 without a stream. A protocol that needs a stream gets
 * one here instead of in the settings, so that the next protocol does not inherit it.
 *
 * @param choice The protocol, once it has loaded. A draft may wrap another one than the menu shows.
 */
export function publishEveryMsOf(settings: Settings, choice?: ProtocolChoice): number {
  const name = choice?.wraps ?? settings.protocol;
  return settings.publishEveryMs || (needsStream({ name }) ? PUBLISH_STEP_MS : 0);
}

/** Returns the fraction of the robots that crash for good. A lesson never rounds it down to none. */
export function crashRateOf({ crash, robots, lesson }: Settings): number {
  const rate = crash / 100;
  return lesson > 0 && rate > 0 && Math.round(rate * robots) === 0 ? 1 / robots : rate;
}

/** Checks whether a protocol is written as a protocol file. Only anti-entropy is not. */
export function isEditable(protocol: string): boolean {
  return protocol !== DEFAULT_PROTOCOL.name;
}

/** Returns the name of a protocol's file, both in the source tree and as a download. */
export function fileNameOf(protocol: string): string {
  return `${protocol.replaceAll("-", "_")}.ts`;
}

/** Returns the settings of the runs to show side by side, each with a single exchange mode. */
export function variantsOf(settings: Settings): readonly Settings[] {
  if (settings.exchange !== "all") return [settings];
  return EXCHANGES.map((exchange) => ({ ...settings, exchange }));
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
  const { faults, parameters, ...rest } = settings;
  const plain = Object.entries(rest)
    .filter(([name]) => hasEffect(name, settings))
    .map(([name, value]) => [name, String(value)]);
  const faultParams = faults.map((fault) => {
    const target = fault.kind === "kill" ? `${robotName(fault.robot)}:` : "";
    return [fault.kind, `${target}${fault.fromMs}-${fault.toMs ?? ""}`];
  });
  const given = Object.entries(parameters).map(([name, value]) => [PARAMETER_PREFIX + name, value]);
  return new URLSearchParams([...plain, ...given, ...faultParams] as [string, string][]).toString();
}

/** Parses a URL fragment. Missing, invalid and unused values fall back to the defaults. */
export function parseFragment(fragment: string): Settings {
  const pairs = [...new URLSearchParams(fragment)];
  const params = new URLSearchParams(
    pairs.map(([name, value]): [string, string] => [toPlainText(name), toPlainText(value)]),
  );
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
    PROTOCOLS.find((each) => each === params.get("protocol")) ?? DEFAULT_PROTOCOL.name;
  const topology = TOPOLOGIES.find((each) => each === params.get("topology")) ?? "complete";
  const parameters = [...params]
    .filter(([name, value]) => name.startsWith(PARAMETER_PREFIX) && value !== "")
    .map(([name, value]) => [name.slice(PARAMETER_PREFIX.length), value] as const);
  const settings: Settings = {
    ...DEFAULT_SETTINGS,
    ...Object.fromEntries(Object.keys(LIMITS).map((name) => [name, number(name as Numbers)])),
    seed: (params.get("seed") ?? "").slice(0, SEED_CHARS_MAX) || DEFAULT_SETTINGS.seed,
    protocol,
    topology,
    exchange: exchange ?? DEFAULT_SETTINGS.exchange,
    isEditing: params.get("isEditing") === "true" || protocol === OWN_PROTOCOL,
    parameters: Object.fromEntries(parameters),
    faults: faults.slice(0, FAULTS_MAX),
  };
  const unused = Object.entries(DEFAULT_SETTINGS).filter(([name]) => !hasEffect(name, settings));
  return { ...settings, ...Object.fromEntries(unused) };
}

/** Replaces shell syntax. Values appear in commands to paste, and no quoting is safe in every shell. */
function toPlainText(text: string): string {
  return text.trim().replaceAll(/[^\p{L}\p{N}_.,:/=+-]/gu, "_");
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
