/**
 * Parsers for option values. Each rejects invalid input with a one-line message.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { InvalidArgumentError } from "commander";
import { isRobotId, type RobotId } from "../../lib/ids.ts";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;

export function integerInRange(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^[+-]?\d+$/.test(text.trim()) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Expected an integer from ${min} to ${max}.`);
  };
}

export function numberInRange(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = DECIMAL.test(text.trim()) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Expected a number from ${min} to ${max}.`);
  };
}

/** Parses a fraction from 0 to 1. */
export const rate = numberInRange(0, 1);

export const PORT_MAX = 65_535;

export interface Address {
  /**
   * Host name or IP address, without the brackets around an IPv6 address. An empty string means all
   * interfaces.
   */
  readonly host: string;
  readonly port: number;
}

/** Parses an address such as `localhost:8081`, `[::1]:8081` or `:8081`. */
export function address(text: string): Address {
  const [, host = "", port = ""] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (port !== "" && Number(port) <= PORT_MAX) return { host, port: Number(port) };
  throw new InvalidArgumentError("Expected host:port.");
}

/** Formats an address as `host:port`, with brackets around an IPv6 address. */
export function formatAddress({ host, port }: Address): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

export function runName(text: string): RunName {
  if (isRunName(text)) return text;
  throw new InvalidArgumentError(
    'A run name must be 1 to 64 characters long and begin with a letter or digit. It may contain only letters, digits, "_", "." and "-".',
  );
}

/**
 * Validates a host name. The name is used in logs and in process identifiers of the form
 * `<host name>/<pid>/<token>`.
 */
export function hostName(text: string): string {
  if (/^[^/\p{Cc}]{1,255}$/u.test(text)) return text;
  throw new InvalidArgumentError(
    'A host name must be 1 to 255 characters long and must not contain "/" or control characters.',
  );
}

export function robotId(text: string): RobotId {
  if (isRobotId(text)) return text;
  throw new InvalidArgumentError(
    'A robot name must be 1 to 64 characters long and contain only letters, digits, "_", "." or "-".',
  );
}
