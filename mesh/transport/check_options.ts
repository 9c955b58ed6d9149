/**
 * Validation of options, shared by the mesh and the HTTP transport.
 *
 * @module
 */
import { isUint8Array } from "node:util/types";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { quote } from "../../lib/format.ts";
import { checkArray, checkOptionTypes, describeType } from "../base/values.ts";
import type { DatagramTransportOptions } from "./datagrams/datagram_transport.ts";

export type NumberLimits = readonly [min: number, max: number];

/**
 * Allowed range for durations. One hour is ample and well below the 24-day limit of Node timers.
 */
export const DURATION_LIMITS_MS: NumberLimits = [1, 3_600_000];

const RETRY_OPTION_LIMITS: Readonly<Record<string, NumberLimits>> = {
  firstTimeoutMs: DURATION_LIMITS_MS,
  timeoutMsMax: DURATION_LIMITS_MS,
  timeoutMsMin: DURATION_LIMITS_MS,
  retriesMax: [0, 1000],
};

export function checkKeysAndRetry({ keys = [], retry = {} }: DatagramTransportOptions): void {
  checkArray("keys must be an array of strings or Uint8Arrays", keys, isKey);
  if (typeof retry !== "object" || retry === null)
    throw new InvalidTypeError(`retry must be an object, got ${describeType(retry)}`);
  checkNumbers(retry, RETRY_OPTION_LIMITS);
  checkNames(retry, Object.keys(RETRY_OPTION_LIMITS));
}

export function throwInvalid(requirement: string, value: unknown): never {
  throw new InvalidValueError(`${requirement}, got ${quote(value)}`);
}

export function checkNames(options: object, names: readonly string[]): void {
  checkOptionTypes(options, Object.fromEntries(names.map((name) => [name, "any"])));
}

export function checkNumbers(
  options: object,
  limits: Readonly<Record<string, NumberLimits>>,
): void {
  for (const [name, [min, max]] of Object.entries(limits)) {
    const value: unknown = (options as Record<string, unknown>)[name] ?? min;
    if (typeof value !== "number")
      throw new InvalidTypeError(`${name} must be a number, got ${describeType(value)}`);
    const isValid = value >= min && value <= max;
    if (!isValid) throwInvalid(`${name} must be a number from ${min} to ${max}`, value);
  }
}

function isKey(key: unknown): boolean {
  return typeof key === "string" || isUint8Array(key);
}
