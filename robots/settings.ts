/**
 * The settings of a run, whether it is real or simulated. Flags, environment variables, the
 * configuration in Redis, replay files, printed commands and the keys of an experiment's journal all
 * derive from this table. The playground loads it too, so it must not import any library.
 *
 * `SettingValues` holds what the user has given and no defaults, so nothing has to ask where a
 * value came from. `planRun` turns it into the `RunConfig` in Redis, and `planSimulation` into the
 * `RobotScenario` of a replay file. Robots import only the table's types.
 *
 * @module
 */
import { DELAY_MS_MAX, DUPLICATE_COPIES_MAX } from "../lib/faults/rule_fields.ts";
import { DAY_MS, durationArgument, parseDuration, quote } from "../lib/format.ts";
import { TOPOLOGY_NAMES } from "../lib/gossip/topology.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { VIRTUAL_MS_MAX } from "../lib/simulation/scenario.ts";
import { EXCHANGES, FANOUT_MAX } from "./protocols/anti_entropy.ts";
import {
  PROTOCOL_INBOX_MAX,
  PROTOCOL_NAMES,
  formatProtocol,
  isAntiEntropy,
  type ProtocolChoice,
  withParameters,
} from "./protocols/choice.ts";
import { ROBOTS_PER_PROCESS_MAX } from "../lib/robot_list.ts";
import { CHUNK_BYTES_MAX, WORDS_MAX } from "./secret/split.ts";
import {
  type Bandwidth,
  BANDWIDTH_RANGE,
  bandwidthArgument,
  BANDWIDTHS_MAX,
  isBandwidth,
  parseBandwidths,
  DEFAULT_LATENCY,
  latencyArgument,
  SYNCHRONOUS_LATENCY,
} from "../lib/gossip/network.ts";
import { shellCommand } from "../lib/platform/shell_command.ts";

/** Maximum number of robots. Memory usually runs out first. */
export const ROBOTS_MAX = 10_000_000;

/**
 * The default number of words where one is too few: a stream needs many deliveries for its percentiles,
 * and many bugs appear only when a robot knows part of the secret.
 */
export const SEVERAL_WORDS = 64;

export type RunMode = "real" | "simulated";

/** A row of {@linkcode SETTINGS}. The name of a duration ends in `Ms`, which is its unit. */
export type Setting = {
  /** The option, such as `--some-name`. `run` also reads it from `HEARSAY_SOME_NAME`. */
  readonly flag: `--${string}`;
  /** The heading under which `--help` lists the option. */
  readonly group:
    | "Common options"
    | "Secret"
    | "Stream of words"
    | "Gossip"
    | "Network"
    | "More faults"
    | "Virtual time";
  readonly description: string;
  readonly default?: number | string | boolean;
  /** The default as `--help` states it, if a planner computes it instead of using `default`. */
  readonly defaultText?: string;
  /** The group, the range and the default of a real run, if they differ. */
  readonly real?: {
    readonly group?: "Secret";
    readonly range?: readonly [min: number, max: number];
    readonly default?: number | string;
    readonly defaultText?: string;
  };
  /** The only mode that has the setting. */
  readonly only?: RunMode;
  /** The names of the settings that cannot be given together with this one. */
  readonly conflicts?: readonly string[];
  /** Whether a list in `experiment` may contain `none`, because no other value turns it off. */
  readonly acceptsNone?: boolean;
  /** Whether a duration may also be a range, whose value is a text such as `5s..6s`. */
  readonly acceptsRange?: boolean;
  /**
   * The part of a run that is built from this setting and others. Without it, the setting is
   * **plain**: its value reaches `RunConfig` and `RobotScenario` unchanged, under its own name.
   */
  readonly partOf?:
    | "protocol"
    | "topology"
    | "secret"
    | "stream"
    | "network"
    | "message faults"
    | "faults"
    | "ending";
} & (
  | { readonly type: "integer" | "duration"; readonly range: readonly [min: number, max: number] }
  | { readonly type: "choice" | "name|file"; readonly names: readonly string[] }
  | { readonly type: "fraction" | "switch" | "text" | "file" | "latency" | "bandwidth" }
);

