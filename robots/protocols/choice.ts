/**
 * Selects a protocol and its parameters.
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
import { ANTI_ENTROPY, type AntiEntropyParameters } from "./anti_entropy.ts";
import flood from "./flood.ts";
import lazyPush from "./lazy_push.ts";
import type { Protocol } from "./mod.ts";
import rumor from "./rumor.ts";

/** The built-in protocols. All but anti-entropy have a `start` function, as a user's file does. */
export const BUILT_IN_PROTOCOLS: Readonly<Record<string, Omit<Protocol, "start">>> = {
  "anti-entropy": ANTI_ENTROPY,
  rumor,
  flood,
  "lazy-push": lazyPush,
};

export const PROTOCOL_NAMES: readonly string[] = Object.keys(BUILT_IN_PROTOCOLS);

/** Push-pull anti-entropy with one peer per round. */
export const DEFAULT_PROTOCOL: ProtocolChoice = chooseProtocol("anti-entropy", {});

/**
 * The default `inboxMax` of a protocol other than anti-entropy, which may never repeat a message.
 * An inbox then fills up only in bytes, and that takes a message storm.
 */
export const PROTOCOL_INBOX_MAX = 1_000_000;

/**
 * Rounds that a protocol without a promise has to stop in, once each component of a split graph has
 * converged. One that keeps asking for unreachable words then ends without a total cost.
 */
export const SPLIT_ROUNDS_MAX = 50;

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
    const protocol = module ? checkProtocol(module.evaluate()) : BUILT_IN_PROTOCOLS[name];
    if (protocol === undefined) throw new Error(`it is not one of ${PROTOCOL_NAMES.join(", ")}`);
    const parameters = resolveParameters((protocol.parameters ?? {}) as ParameterValues, given);
    protocol.validate?.({ ...parameters });
    const { promisesConvergence } = protocol;
    return { name, parameters, promisesConvergence, ...(module && { sha256: module.sha256 }) };
  } catch (error) {
    throw new InvalidValueError(describeProtocolException(error, module));
  }
}

/**
 * Checks for the built-in anti-entropy, as opposed to another protocol or a file of the same name.
 * It never becomes idle, repairs any loss, has flow control, and runs without a `ProtocolRunner`.
 */
export function isAntiEntropy(
  protocol: ProtocolChoice,
): protocol is ProtocolChoice & { readonly parameters: AntiEntropyParameters } {
  return protocol.name === "anti-entropy" && protocol.sha256 === undefined;
}

/** Returns `choice` with some of its parameters replaced. The new values are not validated. */
export function withParameters(choice: ProtocolChoice, changed: ParameterValues): ProtocolChoice {
  return { ...choice, parameters: { ...choice.parameters, ...changed } };
}

/** Returns the value of `--protocol` that selects `choice`. */
export function formatProtocol(choice: ProtocolChoice): string {
  return joinParameters(choice.name, choice.parameters);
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
