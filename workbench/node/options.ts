/**
 * Parses a node program's options from the command-line arguments after `--`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { stringifyJson } from "../../lib/json.ts";
import { HelpRequested, OptionsError } from "./options_error.ts";
import { durationArgument, parseDuration } from "../../lib/format.ts";
import { definitionLines } from "../../ui/terminal/wrap.ts";

/** The definition of a command-line option. */
export interface Option<T> {
  readonly defaultValue: T;
  /** The default value as it is typed on the command line. */
  readonly defaultText: string;
  /** Name of the value in help, for example `n`. */
  readonly placeholder: string;
  /**
   * Describes the accepted values in help and error messages, for example `an integer from 0 to 9`.
   */
  readonly expected: string;
  /** One-line help text. */
  readonly description: string;
  /** Parses a value, returning `undefined` if it is invalid. */
  readonly parse: (text: string) => T | undefined;
}

type Options = Readonly<Record<string, Option<unknown>>>;

export type Values<O extends Options> = {
  readonly [Name in keyof O]: O[Name] extends Option<infer T> ? T : never;
};

/** Defines an integer option from `min` to `max` inclusive. */
export function integerOption(
  defaultValue: number,
  min: number,
  max: number,
  description = "",
): Option<number> {
  return {
    defaultValue,
    defaultText: String(defaultValue),
    placeholder: "n",
    expected: `an integer from ${min} to ${max}`,
    description,
    parse: (text) => {
      const value = Number(text);
      const isValid = /^\d+$/.test(text) && value >= min && value <= max;
      return isValid ? value : undefined;
    },
  };
}

/** Defines an option such as `--epoch 470ms`, whose value is a whole number of milliseconds. */
export function durationOption(
  defaultMs: number,
  minMs: number,
  maxMs: number,
  description = "",
): Option<number> {
  return {
    defaultValue: defaultMs,
    defaultText: durationArgument(defaultMs),
    placeholder: "duration",
    expected: `a duration from ${durationArgument(minMs)} to ${durationArgument(maxMs)}`,
    description,
    parse: (text) => {
      const ms = parseDuration(text) ?? Number.NaN;
      return Number.isInteger(ms) && ms >= minMs && ms <= maxMs ? ms : undefined;
    },
  };
}

/** Defines an option with a fixed set of choices. The first is the default. */
export function oneOf<const W extends string>(
  choices: readonly [W, ...W[]],
  description = "",
): Option<W> {
  return {
    defaultValue: choices[0],
    defaultText: choices[0],
    placeholder: "name",
    expected: choices.join(" or "),
    description,
    parse: (text) => choices.find((choice) => choice === text),
  };
}

/**
 * Parses options that each take a value: `--epoch 470ms` or `--epoch=470ms`.
 *
 * @throws OptionsError if an option is unknown or invalid, or HelpRequested for `--help`.
 *
 * @example
 * ```ts
 * import { durationOption, parseOptions } from "./options.ts";
 * const options = { epoch: durationOption(470, 0, 60_000, "epoch interval") };
 * console.log(parseOptions(["--epoch", "100ms"], options).epoch); // 100
 * ```
 */
export function parseOptions<O extends Options>(args: readonly string[], options: O): Values<O> {
  if (args.includes("--help") || args.includes("-h")) throw new HelpRequested(formatHelp(options));
  const texts = rawValues(args, options);
  const read = Object.entries(options).map(([name, { defaultValue, expected, parse: valueOf }]) => {
    if (!texts.has(name)) return [name, defaultValue] as const;
    const text = texts.get(name);
    const value = text === undefined ? undefined : valueOf(text);
    if (
      value === undefined &&
      [`${text}ms`, `${text}s`].some((each) => valueOf(each) !== undefined)
    )
      throw new OptionsError(`--${name} needs a unit, such as ${text}ms or ${text}s`);
    if (value === undefined)
      throw new OptionsError(
        `--${name} must be ${expected}, got ${text === undefined ? "no value" : quoteIfNeeded(text)}`,
      );
    return [name, value] as const;
  });
  // The cast is safe because each value came from the parser of the option with the same name.
  return Object.fromEntries(read) as Values<O>;
}

/** Returns raw values by option name. A trailing option without a value maps to `undefined`. */
function rawValues(args: readonly string[], options: Options): Map<string, string | undefined> {
  const names = Object.keys(options);
  const { tokens } = parseArgs({
    // The launcher may have forwarded the `--` separator.
    args: args[0] === "--" ? args.slice(1) : [...args],
    options: Object.fromEntries(names.map((name) => [name, { type: "string" as const }])),
    // Disable the built-in validation so that all errors use our own format.
    strict: false,
    tokens: true,
  });
  const texts = new Map<string, string | undefined>();
  for (const token of tokens) {
    if (token.kind === "option" && Object.hasOwn(options, token.name))
      texts.set(token.name, token.value);
    else throw unknownArgumentError(args[token.index] ?? "", names);
  }
  return texts;
}

function unknownArgumentError(argument: string, names: readonly string[]): OptionsError {
  const known = names.map((name) => `--${name}`).join(" or ");
  const expected = known === "" ? "the program has no options" : `expected ${known}`;
  return new OptionsError(`unknown argument ${quoteIfNeeded(argument)}: ${expected}`);
}

/** Quotes a value that is empty or contains whitespace or special characters. */
function quoteIfNeeded(text: string): string {
  return /^[\w.,:=+-]+$/.test(text) ? text : stringifyJson(text);
}

/**
 * Formats the help text with option names on the left. The right column has each option's
 * description, accepted values and default.
 */
function formatHelp(options: Options): string {
  const rows = Object.entries(options).map(
    ([name, { description, expected, defaultText, placeholder, parse }]) => {
      const details = description === "" ? expected : `${description}: ${expected}`;
      // Show the default only if it is a valid value for the option. An invalid default is a
      // placeholder, meaning that the program chooses the value itself.
      const showsDefault = parse(defaultText) !== undefined;
      return [
        `--${name} <${placeholder}>`,
        showsDefault ? `${details} (default: ${defaultText})` : details,
      ] as const;
    },
  );
  const all = [...rows, ["-h, --help", "show this help"] as const];
  const width = Math.max(...all.map(([left]) => left.length));
  return all.flatMap(([left, right]) => definitionLines(left, right, width)).join("\n");
}
