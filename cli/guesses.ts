/**
 * Explains the command lines that newcomers try, mostly for `run`, `sim` and `experiment`, and proposes
 * the one that they meant. Only a line that has been refused is examined, so no guess becomes an alias.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { extname } from "node:path";
import type { Command } from "commander";
import { nearest } from "../lib/nearest.ts";
import { durationArgument, parseDuration } from "../lib/format.ts";
import {
  joinParameters,
  type ParameterValues,
  splitParameters,
  withoutParameters,
} from "../lib/gossip/parameters.ts";
import { TOPOLOGY_DEFAULTS, TOPOLOGY_NAMES } from "../lib/gossip/topology.ts";
import { isObject } from "../lib/json.ts";
import { ownCommand } from "../lib/platform/own_command.ts";
import { needsStream, PROTOCOL_NAMES, type ProtocolChoice } from "../robots/protocols/choice.ts";
import {
  callWithTimeout,
  compileProtocol,
  LOAD_TIMEOUT_MS,
  loadProtocol,
} from "../robots/protocols/compile.ts";
import { readProtocolFile } from "../robots/protocols/read_file.ts";
import { listSettings, type NamedSetting, SETTINGS, settingOf } from "../robots/settings.ts";
import { splitList } from "./experiment/lists.ts";

/** The command that each first word stands for. */
const COMMANDS = new Map([
  ["run", "run"],
  ["start", "run"],
  ["sim", "sim"],
  ["simulate", "sim"],
  ["simulation", "sim"],
  ["experiment", "experiment"],
]);

/** The commands that have `--compat`, whose opposite needs no option. */
const CHECKING_COMMANDS = ["test", "glomers", "check"];

/** The names that other tools and papers have for an option. */
const SYNONYMS = new Map([
  ["--nodes", "--robots"],
  ["--node-count", "--robots"],
  ["--peers", "--robots"],
  ["-n", "--robots"],
  ["--algorithm", "--protocol"],
  ["--graph", "--topology"],
  ["--drop", "--loss"],
  ["--runs", "--seeds"],
  ["--trials", "--seeds"],
]);

/** The options that need more than another name. Each function edits the line and returns advice. */
const REWRITES = new Map<string, (line: Line, option: GivenOption) => string | Promise<string>>([
  ["--rounds", rewriteRounds],
  ["--partition", rewritePartition],
  ["--out", rewriteOut],
  ["--output", rewriteOut],
  ["--csv", rewriteOut],
]);

const HELP_FLAGS = ["-h", "--help"];

/** A proposed partition heals after 20 rounds of the default length, so that the run can converge. */
const PARTITION_MS = 2000;

/** Returns a new instance of a command. */
type LoadCommand = (name: string) => Promise<Command>;

interface GivenOption {
  flag: string;
  value?: string | undefined;
  /** The operands between this option and the next one. */
  operands?: string[];
}

/** A command line that is being corrected. */
interface Line {
  command: Command;
  options: GivenOption[];
  /** The arguments that are not options, such as a test file. */
  operands: string[];
  readonly load: LoadCommand;
}

/**
 * Returns an error message for a refused command line, or `undefined` if it has no known mistake.
 * The message ends with the corrected command, if its options are valid.
 *
 * @throws UserError (exit code 2) if a number has a comma as its thousands separator.
 * @throws InvalidValueError if a parameter is repeated.
 */
