/**
 * Selects a protocol and its parameters. Anti-entropy, the default, is represented by `undefined`.
 *
 * @module
 */
import { InvalidValueError, isError } from "../../lib/errors.ts";
import { quote } from "../../lib/format.ts";
import { isObject } from "../../lib/json.ts";
import {
  joinParameters,
  type ParameterValues,
  resolveParameters,
} from "../../lib/gossip/parameters.ts";
import flood from "./flood.ts";
import lazyPush from "./lazy_push.ts";
import type { Protocol } from "./mod.ts";
import rumor from "./rumor.ts";

export const DEFAULT_PROTOCOL = "anti-entropy";

/** The built-in protocols other than the default. They use the same interface as a user's file. */
export const BUILT_IN_PROTOCOLS: Readonly<Record<string, Protocol>> = {
  rumor,
  flood,
  "lazy-push": lazyPush,
};

/**
 * The default `inboxMax` of a protocol other than anti-entropy, which may never repeat a message.
 * An inbox then fills up only in bytes, and that takes a message storm.
 */
export const PROTOCOL_INBOX_MAX = 1_000_000;

/** A protocol as Redis and replay files store it: without its code. */
export interface ProtocolChoice {
  /** The name of a built-in protocol, or the path that the user gave. */
  readonly name: string;
  /** All parameters, including those that have their default. */
  readonly parameters: ParameterValues;
  readonly promisesConvergence: boolean;
  /** The hash of the file, unless the protocol is built in. */
  readonly sha256?: string;
}

/** A compiled protocol file. */
export interface ProtocolModule {
  /** The file's path as it appears in stack traces. */
  readonly name: string;
  readonly sha256: string;
  /** Runs the file's top-level code with fresh variables, and returns its default export. */
  readonly evaluate: () => unknown;
}

/**
 * Validates a protocol and the parameters given for it.
 *
 * @param module The file, unless `name` is one of {@linkcode BUILT_IN_PROTOCOLS}.
 * @throws InvalidValueError with the reason, which does not name the protocol.
 */
export function chooseProtocol(
  name: string,
  given: ParameterValues,
  module?: ProtocolModule,
): ProtocolChoice {
  try {
    const protocol = checkProtocol(module ? module.evaluate() : BUILT_IN_PROTOCOLS[name]);
    const parameters = resolveParameters((protocol.parameters ?? {}) as ParameterValues, given);
    protocol.validate?.({ ...parameters });
    const { promisesConvergence } = protocol;
    return { name, parameters, promisesConvergence, ...(module && { sha256: module.sha256 }) };
  } catch (error) {
    throw new InvalidValueError(describeProtocolException(error, module));
  }
}

/** Returns the value of `--protocol` that selects `choice`. */
export function formatProtocol(choice: ProtocolChoice | undefined): string {
  return choice ? joinParameters(choice.name, choice.parameters) : DEFAULT_PROTOCOL;
}

/** Describes a thrown value in one line, with the innermost line of the user's file that ran. */
export function describeProtocolException(
  error: unknown,
  module: ProtocolModule | undefined,
): string {
  if (!isError(error)) return `it threw ${quote(error)}; throw an Error to see the line`;
  const message = error.message.split("\n", 1)[0] || error.name;
  if (module === undefined) return message;
  const frames = (error.stack ?? "").split(/\n +at /).slice(1);
  const frame = frames.find((text) => `(${text}`.includes(`(${module.name}:`));
  const line = /:(\d+):\d+\)?$/.exec(frame ?? "")?.[1];
  return line === undefined ? message : `${message} (${module.name}:${line})`;
}

/** @throws Error if `value` has a property that is not in `known`, which is most likely a typo. */
export function checkProperties(value: object, known: readonly string[], subject: string): void {
  for (const key in value) {
    if (!known.includes(key))
      throw new Error(`${subject} has the unknown property ${key}, expected ${known.join(", ")}`);
  }
}

function checkProtocol(value: unknown): Protocol {
  if (!isObject(value) || typeof value["start"] !== "function")
    throw new Error("its default export must be an object with a start function");
  checkProperties(value, ["promisesConvergence", "parameters", "validate", "start"], "it");
  const { promisesConvergence, parameters = {} } = value;
  if (typeof promisesConvergence !== "boolean")
    throw new Error(`promisesConvergence must be true or false, got ${quote(promisesConvergence)}`);
  if (!isObject(parameters))
    throw new Error(`parameters must be an object, got ${quote(parameters)}`);
  for (const [key, fallback] of Object.entries(parameters)) {
    if (typeof fallback !== "string" && typeof fallback !== "boolean" && !Number.isFinite(fallback))
      throw new Error(
        `the default of ${key} must be a finite number, a boolean or a string, got ${quote(fallback)}`,
      );
  }
  return value as unknown as Protocol;
}