const FAULT_RATE = { group: "More faults", type: "fraction", partOf: "message faults" } as const;

export const SETTINGS = {
  robots: {
    flag: "--robots",
    group: "Common options",
    description: "number of robots",
    type: "integer",
    range: [1, ROBOTS_MAX],
    default: 10,
  },
  protocol: {
    flag: "--protocol",
    group: "Common options",
    description: `${PROTOCOL_NAMES.join(", ")}, or your own file; parameters follow colons, as in rumor:k=3`,
    type: "name|file",
    names: PROTOCOL_NAMES,
    default: "anti-entropy",
    partOf: "protocol",
  },
  topology: {
    flag: "--topology",
    group: "Common options",
    description: `${TOPOLOGY_NAMES.join(", ")}, or an edge list; parameters follow colons, as in tree:children=3 or edges.csv:largest=true`,
    type: "name|file",
    names: TOPOLOGY_NAMES,
    default: "complete",
    partOf: "topology",
  },
  loss: {
    ...FAULT_RATE,
    flag: "--loss",
    group: "Common options",
    description: "fraction of messages to drop",
  },
  killEveryMs: {
    flag: "--kill-every",
    group: "Common options",
    description: "kill a random robot at this interval",
    type: "duration",
    range: [1, DELAY_MS_MAX],
    acceptsNone: true,
    partOf: "faults",
  },
  seed: {
    flag: "--seed",
    group: "Common options",
    description: "random seed for the graph, shares, peers and faults",
    type: "text",
    default: "1",
    real: { defaultText: "random" },
  },
  secret: {
    flag: "--secret",
    group: "Secret",
    description: "text to split among the robots",
    type: "text",
    real: { defaultText: "a sample text" },
    conflicts: ["secretFile"],
    partOf: "secret",
  },
  secretFile: {
    flag: "--secret-file",
    group: "Secret",
    description: "read the secret from a text or binary file",
    type: "file",
    partOf: "secret",
  },
  words: {
    flag: "--words",
    group: "Common options",
    description: "generate a secret of n words, or n chunks with --chunk-bytes",
    type: "integer",
    range: [1, WORDS_MAX],
    default: 1,
    defaultText: `1, or ${SEVERAL_WORDS} in a stream or a swarm`,
    real: { group: "Secret", defaultText: `use the sample text, or ${SEVERAL_WORDS} in a stream` },
    conflicts: ["secret", "secretFile"],
    partOf: "secret",
  },
  chunkBytes: {
    flag: "--chunk-bytes",
    group: "Secret",
    description: "split into chunks of n bytes instead of words",
    type: "integer",
    range: [1, CHUNK_BYTES_MAX],
    defaultText: "4096 if your secret is binary or over 64 KiB",
    partOf: "secret",
  },
  copies: {
    flag: "--copies",
    group: "Secret",
    description: "number of robots that start with each word",
    type: "integer",
    range: [1, ROBOTS_MAX],
    default: 2,
    defaultText:
      "1 for a single word or a stream; otherwise 2, or 1 with fewer than three robots or one source; more if --sources needs them",
  },
  sources: {
    flag: "--sources",
    group: "Secret",
    description:
      "robots that may start with words: a count, names such as r1+r5-r7, or labels of the edge list",
    type: "text",
    defaultText: "all survivors",
  },
  publishEveryMs: {
    flag: "--publish-every",
    group: "Stream of words",
    description: "publish one word at this interval, and measure each delivery instead of a winner",
    type: "duration",
    range: [1, DAY_MS],
    defaultText: "all words exist at time zero",
    conflicts: ["secret", "secretFile"],
    partOf: "stream",
  },
  warmUpMs: {
    flag: "--warm-up",
    group: "Stream of words",
    description: "time before the first word, in which a protocol can choose its peers",
    type: "duration",
    range: [0, DAY_MS],
    default: 5000,
    partOf: "stream",
  },
  coolDownMs: {
    flag: "--cool-down",
    group: "Stream of words",
    description: "time from the last word to the end of the run",
    type: "duration",
    range: [1, DAY_MS],
    default: 5000,
    partOf: "stream",
  },
  gossipMs: {
    flag: "--gossip-interval",
    group: "Gossip",
    description: "time between gossip rounds",
    type: "duration",
    range: [1, 60_000],
    default: 100,
  },
  fanout: {
    flag: "--fanout",
    group: "Gossip",
    description: "the protocol's parameter for the number of peers contacted per round",
    type: "integer",
    range: [1, FANOUT_MAX],
    defaultText: "1",
    partOf: "protocol",
  },
  exchange: {
    flag: "--exchange",
    group: "Gossip",
    description: "anti-entropy's parameter for the direction of updates",
    type: "choice",
    names: EXCHANGES,
    defaultText: "push-pull",
    partOf: "protocol",
  },
  quietMs: {
    flag: "--quiet-period",
    group: "Gossip",
    description: "how long a robot with the whole secret must learn nothing new before it can win",
    type: "duration",
    range: [0, DAY_MS],
    default: 300,
    real: { default: 1000 },
  },
  waitForAll: {
    flag: "--wait-for-all",
    group: "Gossip",
    description: "continue until all robots have the secret",
    type: "switch",
    defaultText: "always, in a simulation",
    real: { defaultText: "end at the first win" },
    partOf: "ending",
  },
  timeoutMs: {
    flag: "--timeout",
    group: "Gossip",
    description: "time limit of the run",
    type: "duration",
    range: [1, VIRTUAL_MS_MAX],
    defaultText: "5,200 rounds of virtual time for ten robots with faults; 10m for a test file",
    real: {
      range: [1, DAY_MS],
      defaultText: "1m without progress, more for a large or slow run, 24h with --control",
    },
    partOf: "ending",
  },
  inboxMax: {
    flag: "--inbox-max",
    group: "Gossip",
    description: "maximum number of unread entries in an inbox",
    type: "integer",
    range: [1, PROTOCOL_INBOX_MAX],
    default: 1024,
    defaultText: `1024 with anti-entropy, otherwise ${PROTOCOL_INBOX_MAX}`,
  },
  robotsPerProcess: {
    flag: "--robots-per-process",
    group: "Gossip",
    description: "number of robots in each process; they pick their peers in blocks",
    type: "integer",
    range: [1, ROBOTS_PER_PROCESS_MAX],
    defaultText: "1",
    real: { defaultText: "1 if that fits, otherwise chosen automatically" },
  },
  ticks: {
    flag: "--ticks",
    group: "Gossip",
    description: "scheduler of real robots' rounds; only a timer can go below 10ms",
    type: "choice",
    names: ["bullmq", "timer"],
    default: "bullmq",
    only: "real",
  },
  latency: {
    flag: "--latency",
    group: "Network",
    description:
      "one-way latency: a value such as 50ms, a range such as 20ms..80ms from which each link gets a fixed value, a CSV matrix between regions, or edges for the weights of the edge list, in milliseconds",
    type: "latency",
    defaultText: latencyArgument(DEFAULT_LATENCY),
    real: { defaultText: "none added" },
    partOf: "network",
  },
  mbitPerSec: {
    flag: "--bandwidth",
    group: "Network",
    description:
      "limit of each robot's upload per second, such as 500kbit, 20Mbit or 1Gbit; 1Gbit+50Mbit gives equal blocks of robots their own limits",
    type: "bandwidth",
    defaultText: "unlimited",
    acceptsNone: true,
    partOf: "network",
  },
  duplicate: {
    ...FAULT_RATE,
    flag: "--duplicate",
    description: "fraction of messages to duplicate",
  },
  duplicateCount: {
    flag: "--duplicate-count",
    group: "More faults",
    description: "copies of a duplicated message, including the original",
    type: "integer",
    range: [2, DUPLICATE_COPIES_MAX + 1],
    default: 2,
    partOf: "message faults",
  },
  delayMs: {
    flag: "--delay",
    group: "More faults",
    description: "delay each message by one to two times this long",
    type: "duration",
    range: [0, DELAY_MS_MAX],
    partOf: "message faults",
  },
  corrupt: {
    ...FAULT_RATE,
    flag: "--corrupt",
    description: "fraction of messages to corrupt by changing one byte",
  },
  truncate: { ...FAULT_RATE, flag: "--truncate", description: "fraction of messages to truncate" },
  reorder: { ...FAULT_RATE, flag: "--reorder", description: "fraction of messages to reorder" },
  saturate: {
    ...FAULT_RATE,
    flag: "--saturate",
    description: "fraction of messages to reject as if the receiver's inbox were full",
  },
  crash: {
    flag: "--crash",
    group: "More faults",
    description: "fraction of robots that fail for good; the results concern the survivors",
    type: "fraction",
    partOf: "faults",
  },
  crashAtMs: {
    flag: "--crash-at",
    group: "More faults",
    description:
      "time at which the robots of --crash fail, or a range such as 5s..6s from which each seed draws it",
    type: "duration",
    acceptsRange: true,
    range: [0, DELAY_MS_MAX],
    default: 0,
    partOf: "faults",
  },
  faults: {
    flag: "--faults",
    group: "More faults",
    description: "fault plan in JSON; further plans and flags such as --loss add to it",
    type: "file",
    acceptsNone: true,
    partOf: "faults",
  },
  synchronous: {
    flag: "--synchronous",
    group: "Virtual time",
    description: `let all robots tick at the same moment, as in the round model; the default latency is then ${latencyArgument(SYNCHRONOUS_LATENCY)}`,
    type: "switch",
    default: false,
    only: "simulated",
  },
  deadlineMs: {
    flag: "--deadline",
    group: "Virtual time",
    description: "time allowed for convergence once there are no faults",
    type: "duration",
    range: [1, VIRTUAL_MS_MAX],
    defaultText: "enough for anti-entropy on the topology",
    only: "simulated",
    conflicts: ["timeoutMs"],
    partOf: "ending",
  },
  faultMs: {
    flag: "--fault-duration",
    group: "Virtual time",
    description: "end all faults at this time, and then require convergence within a deadline",
    type: "duration",
    range: [1, VIRTUAL_MS_MAX],
    defaultText: "faults last",
    only: "simulated",
    conflicts: ["timeoutMs"],
    acceptsNone: true,
    partOf: "ending",
  },
} as const satisfies Record<string, Setting>;

