/**
 * Parsers for option values. Each rejects invalid input with a one-line message.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { InvalidArgumentError, Option } from "commander";
import { durationArgument, parseDuration, DAY_MS } from "../../lib/format.ts";
import { isNodeId, type RobotId } from "../../lib/ids.ts";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import {
  BANDWIDTH_RANGE,
  bandwidthArgument,
  BANDWIDTHS_MAX,
  isBandwidth,
  parseBandwidths,
} from "../../lib/gossip/network.ts";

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

/** Converts a bandwidth such as `20Mbit` to Mbit/s. Several, as in `1Gbit+50Mbit`, remain a text. */
export function bandwidth(text: string): number | string {
  const rates = parseBandwidths(text);
  if (rates.includes(NaN))
    throw new InvalidArgumentError(
      "Expected bits per second, such as 500kbit, 20Mbit or 1Gbit+50Mbit.",
    );
  if (rates.length > BANDWIDTHS_MAX)
    throw new InvalidArgumentError(`Expected at most ${BANDWIDTHS_MAX} rates.`);
  const [min, max] = BANDWIDTH_RANGE;
  if (isBandwidth(rates)) return rates.length > 1 ? bandwidthArgument(rates) : rates[0]!;
  throw new InvalidArgumentError(
    `Expected a bandwidth from ${bandwidthArgument(min)} to ${bandwidthArgument(max)}.`,
  );
}

/**
 * Returns a parser that converts a duration such as `500ms` or `10s` to milliseconds.
 *
 * @param defaultUnit Unit of a number that has none. Only Maelstrom's options have one.
 */
export function duration(
  minMs: number,
  maxMs: number,
  defaultUnit?: "ms" | "s",
): (text: string) => number {
  return (text) => {
    const ms = parseDuration(text, defaultUnit);
    if (ms === undefined) {
      const number = text.trim();
      throw new InvalidArgumentError(
        parseDuration(number, "ms") === undefined
          ? "Expected a duration such as 500ms, 10s, 2m or 1h."
          : `A duration needs a unit, such as ${number}ms or ${number}s.`,
      );
    }
    if (ms < minMs || ms > maxMs) {
      const [min, max] = [minMs, maxMs].map(durationArgument);
      throw new InvalidArgumentError(`Expected a duration from ${min} to ${max}.`);
    }
    if (defaultUnit === undefined && !Number.isInteger(ms))
      throw new InvalidArgumentError("Expected a whole number of milliseconds.");
    return ms;
  };
}

/** An option whose value is stored under the name that the library uses, such as `gossipMs`. */
export class RenamedOption extends Option {
  readonly #attribute: string;

  constructor(flags: string, attribute: string, description: string) {
    super(flags, description);
    this.#attribute = attribute;
  }

  override attributeName(): string {
    return this.#attribute;
  }
}

interface DurationLimits {
  /** @default 1 */
  readonly minMs?: number;
  /** @default one day */
  readonly maxMs?: number;
  readonly defaultMs?: number;
  /** Unit of a number that has none. Only Maelstrom's options have one. */
  readonly defaultUnit?: "ms" | "s";
}

/** Defines the option `flag <duration>`, and stores its value in milliseconds as `attribute`. */
export function durationOption(
  flag: string,
  attribute: `${string}Ms`,
  description: string,
  { minMs = 1, maxMs = DAY_MS, defaultMs, defaultUnit }: DurationLimits = {},
): Option {
  const option = new RenamedOption(`${flag} <duration>`, attribute, description);
  option.argParser(duration(minMs, maxMs, defaultUnit));
  return defaultMs === undefined ? option : option.default(defaultMs, durationArgument(defaultMs));
}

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

export const LOOPBACK = "127.0.0.1";

/**
 * Returns a parser for the value of `--bind`: `HOST:PORT`, `HOST` with the default port, or `PORT`
 * on the loopback interface.
 */
export function bindAddress(defaultPort: number): (text: string) => Address {
  return (text) => {
    const hasPort = !isIPv6(text) && /:[^\]]*$/.test(text);
    const withHost = /^\d+$/.test(text) ? `${LOOPBACK}:${text}` : `${text}:${defaultPort}`;
    const [, host, port] = /^\[?([\w.:%-]*?)\]?:(\d{1,5})$/.exec(hasPort ? text : withHost) ?? [];
    const isHost = host !== undefined && (isIPv6(host) || !/:|^-/.test(host));
    if (text !== "" && isHost && Number(port) <= PORT_MAX) return { host, port: Number(port) };
    throw new InvalidArgumentError(`Expected HOST:PORT, HOST or a port from 0 to ${PORT_MAX}.`);
  };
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
  if (isNodeId(text)) return text;
  throw new InvalidArgumentError(
    'A robot name must be 1 to 64 characters long and contain only letters, digits, "_", "." or "-".',
  );
}
