/**
 * Expands lists of settings into the combinations and runs of an experiment. Each combination is
 * validated as `hearsay sim` would validate it, so that this command can repeat its runs.
 *
 * @module
 */
import { isFaultSetting } from "../../coordinator/settings/faults.ts";
import { resolveSettings, withoutLabels } from "../../coordinator/settings/resolve.ts";
import { formatThousands, parseDuration } from "../../lib/format.ts";
import { splitParameters, withoutParameters } from "../../lib/gossip/parameters.ts";
import { TOPOLOGY_NAMES } from "../../lib/gossip/topology.ts";
import { refuseInvalid, usageError } from "../../lib/platform/user_error.ts";
import {
  countSeeds,
  type SeedRange,
  parseSeeds,
  describeSeeds,
} from "../../lib/simulation/seeds.ts";
import { hasWinner, hasWords } from "../../robots/protocols/choice.ts";
import { redactRedisUrl } from "../../redis/url.ts";
import {
  checkSettings,
  FLAGS,
  formatSetting,
  type NamedSetting,
  pickSettings,
  settingArguments,
  type SettingName,
  settingColumn,
  settingOf,
  SETTINGS,
  type SettingValues,
  type Spelling,
} from "../../robots/settings.ts";
import { ownCommand } from "../../lib/platform/own_command.ts";
import { type Factor, TOTAL_NAMES } from "../charts/summary.ts";
import { defaultTimeoutMs, hasPeerBlocks, hideSecret, planSimulation } from "../sweep/plan.ts";
import { batchKeys, questionsOf } from "./journal.ts";
import { type RunBatch, TARGET_READINGS } from "./rows.ts";
import {
  type RealPlacement,
  type Combination,
  realSettings,
  hostedRobots,
  checkCombination,
} from "./combination.ts";

/** The values to compare, by setting. A value of `undefined` stands for the default. */
export type SettingLists = {
  readonly [Name in Exclude<SettingName, "seed">]?: readonly SettingValues[Name][];
};

export interface ExperimentOptions {
  readonly seeds: SeedRange;
  /** Fraction of the robots that must have the secret for a run to converge. @default 1 */
  readonly coverage?: number | undefined;
  /** If present, each combination also runs on real robots. */
  readonly real?: RealPlacement | undefined;
  /** Memory available to a simulation, in bytes. @default most of this machine's */
  readonly memoryBytes?: number | undefined;
  /** The names of the settings in an error, and of the factors. @default their flags */
  readonly names?: Spelling | undefined;
}

export interface ExperimentPlan {
  readonly factors: readonly Factor[];
  /** The first factor changes least often. */
  readonly combinations: readonly Combination[];
  readonly batches: readonly RunBatch[];
}

/** Enough for an interval of a few percent with most settings. */
export const SEEDS_DEFAULT = 10;

/** All rows are kept in memory, and take about 1 kB each. Their curves stay in the journal. */
export const RUNS_MAX = 200_000;

/** No chart can show more combinations, so a larger product is most likely a mistake. */
const COMBINATIONS_MAX = 1000;