export async function explainGuess(
  [word = "", ...args]: readonly string[],
  load: LoadCommand,
): Promise<string | undefined> {
  if (word === "playground")
    return "'playground' takes no arguments: choose the protocol and its settings in the page";
  if (CHECKING_COMMANDS.includes(word) && hasStrictFlag(args))
    return `unknown option '--strict': '${word}' is strict by default, so omit it; --compat gives the verdict of the original checkers`;
  if (word === "scores" && args.includes("--no-get-updates"))
    return "unknown option '--no-get-updates': a browser can no longer update a score with GET, so omit it";
  // No command has a dot in its name, so no command is mistaken for a file.
  const isProtocol =
    PROTOCOL_NAMES.includes(withoutParameters(word)) ||
    (word.includes(".") && exportsProtocol(withoutParameters(word)));
  const name = isProtocol ? "sim" : COMMANDS.get(word);
  if (name === undefined) return undefined;
  const line = parseLine(await load(name), isProtocol ? [word, ...args] : args, load);
  const empty = line.options.find(({ value = "" }) => hasOption(line.command, value));
  if (empty !== undefined) return `${empty.flag} needs a value, got the flag "${empty.value}"`;
  const problems = name === word ? [] : [`unknown command '${word}': use '${name}'`];
  for (const operand of line.operands) {
    const option = optionForOperand(line, operand);
    if (option === undefined) continue;
    line.operands = line.operands.filter((each) => each !== operand);
    const given = line.options.findLast(({ flag }) => flag === option.flag);
    if (given === undefined) line.options.unshift(option);
    else given.value = `${given.value?.replace(/,$/, "")},${option.value}`;
    problems.push(`cannot use ${operand} as an argument: pass it to ${option.flag}`);
  }
  const [file = ""] = line.operands;
  if (hasTestFile(line) && !existsSync(file))
    return `cannot load the test ${file}: no such file; to simulate a protocol, pass its name or file to --protocol`;
  // Each step needs the earlier ones to be complete: `--algorithm` decides what `--rounds` means.
  for (const correct of hasTestFile(line) ? [correctForTest] : [rename, moveToParameter, rewrite])
    for (const option of line.options.filter(({ flag }) => !hasOption(line.command, flag))) {
      const { flag } = option;
      const advice = await correct(line, option);
      if (advice !== undefined) problems.push(`unknown option '${flag}': ${advice}`);
    }
  const list =
    hasTestFile(line) || line.command.name() === "experiment" ? undefined : findList(line);
  if (list !== undefined)
    problems.push(
      `${list.flag} takes one value in '${name}': compare several with ${await switchToExperiment(line)}`,
    );
  if (problems.length === 0) return undefined;
  return [...problems, ...(await propose(line))].join("; ");
}

/** Ignores the arguments after `--`, which belong to the nodes. */
function hasStrictFlag(args: readonly string[]): boolean {
  return args.find((arg) => /^--(strict(=.*)?)?$/.test(arg))?.startsWith("--strict") === true;
}

function parseLine(command: Command, args: readonly string[], load: LoadCommand): Line {
  const line: Line = { command, options: [], operands: [], load };
  const words = [...args];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, flag, value] = /^(-[^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (flag === undefined) {
      line.operands.push(word);
      line.options.at(-1)?.operands?.push(word);
    } else if (flag !== "--") {
      const [next = "-"] = words;
      const takesNext =
        command.options.find(({ long }) => long === flag)?.required ??
        (!next.startsWith("-") && (SYNONYMS.has(flag) || !PROTOCOL_NAMES.includes(next)));
      const text = value ?? (takesNext ? words.shift() : undefined);
      line.options.push({ flag, value: text, operands: [] });
    }
  }
  return line;
}

/** Returns the option that a bare word is a value of. A file is judged by its content. */
function optionForOperand(line: Line, operand: string): GivenOption | undefined {
  const name = withoutParameters(operand).split(",", 1)[0]!;
  if (existsSync(name) && !PROTOCOL_NAMES.includes(name))
    return exportsProtocol(name) ? { flag: "--protocol", value: operand } : undefined;
  // A value may continue a list that has spaces, as in "--loss 0 0.2".
  const { flag = "" } = line.options.find(({ operands }) => operands?.includes(operand)) ?? {};
  if (/^\.?\d/.test(name) && findList({ ...line, options: [{ flag, value: `${name},${name}` }] }))
    return { flag, value: operand };
  if (/^[\d,]+$/.test(operand)) return { flag: "--robots", value: operand };
  if (TOPOLOGY_NAMES.includes(name)) return { flag: "--topology", value: operand };
  const protocol = nearest(name, PROTOCOL_NAMES);
  if (protocol === undefined) return undefined;
  return { flag: "--protocol", value: protocol + operand.slice(name.length) };
}

/** Checks whether a file's default export has a `start` function, even if it has other mistakes. */
function exportsProtocol(path: string): boolean {
  const exported = attempt(() =>
    callWithTimeout(compileProtocol(readProtocolFile(path)).evaluate, LOAD_TIMEOUT_MS),
  );
  return isObject(exported) && typeof exported["start"] === "function";
}

async function correctForTest(line: Line, option: GivenOption): Promise<string | undefined> {
  if (REWRITES.get(option.flag) === rewriteOut)
    return "a test prints its results with --json, and writes only a failure's replay file, which --save-failure names";
  if (SYNONYMS.get(option.flag) === "--seeds") return rename(line, option);
  const isSetting = SYNONYMS.has(option.flag) || REWRITES.has(option.flag);
  return isSetting
    ? "a test file chooses its own hosts, faults and length"
    : nameOwners(line, option);
}