export type SettingName = keyof typeof SETTINGS;

/** The settings that a user has given. One that is absent or `undefined` has its default. */
export type SettingValues = { readonly [Name in SettingName]?: ValueOf<Name> | undefined };

/** The plain settings of a mode, or those that both modes have. Defaults have been applied. */
export type PlainSettings<Mode extends RunMode = never> = Pick<SettingValues, PlainName<Mode>> & {
  readonly [Name in PlainName<Mode> & NamesWith<{ default: unknown }>]: ValueOf<Name>;
};

/** The names of the rows that have the given columns. */
export type NamesWith<Columns> = {
  [Name in SettingName]: (typeof SETTINGS)[Name] extends Columns ? Name : never;
}[SettingName];

/** The rows that are neither part of something else nor only for another mode. */
type PlainName<Mode> = Exclude<
  SettingName,
  NamesWith<{ partOf: string } | { only: Exclude<RunMode, Mode> }>
>;

type ValueOf<Name extends SettingName> = {
  integer: number;
  duration: Name extends NamesWith<{ acceptsRange: true }>
    ? number | `${string}..${string}`
    : number;
  fraction: number;
  switch: boolean;
  choice: (typeof SETTINGS)[Name] extends { names: readonly (infer Choice)[] } ? Choice : never;
  "name|file": string;
  text: string;
  /** Several fault plans add up. */
  file: Name extends "faults" ? string | readonly string[] : string;
  latency: string;
  /** In Mbit/s, or a text such as `1Gbit+50Mbit` for equal blocks of robots. */
  bandwidth: number | `${string}+${string}`;
}[(typeof SETTINGS)[Name]["type"]];

