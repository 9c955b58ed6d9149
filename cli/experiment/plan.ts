/**
 * Expands the lists in the options of `hearsay experiment` into combinations. Each combination is
 * parsed and validated as a command line of `hearsay sim`, so that this command repeats its runs.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { Command, type Option } from "commander";
import { durationArgument, formatThousands } from "../../lib/format.ts";
import { PARAMETER_START, splitParameters } from "../../lib/gossip/parameters.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { Factor } from "../../lab/charts/summary.ts";
import { shellQuote } from "../../ui/terminal/printable.ts";
import { refuseInvalid, TOPOLOGY_NAMES } from "../shared/experiment_options.ts";
import { faultOptions } from "../shared/fault_flags.ts";
import {
  addScenarioOptions,
  checkRobotSweep,
  defaultTimeoutMs,
  type RobotRequest,
} from "../sim/request.ts";
import { DEFAULT_PROTOCOL, PROTOCOL_NAMES } from "../../robots/protocols/choice.ts";

/** Option values as the user would type them, by the option's name. A flag has the value `true`. */
export type OptionTexts = Readonly<Record<string, string | true | undefined>>;

/** One choice from each list. */
export interface Combination {
  /** The level of each factor, by the factor's name. */
  readonly levels: Readonly<Record<string, string>>;
  /** The cells of the CSV file that identify the combination, by column. */
  readonly cells: Readonly<Record<string, string | number | boolean>>;
  readonly options: OptionTexts;
  /** The options that `sim` needs. They give the size of a secret instead of its text. */
  readonly simOptions: OptionTexts;
  readonly request: RobotRequest;
}

export interface ExperimentPlan {
  readonly factors: readonly Factor[];
  /** The first factor changes least often. */
  readonly combinations: readonly Combination[];
}

/** No chart can show more combinations, so a larger product is most likely a mistake. */
const COMBINATIONS_MAX = 1000;

/** The value that omits an option, for those options that no other value turns off. */
const NONE = "none";
const ACCEPTS_NONE = new Set(["kill-every", "faults", "fault-duration"]);

/** The options that inject a fault unless they are 0. */
const FAULT_AMOUNTS = faultOptions()
  .map((option) => option.name())
  .filter((name) => name !== "duplicate-count");

/** The built-in values of the options that take parameters. */
const BUILT_IN: Readonly<Record<string, readonly string[]>> = {
  protocol: PROTOCOL_NAMES,
  topology: TOPOLOGY_NAMES,
};

/** The values that the user has listed for the options of a scenario. */
export class OptionLists {
  /** In the order of the command line. */
  readonly #lists = new Map<string, { option: Option; values: (string | true)[] }>();
  readonly #texts = new Map<string, string | true>();