/** @throws UserError (exit code 2) if a list is invalid, or any combination cannot be simulated. */
export function planExperiment(given: SettingLists, options: ExperimentOptions): ExperimentPlan {
  const { names = FLAGS } = options;
  const lists = Object.entries(given).map(([name, values]) => checkList(name, values, options));
  checkOptions(lists, options);
  const axes = lists.flatMap((list) => axesOf(list, names));
  // A parameter may have the name of an option, a measurement or another parameter.
  const byName = Map.groupBy(axes, ({ name }) => name);
  for (const axis of axes)
    if (byName.get(axis.name)!.length > 1 || TOTAL_NAMES.includes(axis.name))
      axis.name = axis.column;
  const robots = sizeOfEdgeLists(given);
  // A single word has one copy by default, so the copies would otherwise vary with the words.
  const hasOneCopy = given.words?.includes(1) && given.words.length > 1 && !given.sources;
  const shared = { ...(robots && { robots }), ...(hasOneCopy && { copies: 1 }) };
  const choices: SettingValues[] = product(
    lists.map(({ name, values }) => values.map((value) => [name, value] as const)),
  ).map((entries) => ({ ...shared, ...Object.fromEntries(entries) }));
  const comparesFaults = choices.some(hasFaults);
  const levelsOf = (settings: SettingValues): Combination["levels"] =>
    Object.fromEntries(axes.map((axis) => [axis.name, axis.levelOf(settings)]));
  const isObserved = areObserved(choices, levelsOf, names);
  const combinations = choices.map((settings): Combination => {
    const levels = levelsOf(settings);
    const simulation = checkCombination(levels, () =>
      planSimulation(simulatedSettings(settings, options, { comparesFaults, isObserved }), options),
    );
    const { base } = simulation.series;
    const listed = lists.filter(({ name }) => name !== "secret");
    const cells = {
      robots: base.robots,
      protocol: SETTINGS.protocol.default,
      topology: SETTINGS.topology.default,
      ...((hasWords(base) || given.words || given.sources) && {
        words: base.words,
        copies: base.copies,
      }),
      ...Object.fromEntries(axes.map((axis) => [axis.column, axis.levelOf(settings)])),
      ...Object.fromEntries(
        listed.map((list) => [settingColumn(list), cellOf(list, settings[list.name])]),
      ),
    };
    return { levels, cells, settings: withoutLabels(settings, base), simulation };
  });
  checkSameWords(combinations, names);
  if (options.coverage !== undefined) checkCoverageApplies(combinations[0]!, names);
  const factors = axes.map(({ name, levels, numbers }) => ({
    name,
    levels,
    ...(numbers.every(Number.isFinite) && { numbers }),
  }));
  return { factors, combinations, batches: batchesOf(combinations, given, options) };
}

/** Returns every way to choose one item from each list. */
export function product<T>(lists: readonly (readonly T[])[]): T[][] {
  return lists.reduce<T[][]>(
    (choices, list) => choices.flatMap((chosen) => list.map((item) => [...chosen, item])),
    [[]],
  );
}

type Value = SettingValues[SettingName];

type List = NamedSetting & { readonly values: readonly Value[] };

/** A factor, and the way in which it follows from the settings. */
interface Axis extends Required<Factor> {
  name: string;
  readonly column: string;
  readonly levelOf: (settings: SettingValues) => string;
}

function checkList(
  key: string,
  values: readonly Value[],
  { real, coverage = 1, names = FLAGS }: ExperimentOptions,
): List {
  if (!Array.isArray(values) || values.length === 0)
    throw usageError(`${key} needs a list with at least one value`);
  for (const value of values) checkSettings({ [key]: value });
  const setting = settingOf(key as SettingName);
  const { name, only } = setting;
  const flag = names[name];
  const texts = values.map((value) => formatSetting(name, value));
  const repeated = texts.find((text, i) => texts.indexOf(text) < i);
  const problem = [
    name === "secret" &&
      values.length > 1 &&
      `${flag} takes one value; to compare sizes, use ${names.words}`,
    name === "seed" && "an experiment takes a range of seeds instead of a list",
    texts.includes("") && `${flag} has an empty value`,
    values.includes(undefined) && !setting.acceptsNone && `${flag} has a missing value`,
    repeated && `${flag} lists ${repeated} twice`,
    only === "real" && !real && `cannot use ${flag} without --real`,
    only === "simulated" &&
      real &&
      `cannot use ${flag} with --real: only the simulator has this option`,
    name === "waitForAll" &&
      coverage < 1 &&
      `cannot use ${flag} with ${names.coverage} ${coverage}`,
  ].find(Boolean);
  if (problem) throw usageError(problem);
  return { ...setting, values };
}

