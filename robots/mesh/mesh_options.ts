/**
 * Mesh options and their validation.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { quote } from "../engine/format.ts";
import { isRobotId } from "../engine/ids.ts";
import type { MembershipOptions } from "./membership.ts";
import type { MeshTransport, UdpOptions } from "./mesh_transport.ts";

/** Options for `Mesh.open()`. */
export interface MeshOptions extends UdpOptions, MembershipOptions {
  /** Directory in which to persist the state across restarts. @default none (in memory only) */
  readonly dir?: string;
  /**
   * Transport to use instead of UDP. It is closed when the mesh closes. Pass options such as `keys`
   * to the transport rather than to the mesh.
   */
  readonly transport?: MeshTransport;
  /** Seed peers as `host:port`, or as node IDs if the transport routes by ID. @default [] */
  readonly peers?: readonly string[];
  /**
   * Anti-entropy interval while the state is changing, in milliseconds. Anti-entropy repairs lost
   * updates; writes are pushed without waiting for it.
   *
   * @default 500
   */
  readonly syncIntervalMs?: number;
  /**
   * Number of members that each write is pushed to, from 1 to 1000. Recipients forward the write to
   * others.
   *
   * @default 4
   */
  readonly fanout?: number;
}

/** Options that apply only to the built-in UDP transport. */
const UDP_OPTIONS = ["bind", "keys", "insecure", "retry", "faults"] as const;

type Limits = readonly [min: number, max: number];

/**
 * Allowed range for durations. One hour is ample and well below the 24-day limit of Node timers.
 */
const DURATION_LIMITS_MS: Limits = [1, 3_600_000];

const OPTION_LIMITS: Readonly<Record<string, Limits>> = {
  fanout: [1, 1000],
  syncIntervalMs: DURATION_LIMITS_MS,
  probeIntervalMs: DURATION_LIMITS_MS,
  probeTimeoutMs: DURATION_LIMITS_MS,
  peerTimeoutMs: DURATION_LIMITS_MS,
  rumorIntervalMs: DURATION_LIMITS_MS,
};

const RETRY_OPTION_LIMITS: Readonly<Record<string, Limits>> = {
  firstTimeoutMs: DURATION_LIMITS_MS,
  timeoutMsMax: DURATION_LIMITS_MS,
  timeoutMsMin: DURATION_LIMITS_MS,
  retriesMax: [0, 1000],
};

const OPTION_NAMES = [
  "id",
  "dir",
  "transport",
  "peers",
  ...UDP_OPTIONS,
  ...Object.keys(OPTION_LIMITS),
];

/** Matches addresses such as `localhost:5001` and `[::1]:5001`. */
const ADDRESS_PATTERN = /^[^\s/]+:\d{1,5}$/;

/** Validates mesh options. @throws InvalidValueError if an option is unknown or invalid. */
export function checkOptions(options: MeshOptions): void {
  const { id, transport, peers = [], keys = [], retry = {} } = options ?? {};
  if (typeof id !== "string" || !isRobotId(id))
    throwInvalid(
      `id must be 1 to 64 characters long and contain only letters, digits, "_", "." or "-"`,
      id,
    );
  const isPeer = (peer: unknown): boolean =>
    typeof peer === "string" && (transport !== undefined || ADDRESS_PATTERN.test(peer));
  if (!Array.isArray(peers) || !peers.every(isPeer))
    throwInvalid(`peers must be an array of strings such as "localhost:5001"`, peers);
  if (!Array.isArray(keys) || keys.some((key) => !isKey(key)))
    throwInvalid("keys must be an array of strings or Uint8Arrays", typeof keys);
  if (typeof retry !== "object" || retry === null) throwInvalid("retry must be an object", retry);
  checkNumbers(options, OPTION_LIMITS);
  checkNumbers(retry, RETRY_OPTION_LIMITS);
  const unknownOption = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
  if (unknownOption !== undefined)
    throwInvalid(`option name must be one of ${OPTION_NAMES.join(", ")}`, unknownOption);
  if (transport === undefined) return;
  const udpOption = UDP_OPTIONS.find((name) => options[name] !== undefined);
  if (udpOption !== undefined)
    throw new InvalidValueError(
      `cannot combine ${udpOption} with a custom transport: set it on the transport instead`,
    );
  if (transport.self !== id) throwInvalid(`transport.self must match id "${id}"`, transport.self);
}

function throwInvalid(requirement: string, value: unknown): never {
  throw new InvalidValueError(`${requirement}, got ${quote(value)}`);
}

function isKey(key: unknown): boolean {
  return typeof key === "string" || key instanceof Uint8Array;
}

function checkNumbers(options: object, limits: Readonly<Record<string, Limits>>): void {
  for (const [name, [min, max]] of Object.entries(limits)) {
    const value: unknown = (options as Record<string, unknown>)[name] ?? min;
    const isValid = Number.isFinite(value) && (value as number) >= min && (value as number) <= max;
    if (!isValid) throwInvalid(`${name} must be a number from ${min} to ${max}`, value);
  }
}