function rename({ command }: Line, option: GivenOption): string | undefined {
  const flag = SYNONYMS.get(option.flag);
  if (flag === undefined || !hasOption(command, flag)) return undefined;
  option.flag = flag;
  return `use ${flag}`;
}

/** Handles an option that names a parameter of the chosen protocols or topologies, such as `--k`. */
function moveToParameter(line: Line, option: GivenOption): string | undefined {
  const key = option.flag.slice(2).replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  if (option.value === undefined || (key === "rounds" && isStream(line))) return undefined;
  const parameter = { [key]: option.value };
  for (const name of ["protocol", "topology"] as const) {
    const owner = line.options.findLast(({ flag }) => flag === SETTINGS[name].flag);
    if (owner?.value === undefined) continue;
    const choices = splitList(settingOf(name), owner.value).map(splitParameters);
    if (!choices.every((choice) => Object.hasOwn(parametersOf(name, choice.name), key))) continue;
    owner.value = choices
      .map((choice) => joinParameters(choice.name, { ...choice.given, ...parameter }))
      .join();
    line.options = line.options.filter((each) => each !== option);
    return `it is a parameter of the ${name}, written as :${key}=${option.value}`;
  }
  return undefined;
}

async function rewrite(line: Line, option: GivenOption): Promise<string | undefined> {
  return (REWRITES.get(option.flag) ?? nameOwners)(line, option);
}

/** Names the other commands that have an option. */
async function nameOwners(
  { command, load }: Line,
  given: GivenOption,
): Promise<string | undefined> {
  const flag = SYNONYMS.get(given.flag) ?? given.flag;
  if (flag === "--report") return `'${command.name()}' writes an HTML report without being asked`;
  const commands = await Promise.all([...new Set(COMMANDS.values())].map(load));
  const owners = commands.filter((each) => hasOption(each, flag)).map((each) => `'${each.name()}'`);
  return owners.length > 0 ? `${flag} is an option of ${owners.join(" and ")}` : undefined;
}

/** Handles `--rounds` for a run that has no such parameter. */
function rewriteRounds(line: Line, option: GivenOption): string {
  if (isStream(line)) return "--words and --cool-down set the length of a stream";
  const intervalMs = parseDuration(
    valueOf(line, "--gossip-interval") ?? `${SETTINGS.gossipMs.default}ms`,
  );
  const timesMs = (option.value ?? "").split(",").map((rounds) => Number(rounds) * intervalMs!);
  const hasObserver = protocolNames(line).some((name) => protocolOf(name)?.isObserved);
  if (!hasObserver && timesMs.every((ms) => ms > 0))
    Object.assign(option, { flag: "--timeout", value: timesMs.map(durationArgument).join() });
  return "a protocol with an observer takes a parameter, as in --protocol push-sum:rounds=50, and any other runs until it is done or reaches --timeout";
}

function rewritePartition(line: Line, option: GivenOption): string {
  // As in "r1,r2/r3-r5". Any other value, or none, gets two random halves.
  const groups = option.value?.split(/[/|:;]/).map((group) => group.split(/[,+]/));
  const isNamed = groups?.flat().every((robot) => /^r\d+(-r\d+)?$/.test(robot));
  const rule = isNamed ? { kind: "partition", groups } : { kind: "halves" };
  // A partition during the warm-up of a stream would meet no word.
  const warmUp = valueOf(line, "--warm-up") ?? `${SETTINGS.warmUpMs.default}ms`;
  const afterMs = isStream(line) ? parseDuration(warmUp) : undefined;
  const untilMs = (afterMs ?? 0) + PARTITION_MS;
  const value = JSON.stringify({ rules: [{ ...rule, afterMs, untilMs }] });
  if (valueOf(line, "--faults") === undefined) Object.assign(option, { flag: "--faults", value });
  return "a partition is a rule in the plan of --faults (see docs/robots/faults.md)";
}

/** Chooses the output of `sim` that suits the extension of the file. */
async function rewriteOut(line: Line, option: GivenOption): Promise<string> {
  if (line.command.name() !== "sim") {
    option.flag = "--out";
    return `use --out${line.command.name() === "run" ? ", which writes the reconstructed secret" : ""}`;
  }
  const extension = extname(option.value ?? "").toLowerCase();
  if (extension === ".html") option.flag = "--report";
  const advice =
    "'sim' prints its results with --json, and writes a page with --report, an observer's CSV with --curve, and a failure's replay file with --save-failure";
  if (extension !== ".csv") return advice;
  const isSingleRun = valueOf(line, "--seeds") === undefined && findList(line) === undefined;
  const hasCurve = isSingleRun && protocolNames(line).some((name) => protocolOf(name)?.isObserved);
  option.flag = hasCurve ? "--curve" : "--out";
  return hasCurve
    ? advice
    : `${advice}; for a CSV of results, use ${await switchToExperiment(line)}`;
}