function checkOptions(
  lists: readonly List[],
  { seeds, coverage = 1, real, names = FLAGS }: ExperimentOptions,
): void {
  const combinations = lists.reduce((total, { values }) => total * values.length, 1);
  const count = countSeeds(seeds);
  const problem = [
    !TARGET_READINGS.has(coverage) && `coverage must be 0.5, 0.9, 0.99 or 1, got ${coverage}`,
    !parseSeeds(describeSeeds(seeds)) && `seeds must be a range, got ${describeSeeds(seeds)}`,
    combinations > COMBINATIONS_MAX &&
      `an experiment can have at most ${formatThousands(COMBINATIONS_MAX)} combinations, got ${formatThousands(combinations)}`,
    count * combinations > RUNS_MAX &&
      `an experiment can have at most ${formatThousands(RUNS_MAX)} runs, got ${formatThousands(count * combinations)}; reduce ${names.seeds}`,
    (real?.realSeeds ?? 0) > count &&
      `--real-seeds must not exceed --seeds, got ${real?.realSeeds} and ${count}`,
  ].find(Boolean);
  if (problem) throw usageError(problem);
}

/** @throws UserError (exit code 2) if the runs do not end at a target coverage. */
function checkCoverageApplies({ simulation }: Combination, names: Spelling): void {
  const { base } = simulation.series;
  if (hasWinner(base)) return;
  const conflict = base.stream
    ? `${names.publishEveryMs}: ${names.coolDownMs} sets the end of the run`
    : `the protocol ${base.protocol.name}: its observer decides when a run ends`;
  throw usageError(`cannot use ${names.coverage} with ${conflict}`);
}

/** Returns the size for generated graphs that are compared with an edge list, if there are any. */
function sizeOfEdgeLists({ robots, topology: topologies = [] }: SettingLists): number | undefined {
  const files = topologies.filter((text) => !TOPOLOGY_NAMES.includes(withoutParameters(text!)));
  if (robots !== undefined || files.length === topologies.length) return undefined;
  const sizes = new Set(files.map((topology) => resolveSettings({ topology }, "simulated").robots));
  if (sizes.size <= 1) return [...sizes][0];
  throw usageError(
    `cannot compare a generated topology with edge lists of different sizes: ${[...sizes].join(" and ")} nodes`,
  );
}

/**
 * Checks whether any of the protocols has an observer.
 *
 * @throws UserError (exit code 2) if their runs are not measured in the same way.
 */
function areObserved(
  choices: readonly SettingValues[],
  levelsOf: (settings: SettingValues) => Combination["levels"],
  names: Spelling,
): boolean {
  const runs = Array.from(
    Map.groupBy(choices, ({ protocol }) => protocol),
    ([protocol, [first]]) =>
      checkCombination(levelsOf(first!), () => {
        const { publishEveryMs } = first!;
        return resolveSettings({ protocol, publishEveryMs }, "simulated", { names });
      }),
  );
  const observed = runs.find(({ protocol }) => protocol.isObserved)?.protocol;
  const other = runs.find(hasWinner)?.protocol;
  if (observed === undefined || other === undefined) return observed !== undefined;
  throw usageError(
    `cannot compare ${observed.name}, which has an observer, with ${other.name}, which has none: their runs end and are measured differently; use two experiments`,
  );
}

/** @throws UserError (exit code 2) if only some of the runs have words. */
function checkSameWords(combinations: readonly Combination[], names: Spelling): void {
  const runs = combinations.map(({ simulation }) => simulation.series.base);
  const withWords = runs.find(hasWords)?.protocol;
  const without = runs.find((run) => !hasWords(run))?.protocol;
  if (withWords === undefined || without === undefined) return;
  const remedy = without.sha256 === undefined ? "use two experiments" : `add ${names.words} 1`;
  throw usageError(
    `cannot compare ${withWords.name}, whose words are measured, with ${without.name}, whose words are not; ${remedy}`,
  );
}