export type NamedSetting = Setting & { readonly name: SettingName };

/** The names that an error gives to the settings and to the planners' options, for one kind of user. */
export type Spelling = Readonly<Record<SettingName | "seeds" | "coverage" | "swarm", string>>;

/** Builds a spelling from each name and its flag. */
export function spellingOf(spell: (name: string, flag: string) => string): Spelling {
  const own = ["seeds", "coverage", "swarm"].map((name) => ({ name, flag: `--${name}` }));
  const entries = [...listSettings(), ...own].map(({ name, flag }) => [name, spell(name, flag)]);
  return Object.fromEntries(entries) as Spelling;
}

export const FLAGS: Spelling = /* @__PURE__ */ spellingOf((_, flag) => flag);

/** Returns a row with its name, and with the default of the given mode. */
export function settingOf(name: SettingName, mode?: RunMode): NamedSetting {
  const row: Setting = SETTINGS[name];
  return { ...row, ...(mode === "real" && row.real), name };
}

/** Lists the settings of a mode, or all of them, in the order of the table. */
export function listSettings(mode?: RunMode): NamedSetting[] {
  return Object.keys(SETTINGS)
    .map((name) => settingOf(name as SettingName, mode))
    .filter(({ only = mode }) => mode === undefined || only === mode);
}