/** Returns the first option that `experiment` would read as several values. */
function findList({ command, options }: Line): GivenOption | undefined {
  return options.find(({ flag, value }) => {
    const setting = listSettings().find((each) => each.flag === flag);
    if (!setting || value === undefined || !isListable(setting, value)) return false;
    const values = splitList(setting, value);
    const { parseArg = String } = command.options.find(({ long }) => long === flag) ?? {};
    // A decimal comma, as in "--loss 0,2", is better explained by the option's own error.
    const isValid = (text: string): boolean =>
      text === "none" || attempt(() => parseArg(text, undefined)) !== undefined;
    return values.length > 1 && values.every(isValid);
  });
}

/** Excludes the values in which a comma means something else. */
function isListable({ name }: NamedSetting, value: string): boolean {
  if (name === "sources") return /^[\d\s,]+$/.test(value);
  if (name === "protocol") return protocolOf(value) === undefined;
  return name !== "seed" && name !== "secret";
}

/** Moves the line to `experiment`, and describes that command along with the options that it lacks. */
async function switchToExperiment(line: Line): Promise<string> {
  const { command: source } = line;
  const isReal = source.name() === "run";
  line.command = await line.load("experiment");
  // The --out of `run` is the secret, but that of `experiment` is a table.
  const lacks = (flag: string): boolean =>
    hasOption(source, flag) && (flag === "--out" || !hasOption(line.command, flag));
  const omitted = line.options.map(({ flag }) => flag).filter(lacks);
  line.options = line.options.filter(({ flag }) => !lacks(flag));
  if (isReal) line.options.push({ flag: "--real" });
  return `'experiment'${omitted.length > 0 ? `, without ${omitted.join(" and ")}` : ""}`;
}

/** Returns the corrected command as the end of a message, or nothing if it would not parse either. */
async function propose(line: Line): Promise<string[]> {
  if (isStream(line) && valueOf(line, "--publish-every") === undefined)
    line.options.push({ flag: "--publish-every", value: "100ms" });
  const args = line.options.flatMap(({ flag, value }) => {
    // Error messages end up in logs, which must not reveal these values.
    if (flag === "--secret") return [flag, "YOUR_SECRET"];
    if (flag === "--redis" && /[@?]/.test(value ?? "")) return [flag, "YOUR_REDIS_URL"];
    return value === undefined ? [flag] : [flag, value];
  });
  args.unshift(...line.operands);
  const withoutHelp = args.filter((word) => !HELP_FLAGS.includes(word));
  const parser = line.command.action(() => {});
  if (attempt(() => parser.parse(withoutHelp, { from: "user" })) === undefined) return [];
  return [`try: ${ownCommand(parser.name(), args)}`];
}

function hasTestFile({ command, operands }: Line): boolean {
  return command.name() === "sim" && operands.length > 0;
}

function hasOption(command: Command, flag: string): boolean {
  return command.options.some(({ long }) => long === flag);
}

function valueOf({ options }: Line, flag: string): string | undefined {
  return options.findLast((option) => option.flag === flag)?.value;
}

function isStream(line: Line): boolean {
  const isNeeded = protocolNames(line).some((name) => needsStream(protocolOf(name) ?? { name }));
  return isNeeded || valueOf(line, "--publish-every") !== undefined;
}

function protocolNames(line: Line): string[] {
  const text = valueOf(line, "--protocol") ?? SETTINGS.protocol.default;
  return splitList(settingOf("protocol"), text).map(withoutParameters);
}

function parametersOf(setting: "protocol" | "topology", name: string): ParameterValues {
  if (setting === "protocol") return protocolOf(name)?.parameters ?? {};
  return TOPOLOGY_DEFAULTS[name as keyof typeof TOPOLOGY_DEFAULTS] ?? {};
}

/** Loads a value of `--protocol`. Returns `undefined` if it is not a valid protocol. */
function protocolOf(text: string): ProtocolChoice | undefined {
  return attempt(() => {
    const { name, given } = splitParameters(text);
    return loadProtocol(
      name,
      given,
      PROTOCOL_NAMES.includes(name) ? undefined : readProtocolFile(name),
    );
  });
}

/** Returns `undefined` instead of throwing. The command reports such an error once it gets that far. */
function attempt<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch {
    return undefined;
  }
}
