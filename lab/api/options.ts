/**
 * Converts the options of `hearsay/lab` for the planners, and their errors for the caller.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { isObject, stringifyJson } from "../../lib/json.ts";
import { checkOptionNames, checkOptions, checkValue, type OptionRule } from "../../lib/options.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { SEED_MAX, type SeedRange } from "../../lib/simulation/seeds.ts";
import {
  listSettings,
  type NamedSetting,
  type NamesWith,
  requirementOf,
  type SettingName,
  settingOf,
  type SettingValues,
  type Spelling,
  spellingOf,
} from "../../robots/settings.ts";
import { JOBS_MAX } from "../sweep/sweep.ts";

/**
 * The settings of `hearsay sim`, with the same defaults, except that a check has several words.
 * Durations are in milliseconds, and a file is a `file:` URL or a path from the working directory.
 * docs/lab/testing.md gives the flag of each.
 */
export interface LabSettings extends Omit<
  SettingValues,
  "seed" | "waitForAll" | NamesWith<{ only: "real" } | { type: "name|file" | "file" | "latency" }>
> {
  /** A built-in protocol or a file. Parameters follow colons, as in `rumor:k=3`. */
  readonly protocol?: string | URL | undefined;
  /** A generated graph, such as `tree:children=3`, or the file of an edge list. */
  readonly topology?: string | URL | undefined;
  /** A value such as `50ms`, a range such as `20ms..80ms` for the links, the file of a matrix, or `edges`. */
  readonly latency?: string | URL | undefined;
  /** A fault plan or its file. Settings such as `loss` add to it. */
  readonly faults?: FaultPlan | string | URL | undefined;
  /** The file that holds the secret. */
  readonly secretFile?: string | URL | undefined;
}

/** The options that both functions have, besides the settings. */
export interface LabOptions {
  /** The first seed, a non-negative integer. @default 1 */
  readonly seed?: number | undefined;
  /** Number of consecutive seeds. @default 10 in an experiment, and 100 in a check */
  readonly seeds?: number | undefined;
  /** Maximum number of worker threads. @default one per core */
  readonly jobs?: number | undefined;
  /** Ends the worker threads at once. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const COMMON_RULES: Record<keyof LabOptions, OptionRule> = {
  seed: integerRule(0, SEED_MAX),
  seeds: integerRule(1, SEED_MAX),
  jobs: integerRule(1, JOBS_MAX),
  signal: [
    "object",
    "an AbortSignal",
    (signal: Partial<AbortSignal> | null) => typeof signal?.throwIfAborted === "function",
  ],
};

/** The result of `typeof` for each type of setting. */
const VALUE_TYPES: Record<NamedSetting["type"], string> = {
  integer: "number",
  duration: "number",
  fraction: "number",
  bandwidth: "number",
  switch: "boolean",
  choice: "string",
  text: "string",
  file: "string",
  latency: "string",
  "name|file": "string",
};

/** The names of the settings in the errors of `hearsay/lab`. */
export const OPTION_NAMES: Spelling = spellingOf((name) => name);

/**
 * Validates the options that are not settings, and returns the settings in the caller's order.
 *
 * @throws InvalidTypeError or InvalidValueError if an option is unknown or invalid.
 */
export function splitOptions(
  options: object,
  ownRules: Readonly<Record<string, OptionRule>>,
): [SettingName, unknown][] {
  checkValue("options", options, ["object", "an object", isObject]);
  const rules = { ...COMMON_RULES, ...ownRules };
  // A simulation always waits for all robots.
  const names = listSettings("simulated")
    .map(({ name }) => name)
    .filter((name) => name !== "waitForAll");
  const realOnly = listSettings().find(
    ({ name }) => name in options && !names.some((each) => each === name),
  );
  if (realOnly)
    throw new InvalidValueError(`cannot use ${realOnly.name}: it affects only real robots`);
  checkOptionNames(options, [...new Set([...Object.keys(rules), ...names])]);
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  checkOptions(Object.fromEntries(given.filter(([name]) => name in rules)), rules);
  return given.filter(([name]) => !(name in rules)) as [SettingName, unknown][];
}

/**
 * Validates the value of a setting, and converts a URL or a fault plan to the text of its flag.
 *
 * @throws InvalidTypeError or InvalidValueError if it is invalid.
 */
export function toSettingValue(name: SettingName, value: unknown): unknown {
  const setting = settingOf(name);
  if (value === undefined && setting.acceptsNone) return undefined;
  const given = ["name|file", "file", "latency"].includes(setting.type)
    ? toPath(name, value)
    : value;
  if (name === "faults" && isObject(given)) return stringifyJson(given);
  if (name === "protocol" && (isObject(given) || typeof given === "function"))
    throw new InvalidTypeError(
      `protocol must be a name, a path or a file URL, because each robot loads the file for itself; instead of importing it, pass new URL("./my_protocol.ts", import.meta.url)`,
    );
  const isText = (setting.acceptsRange || name === "mbitPerSec") && typeof given === "string";
  const type = isText ? "string" : VALUE_TYPES[setting.type];
  return checkValue(name, given, [type, ...requirementOf(setting)]);
}

/** Converts a URL to a path, and returns anything else. @throws InvalidValueError unless it is a file URL. */
export function toPath<T>(name: string, value: T | URL): T | string {
  // `import.meta.resolve` returns its URL as a string.
  if (!(value instanceof URL || (typeof value === "string" && value.startsWith("file://"))))
    return value;
  const url = value.toString();
  try {
    return fileURLToPath(url);
  } catch {
    throw new InvalidValueError(`${name} must be the URL of a local file, got ${url}`);
  }
}

/** Returns the seeds to run. @throws InvalidValueError if the last one would be too large. */
export function seedsOf(options: LabOptions, defaultCount: number): SeedRange {
  const { seed = 1, seeds = defaultCount } = options;
  checkValue("seed", seed, integerRule(0, SEED_MAX - (seeds - 1)));
  return { first: seed, last: seed + (seeds - 1) };
}

/** Converts a command's usage error to an `InvalidValueError`, and returns any other error. */
export function toOptionError(error: unknown): unknown {
  return error instanceof UserError ? new InvalidValueError(error.message) : error;
}

function integerRule(min: number, max: number): OptionRule {
  const isValid = (value: number): boolean =>
    Number.isInteger(value) && value >= min && value <= max;
  return ["number", `an integer from ${min} to ${max}`, isValid];
}