/** @param comparesFaults Whether any combination of the experiment has faults. */
function simulatedSettings(
  given: SettingValues,
  { real, memoryBytes, names = FLAGS }: ExperimentOptions,
  { comparesFaults, isObserved }: { comparesFaults: boolean; isObserved: boolean },
): SettingValues {
  const settings = { ...pickSettings(given, "simulated") };
  const hasFixedLength = isObserved || settings.publishEveryMs !== undefined;
  // The simulator refuses groups where they have no effect, but real robots may still need them.
  if (real && !hasPeerBlocks(settings)) settings.robotsPerProcess = undefined;
  // If a simulation has a fixed length, a timeout concerns only the real runs.
  if (real && hasFixedLength) settings.timeoutMs = undefined;
  if (comparesFaults && !hasFaults(settings)) {
    // The baseline has no faults to end. It needs as much time as the runs with faults get, because
    // faults would otherwise seem to help a slow protocol.
    settings.faultMs = undefined;
    if (settings.deadlineMs === undefined && !hasFixedLength)
      settings.timeoutMs ??= defaultTimeoutMs(
        planSimulation(settings, { memoryBytes, names }).series.base,
      );
  }
  return settings;
}

/** Checks for a fault that has an effect. Two settings only adjust another fault. */
function hasFaults(settings: SettingValues): boolean {
  return Object.entries(settings).some(
    ([name, value]) =>
      Boolean(value) && isFaultSetting(name) && !["duplicateCount", "crashAtMs"].includes(name),
  );
}

function batchesOf(
  combinations: readonly Combination[],
  lists: SettingLists,
  options: ExperimentOptions,
): RunBatch[] {
  const { seeds: range, coverage = 1, real } = options;
  const seeds = Array.from({ length: countSeeds(range) }, (_, i) => range.first + i);
  const keysOf = batchKeys(coverage);
  return combinations.flatMap((combination): RunBatch[] => {
    const { series, settings } = combination.simulation;
    // The settings that an experiment adds by itself depend on its other combinations.
    const given = Object.fromEntries(
      Object.entries(combination.settings).filter(([name]) => name in lists),
    );
    const simulated: RunBatch = {
      combination,
      mode: "simulated",
      seeds,
      ...keysOf(series, settings),
      questions: questionsOf(given, series.base, [coverage, "simulated"]),
      command: ownCommand("sim", settingArguments(settings)),
    };
    if (real === undefined) return [simulated];
    const { run, redis, realSeeds } = real;
    const hosted = hostedRobots(combination, real);
    const hidden = hideSecret(realSettings(combination), series.base);
    const place = { "--hosted": hosted, "--run": run, "--again": run !== undefined };
    const command = ownCommand("run", settingArguments(hidden), place);
    const keys = keysOf(series, hidden, [run, hosted, redis && redactRedisUrl(redis)]);
    const questions = questionsOf(given, series.base, [coverage, "real"]);
    return [
      simulated,
      { combination, mode: "real", seeds: seeds.slice(0, realSeeds), ...keys, questions, command },
    ];
  });
}

/** Returns the factors of a list. If only parameters differ, each of those is a factor. */
function axesOf(list: List, names: Spelling): Axis[] {
  const { name, type, values } = list;
  if (values.length === 1) return [];
  const texts = values.map((value) => formatSetting(name, value));
  const textOf = (settings: SettingValues): string => formatSetting(name, settings[name]);
  const shapes = new Set(texts.map((text) => text.replaceAll(/=[^:]*/g, "")));
  if (type !== "name|file" || shapes.size > 1) {
    const numbers = values.map((value) =>
      type === "latency" ? (parseDuration(String(value)) ?? NaN) : Number(value),
    );
    const factor = names[name].replace(/^--/, "");
    return [{ name: factor, column: settingColumn(list), levels: texts, numbers, levelOf: textOf }];
  }
  const parametersOf = (text: string): Record<string, string> =>
    refuseInvalid(`the ${name} ${text}`, () => splitParameters(text).given);
  return Object.keys(parametersOf(texts[0]!)).flatMap((key) => {
    const levels = [...new Set(texts.map((text) => parametersOf(text)[key]!))];
    const levelOf = (settings: SettingValues): string => parametersOf(textOf(settings))[key]!;
    if (levels.length === 1) return [];
    return [{ name: key, column: `${name}_${key}`, levels, numbers: levels.map(Number), levelOf }];
  });
}

function cellOf({ name, type }: List, value: Value): string | number | boolean {
  if (typeof value === "object") return formatSetting(name, value);
  // pandas would leave rows with an empty cell out of its groups.
  return value ?? (type === "duration" || type === "bandwidth" ? Infinity : "none");
}