/** Copies the settings of a mode out of an object that has other properties too. */
export function pickSettings(source: SettingValues, mode: RunMode): SettingValues {
  const names: string[] = listSettings(mode).map(({ name }) => name);
  return Object.fromEntries(Object.entries(source).filter(([name]) => names.includes(name)));
}

/** Copies the plain settings of a mode out of `source`, and applies their defaults. */
export function plainSettings<Mode extends RunMode>(
  source: { readonly [Name in SettingName]?: unknown },
  mode: Mode,
): PlainSettings<Mode> {
  const entries = listSettings(mode)
    .filter(({ partOf }) => partOf === undefined)
    .map((setting) => [setting.name, source[setting.name] ?? setting.default]);
  return Object.fromEntries(
    entries.filter(([, value]) => value !== undefined),
  ) as PlainSettings<Mode>;
}

/** Returns the words that complete "it must be", and the check of a value against them. */
export function requirementOf(
  setting: Setting,
): [text: string, isMet: (value: unknown) => boolean] {
  switch (setting.type) {
    case "integer":
    case "duration": {
      const [min, max] = setting.range;
      const isMet = (value: unknown): boolean =>
        Number.isInteger(value) && isBetween(value, min, max);
      const text = `an integer from ${min} to ${max}`;
      if (!setting.acceptsRange) return [text, isMet];
      return [
        `${text}, or an ascending range within these limits, such as "5s..6s"`,
        (value) => durationBoundsMs(value)?.every(isMet) ?? false,
      ];
    }
    case "fraction":
      return ["a number from 0 to 1", (value) => isBetween(value, 0, 1)];
    case "bandwidth":
      return [
        `a number from ${BANDWIDTH_RANGE.join(" to ")}, or up to ${BANDWIDTHS_MAX} rates such as "1Gbit+50Mbit"`,
        (value) => isBandwidth(typeof value === "string" ? parseBandwidths(value) : [value]),
      ];
    case "choice":
      return [
        `one of ${setting.names.join(", ")}`,
        (value) => setting.names.includes(value as string),
      ];
    case "switch":
      return ["true or false", (value) => typeof value === "boolean"];
    default:
      return ["a string", (value) => typeof value === "string"];
  }
}