  /** Adds the options of a scenario to `command`, and lets each take a list or be repeated. */
  constructor(command: Command) {
    for (const option of addScenarioOptions(command).options) {
      const name = option.name();
      if (name === "seed") continue;
      const parse = option.parseArg;
      if (parse !== undefined) {
        option.argParser((text) => {
          const values = splitList(name, text).filter((value) => !isNone(name, value));
          return values.map((value) => parse<unknown>(value, undefined))[0];
        });
      }
      command.on(`option:${name}`, (text: string | undefined) => this.#add(option, text));
    }
  }

  /** The options as they were given. */
  get texts(): OptionTexts {
    return Object.fromEntries(this.#texts);
  }

  /** @throws UserError (exit code 2) if any combination cannot be simulated. */
  async plan(flags: PlanFlags): Promise<ExperimentPlan> {
    const lists = [...this.#lists.values()];
    const count = lists.reduce((total, { values }) => total * values.length, 1);
    if (count > COMBINATIONS_MAX) {
      throw new UserError(
        `an experiment can have at most ${formatThousands(COMBINATIONS_MAX)} combinations, got ${formatThousands(count)}`,
        2,
      );
    }
    const axes = lists.flatMap(({ option, values }) => axesOf(option, values.map(String)));
    // A parameter may have the name of an option, or of another parameter.
    for (const axis of axes.filter((each) =>
      axes.some((other) => other !== each && other.name === each.name),
    ))
      axis.name = axis.column;
    const robots = await this.#sizeOfEdgeLists();
    const comparesFaults = lists.some(({ option, values }) =>
      values.some((value) => isFault(option.name(), value)),
    );
    const combinations: Combination[] = [];
    for (const values of product(lists.map((list) => list.values))) {
      const chosen = lists.map(({ option }, i) => [option.name(), values[i]!] as const);
      const texts = Object.fromEntries(chosen);
      const levelOf = (axis: Axis): string => axis.levelOf(String(texts[axis.option]));
      const levels = Object.fromEntries(axes.map((axis) => [axis.name, levelOf(axis)]));
      const options = {
        ...(robots && { robots }),
        ...Object.fromEntries(chosen.filter(([name, value]) => !isNone(name, value))),
      };
      const simulation = await checkCombination(levels, () =>
        checkSimulation(options, flags, comparesFaults),
      );
      const { base } = simulation.request.series;
      const cells = {
        robots: base.robots,
        protocol: DEFAULT_PROTOCOL.name,
        topology: TOPOLOGY_NAMES[0]!,
        words: base.words,
        copies: base.copies,
        ...Object.fromEntries(axes.map((axis) => [axis.column, levelOf(axis)])),
        ...Object.fromEntries(
          lists.flatMap(({ option }, i) =>
            option.name() === "secret" ? [] : [[columnOf(option), cellOf(option, values[i]!)]],
          ),
        ),
      };
      combinations.push({ levels, cells, options, ...simulation });
    }
    const factors = axes.map(({ name, levels, numbers }) => ({
      name,
      levels,
      ...(numbers.every(Number.isFinite) && { numbers }),
    }));
    return { factors, combinations };
  }

  #add(option: Option, text: string | undefined): void {
    const name = option.name();
    const earlier = this.#texts.get(name);
    if (earlier !== undefined && name === "secret")
      throw new UserError("--secret takes one value; to compare sizes, use --words", 2);
    const joined = text === undefined || (earlier === undefined ? text : `${earlier},${text}`);
    const values: (string | true)[] = joined === true ? [joined] : splitList(name, joined);
    if (values.includes("")) throw new UserError(`--${name} has an empty value`, 2);
    const cells = values.map((value) => cellOf(option, value));
    const repeated = values.find((_, i) => cells.indexOf(cells[i]!) < i);
    if (repeated !== undefined) throw new UserError(`--${name} lists ${repeated} twice`, 2);
    this.#texts.set(name, joined);
    this.#lists.set(name, { option, values });
  }

  /** Returns the size for generated graphs that are compared with an edge list, if there are any. */
  async #sizeOfEdgeLists(): Promise<string | undefined> {
    const topologies = this.#lists.get("topology")?.values.map(String) ?? [];
    const files = topologies.filter((text) => !TOPOLOGY_NAMES.includes(nameOf(text)));
    if (this.#lists.has("robots") || files.length === topologies.length) return undefined;
    const sizes = new Set<string>();
    for (const topology of files) {
      const { request } = await checkSimulation({ topology, words: "1" }, {});
      sizes.add(String(request.series.base.robots));
    }
    if (sizes.size <= 1) return [...sizes][0];
    throw new UserError(
      `cannot compare a generated topology with edge lists of different sizes: ${[...sizes].join(" and ")} nodes`,
      2,
    );
  }
}

/** Converts options to the words of a command line. */
export function argumentsOf(options: OptionTexts): string[] {
  return Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : value === true ? [`--${name}`] : [`--${name}`, value],
  );
}

export function formatCommand(invocation: string, options: OptionTexts): string {
  return [invocation, ...argumentsOf(options).map(shellQuote)].join(" ");
}

/** Replaces the text of a secret with its size, which gives the same simulation. */
export function hideSecret(options: OptionTexts, { series }: RobotRequest): OptionTexts {
  if (options["secret"] === undefined) return options;
  const { words, wordBytes } = series.base;
  return { ...options, secret: undefined, words: String(words), "chunk-bytes": String(wordBytes) };
}

/** Describes a combination: `robots 100, loss 0.3`. */
function describeLevels(levels: Combination["levels"]): string {
  return Object.entries(levels)
    .map((entry) => entry.join(" "))
    .join(", ");
}

/** Runs `check`, and adds the combination to the message of a `UserError`. */
export async function checkCombination<T>(
  levels: Combination["levels"],
  check: () => Promise<T>,
): Promise<T> {
  try {
    return await check();
  } catch (error) {
    if (!(error instanceof UserError) || describeLevels(levels) === "") throw error;
    throw new UserError(`with ${describeLevels(levels)}: ${error.message}`, error.exitCode);
  }
}

interface PlanFlags {
  readonly jobs?: number;
  readonly real?: boolean;
}

/** A factor, and the way in which it follows from the values of an option. */
interface Axis extends Required<Factor> {
  name: string;
  readonly option: string;
  readonly column: string;
  readonly levelOf: (value: string) => string;
}

/**
 * Validates a combination as `sim` would, and returns its options and request.
 *
 * @param comparesFaults Whether any combination of the experiment has faults.
 */
async function checkSimulation(
  options: OptionTexts,
  { jobs, real }: PlanFlags,
  comparesFaults = false,
): Promise<Pick<Combination, "simOptions" | "request">> {
  const simulated = { ...options };
  const check = (): Promise<RobotRequest> => {
    const command = addScenarioOptions(new Command());
    command.parseOptions(argumentsOf(simulated));
    command.setOptionValue("seeds", 1).setOptionValue("jobs", jobs);
    return checkRobotSweep(command, command.opts(), {});
  };
  const isDefaultGossip = Object.entries(BUILT_IN).every(
    ([name, [first]]) => nameOf(String(options[name] ?? first)) === first,
  );
  // `sim` refuses groups where they have no effect, but real robots may still need them.
  if (real && !isDefaultGossip) simulated["robots-per-process"] = undefined;
  if (comparesFaults && !Object.entries(options).some(([name, value]) => isFault(name, value))) {
    // The baseline has no faults to end. It needs as much time as the runs with faults get, because
    // faults would otherwise seem to help a slow protocol.
    simulated["fault-duration"] = undefined;
    if ((options["timeout"] ?? options["deadline"]) === undefined)
      simulated["timeout"] = durationArgument(defaultTimeoutMs((await check()).series.base));
  }
  const request = await check();
  return { request, simOptions: hideSecret(simulated, request) };
}

function isFault(name: string, value: OptionTexts[string]): boolean {
  if (name === "faults" || name === "kill-every") return value !== NONE;
  return FAULT_AMOUNTS.includes(name) && Number.parseFloat(String(value)) > 0;
}

function isNone(name: string, value: string | true): boolean {
  return value === NONE && ACCEPTS_NONE.has(name);
}

/** Splits an option's text at the commas that separate its values. */
function splitList(name: string, text: string): string[] {
  if (name === "secret" || (existsSync(nameOf(text)) && nameOf(text).includes(","))) return [text];
  const values: string[] = [];
  for (const piece of text.split(",")) {
    const last = values.at(-1);
    if (last !== undefined && continuesValue(name, last, piece.trim()))
      values[values.length - 1] += `,${piece}`;
    else values.push(piece.trim());
  }
  if (values.slice(1).some((value) => /^0\d\d/.test(value) && !existsSync(value)))
    throw new UserError(
      `cannot use --${name} ${text}: commas separate values, so write 1000 instead of 1,000`,
      2,
    );
  return name in BUILT_IN ? values.flatMap(expandParameters) : values;
}

/** Checks whether a comma is inside an inline fault plan, or in a parameter's list: `rumor:k=1,2`. */
function continuesValue(name: string, value: string, next: string): boolean {
  if (value.startsWith("{")) return value.split("{").length > value.split("}").length;
  if (!(name in BUILT_IN) || nameOf(value) === value) return false;
  const nextName = nameOf(next);
  const isFile =
    /\.[a-z]{2,}$|[/\\]/i.test(nextName) ||
    (Number.isNaN(Number(nextName)) && existsSync(nextName));
  return !isFile && !BUILT_IN[name]!.includes(nextName);
}

/** Expands `rumor:k=1,2` to `rumor:k=1` and `rumor:k=2`. */
function expandParameters(text: string): string[] {
  const [name = "", ...parameters] = text.split(PARAMETER_START);
  const lists = parameters.map((parameter) => {
    const key = parameter.slice(0, parameter.indexOf("=") + 1);
    return parameter
      .slice(key.length)
      .split(/,(?![\w-]+=)/)
      .map((value) => key + value.trim());
  });
  return product(lists).map((chosen) => [name, ...chosen].join(":"));
}

/** Returns a protocol or topology without its parameters. */
function nameOf(text: string): string {
  return text.split(PARAMETER_START, 1)[0]!;
}

/** Returns the factors of an option. If only parameters differ, each of those is a factor. */
function axesOf(option: Option, values: readonly string[]): Axis[] {
  const name = option.name();
  const shapes = new Set(values.map((value) => value.replaceAll(/=[^:]*/g, "")));
  if (values.length === 1) return [];
  if (!(name in BUILT_IN) || shapes.size > 1) {
    const numbers = values.map((value) => Number(cellOf(option, value)));
    return [
      {
        name,
        option: name,
        column: columnOf(option),
        levels: values,
        numbers,
        levelOf: (value) => value,
      },
    ];
  }
  const parametersOf = (value: string): Record<string, string> =>
    refuseInvalid(`the ${name} ${value}`, () => splitParameters(value).given);
  return Object.keys(parametersOf(values[0]!)).flatMap((key) => {
    const levelOf = (value: string): string => parametersOf(value)[key]!;
    const levels = [...new Set(values.map(levelOf))];
    const axis = {
      name: key,
      option: name,
      column: `${name}_${key}`,
      levels,
      numbers: levels.map(Number),
      levelOf,
    };
    return levels.length > 1 ? [axis] : [];
  });
}

function columnOf(option: Option): string {
  return option.name().replaceAll("-", "_") + (isDuration(option) ? "_ms" : "");
}

function cellOf(option: Option, value: string | true): string | number | boolean {
  if (value === true) return value;
  // pandas would leave rows with an empty cell out of its groups.
  if (isNone(option.name(), value)) return isDuration(option) ? Infinity : value;
  return option.parseArg?.<string | number>(value, "") ?? value;
}

function isDuration(option: Option): boolean {
  return option.attributeName().endsWith("Ms");
}

/** Returns every way to choose one item from each list. */
function product<T>(lists: readonly (readonly T[])[]): T[][] {
  return lists.reduce<T[][]>(
    (choices, list) => choices.flatMap((chosen) => list.map((item) => [...chosen, item])),
    [[]],
  );
}
