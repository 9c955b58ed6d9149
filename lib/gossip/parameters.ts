/**
 * Option values that consist of a name and parameters, such as `small-world:degree=6:rewire=0.2`.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { quote } from "../format.ts";

/** Parameters by name. */
export type ParameterValues = Readonly<Record<string, number | boolean | string>>;

/** Matches the colon before a parameter. */
export const PARAMETER_START: RegExp = /:(?=[\w-]+=)/;

/**
 * Splits an option's value. A colon that starts no parameter belongs to the name, as in `C:\a.ts`.
 *
 * @throws InvalidValueError if a parameter is repeated.
 */
export function splitParameters(text: string): { name: string; given: Record<string, string> } {
  const [name = "", ...parts] = text.split(PARAMETER_START);
  const given = new Map<string, string>();
  for (const part of parts) {
    const key = part.slice(0, part.indexOf("="));
    if (given.has(key)) throw new InvalidValueError(`the parameter ${key} is given twice`);
    given.set(key, part.slice(key.length + 1));
  }
  return { name, given: Object.fromEntries(given) };
}

/** Returns the name in an option's value. */
export function withoutParameters(text: string): string {
  return text.split(PARAMETER_START, 1)[0]!;
}

/** Returns the value that {@linkcode splitParameters} splits into `name` and `parameters`. */
export function joinParameters(name: string, parameters: ParameterValues): string {
  return [name, ...Object.entries(parameters).map(([key, value]) => `${key}=${value}`)].join(":");
}

/**
 * Overrides `defaults` with the given values, each converted to the type of its default.
 *
 * @throws InvalidValueError if a parameter is unknown or has the wrong type.
 */
export function resolveParameters<T extends ParameterValues>(
  defaults: T,
  given: ParameterValues,
): T {
  const entries = Object.entries(given).map(([key, value]) => {
    if (Object.hasOwn(defaults, key))
      return [key, convert(key, `${value}`, defaults[key])] as const;
    const known = Object.keys(defaults).join(" or ") || "no parameters";
    throw new InvalidValueError(`unknown parameter ${key}, expected ${known}`);
  });
  return { ...defaults, ...Object.fromEntries(entries) };
}

function convert(key: string, text: string, defaultValue: unknown): ParameterValues[string] {
  if (typeof defaultValue === "string") return text;
  if (typeof defaultValue === "boolean") {
    if (text === "true" || text === "false") return text === "true";
    throw new InvalidValueError(`${key} must be true or false, got ${quote(text)}`);
  }
  if (text.trim() !== "" && Number.isFinite(Number(text))) return Number(text);
  const hint = text.includes("=") ? "; separate parameters with colons" : "";
  throw new InvalidValueError(`${key} must be a number, got ${quote(text)}${hint}`);
}