/**
 * Validates values against the table. They may come from a program that has no types.
 *
 * @throws UserError (exit code 2) if a setting is unknown, invalid or in conflict with another.
 */
export function checkSettings(values: SettingValues, mode?: RunMode): void {
  const settings = listSettings(mode);
  for (const [name, value] of Object.entries(values)) {
    const setting = settings.find((each) => each.name === name);
    if (!setting)
      throw new UserError(`a ${mode ? `${mode} ` : ""}run has no setting ${quote(name)}`, 2);
    if (value === undefined) continue;
    const [requirement, isMet] = requirementOf(setting);
    if (!(name === "faults" ? [value].flat() : [value]).every(isMet))
      throw new UserError(`${name} must be ${requirement}, got ${quote(value)}`, 2);
    const other = setting.conflicts?.find((each) => values[each as SettingName] !== undefined);
    if (other !== undefined) throw new UserError(`${name} cannot be used with ${other}`, 2);
  }
}

/** Returns the name of a setting's column in the CSV file of an experiment. */
export function settingColumn({ flag, type }: Setting): string {
  const unit = type === "duration" ? "_ms" : type === "bandwidth" ? "_mbit_per_sec" : "";
  return flag.slice(2).replaceAll("-", "_") + unit;
}

/** Formats a value as it is typed on the command line, or several fault plans as their sum. */
export function formatSetting(name: SettingName, value: SettingValues[SettingName]): string {
  if (value === undefined) return "none";
  if (SETTINGS[name].type === "bandwidth" && typeof value === "number")
    return bandwidthArgument(value);
  const isDuration = SETTINGS[name].type === "duration" && typeof value === "number";
  return isDuration ? durationArgument(value) : [value].flat().join(" + ");
}

/** Returns the value of a setting that accepts a range: a number if both bounds are equal. */
export function durationOrRange(minMs: number, maxMs: number): number | `${string}..${string}` {
  return minMs === maxMs ? minMs : `${durationArgument(minMs)}..${durationArgument(maxMs)}`;
}

/** Returns the value of the setting `mbitPerSec`. */
export function bandwidthSetting(rates: Bandwidth | undefined): SettingValues["mbitPerSec"] {
  return typeof rates === "object" ? (bandwidthArgument(rates) as `${string}+${string}`) : rates;
}

/** Reverses {@linkcode durationOrRange}. Returns `undefined` for a malformed or descending range. */
export function durationBoundsMs(value: unknown): [minMs: number, maxMs: number] | undefined {
  if (typeof value === "number") return [value, value];
  if (typeof value !== "string" || value.includes("...")) return undefined;
  const [minMs = NaN, maxMs = NaN, ...rest] = value.split("..").map((part) => parseDuration(part));
  return rest.length === 0 && minMs <= maxMs ? [minMs, maxMs] : undefined;
}

/** Converts settings to the words of a command line, such as `["--delay", "5ms"]`. */
export function settingArguments(values: SettingValues): string[] {
  return (Object.keys(values) as SettingName[]).flatMap((name) => {
    const value = values[name] ?? false;
    if (typeof value === "boolean") return value ? [SETTINGS[name].flag] : [];
    return [value].flat().flatMap((each) => [SETTINGS[name].flag, formatSetting(name, each)]);
  });
}

/** Returns the settings that select a protocol. The default needs only its two shorthands. */
export function protocolSettings(protocol: ProtocolChoice): SettingValues {
  return isAntiEntropy(protocol) ? protocol.parameters : { protocol: formatProtocol(protocol) };
}

/** Returns the option that runs an observed protocol with another length, for a hint. */
export function roundsOption(choice: ProtocolChoice, rounds: number, name = "--protocol"): string {
  return shellCommand(name, formatProtocol(withParameters(choice, { rounds })));
}

function isBetween(value: unknown, min: number, max: number): boolean {
  return typeof value === "number" && value >= min && value <= max;
}
