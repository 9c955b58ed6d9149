/**
 * Mesh options and their validation.
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { parseMeshPlan } from "../../lib/faults/mesh_plan.ts";
import { isNodeId } from "../../lib/ids.ts";
import { NODE_PLATFORM } from "../../lib/platform/platform.ts";
import type { MembershipOptions } from "../membership/membership_options.ts";
import type { MeshTransport, UdpOptions } from "../transport/mesh_transport.ts";
import { checkArray, checkOptionTypes, checkString, describeType } from "../base/values.ts";
import {
  checkKeysAndRetry,
  checkNames,
  checkNumbers,
  DURATION_LIMITS_MS,
  type NumberLimits,
  throwInvalid,
} from "../transport/check_options.ts";

/** Options for `Mesh.open()`. */
export interface MeshOptions extends UdpOptions, MembershipOptions {
  /**
   * Directory in which to persist the state across restarts. Choose one that deployments do not
   * replace. A write survives any end of the process once its turn of the event loop is over. A power
   * failure or a stalled disk can lose those of about the last second, unless `flush()` has covered them.
   *
   * @default none (in memory only)
   */
  readonly dir?: string;
  /**
   * Transport to use instead of UDP. It is closed when the mesh closes. Pass options such as `keys`
   * to the transport rather than to the mesh.
   */
  readonly transport?: MeshTransport;
  /**
   * Seed peers as `host:port`, or as node IDs if the transport routes by ID. Every A and AAAA record
   * of a host name is used, and names are resolved again periodically.
   *
   * `["workers"]` stands for the other node:cluster workers of this application, such as those of
   * `pm2 start -i 3`. Each listens on a free loopback port, so leave `bind` and `advertise` unset.
   * Workers can share one `dir`. With `dir`, the program also runs outside a cluster.
   *
   * @default []
   */
  readonly peers?: readonly string[];
  /**
   * Anti-entropy interval while the state is changing, in milliseconds. Anti-entropy repairs lost
   * updates; writes are pushed without waiting for it.
   *
   * @default 500
   */
  readonly syncIntervalMs?: number;
  /**
   * Number of members that each node pushes or forwards a write to, from 1 to 1000. With more
   * peers than that, writes travel down a tree. Lower it if a writer's uplink is the bottleneck.
   *
   * @default 64
   */
  readonly fanout?: number;
  /**
   * How long a node waits for seeds that do not respond, in milliseconds. After that, `join()` fails,
   * and `joined()` can resolve through another seed, `bootstrapExpect` or the data in `dir`.
   *
   * @default 5000
   */
  readonly seedTimeoutMs?: number;
  /**
   * Number of live nodes, including this one, that may start a new mesh although a seed is silent,
   * like `bootstrap_expect` in Consul. With 1, the node starts alone after `seedTimeoutMs`. It has no
   * effect on joining a running mesh, and delays a node with data in `dir` only until `seedTimeoutMs`.
   *
   * If that many new nodes are cut off from the mesh together, they become ready without its data.
   * Leave the option unset, or make it larger than the number of nodes that a rollout starts at once.
   *
   * @default none (a new mesh starts only once every seed has answered)
   */
  readonly bootstrapExpect?: number;
}

/** Mesh options with the default ID filled in. */
export type ResolvedMeshOptions = MeshOptions & { readonly id: string };

/**
 * Number of random bytes in a default ID. A collision among 1,000 members has a probability of
 * 2e-9.
 */
const DEFAULT_ID_BYTES = 6;

const LOGGER_METHODS = ["info", "warn", "error"] as const;

/** Options that apply only to the built-in UDP transport. */
const UDP_OPTIONS = [
  "bind",
  "advertise",
  "cluster",
  "keys",
  "insecure",
  "retry",
  "faults",
  "tcp",
] as const;

const OPTION_LIMITS: Readonly<Record<string, NumberLimits>> = {
  fanout: [1, 1000],
  bootstrapExpect: [1, 1000],
  syncIntervalMs: DURATION_LIMITS_MS,
  probeIntervalMs: DURATION_LIMITS_MS,
  probeTimeoutMs: DURATION_LIMITS_MS,
  peerTimeoutMs: DURATION_LIMITS_MS,
  seedTimeoutMs: DURATION_LIMITS_MS,
  reapTimeoutMs: [1, 7 * 24 * 3_600_000],
  rumorIntervalMs: DURATION_LIMITS_MS,
};

/** Names of the options that members and observers have in common. */
export const CONNECTION_OPTIONS = [
  "id",
  "transport",
  "peers",
  "logger",
  "platform",
  ...UDP_OPTIONS.filter((name) => name !== "tcp"),
];

const OPTION_NAMES = [...CONNECTION_OPTIONS, "dir", "tcp", ...Object.keys(OPTION_LIMITS)];

/** Matches addresses such as `localhost:5001` and `[::1]:5001`, but not `::1`. */
const ADDRESS_PATTERN = /^[^\s/,]+(?<!:):\d{1,5}$/;

/**
 * Validates mesh options.
 *
 * @throws InvalidTypeError if an option has the wrong type.
 * @throws InvalidValueError if an option is unknown, malformed or out of range.
 */
export function checkOptions(options: MeshOptions, allowedNames = OPTION_NAMES): void {
  checkNames(options, allowedNames);
  const { id, transport, logger, faults, peers = [] } = options;
  if (id !== undefined) checkId(id);
  if (allowedNames === OPTION_NAMES && seedsAreWorkers(options)) checkWorkerOptions(options);
  else checkSeeds("peers", peers, options);
  if (logger !== undefined) checkLogger(logger);
  if (faults !== undefined) parseMeshPlan(faults, "faults");
  checkKeysAndRetry(options);
  for (const name of ["dir", "advertise", "cluster"] as const)
    if (options[name] !== undefined) checkString(name, options[name]);
  checkNumbers(options, OPTION_LIMITS);
  for (const name of ["fanout", "bootstrapExpect"] as const)
    if (!Number.isInteger(options[name] ?? 1))
      throwInvalid(`${name} must be an integer`, options[name]);
  if (typeof options.bind === "object")
    checkOptionTypes(options.bind, { host: "string", port: "number" });
  checkOptionTypes(
    { insecure: options.insecure, tcp: options.tcp },
    { insecure: "boolean", tcp: "boolean" },
  );
  if (transport !== undefined) checkCustomTransport(transport, options);
}

/**
 * Validates the format of a list of seeds.
 *
 * @throws InvalidTypeError if it is not an array of strings.
 * @throws InvalidValueError if a UDP address is not `host:port`.
 */
export function checkSeeds(
  name: string,
  seeds: readonly string[],
  { transport }: MeshOptions,
): void {
  const requirement = `${name} must be an array of strings such as "localhost:5001"`;
  checkArray(requirement, seeds, (seed) => typeof seed === "string");
  if (transport === undefined && !seeds.every((seed) => ADDRESS_PATTERN.test(seed)))
    throwInvalid(requirement, seeds);
}

/** Returns whether `peers` asks for the other workers. A custom transport takes it for a node ID. */
export function seedsAreWorkers({ peers, transport }: MeshOptions): boolean {
  return transport === undefined && Array.isArray(peers) && peers.includes("workers");
}

/** Returns the configured node ID, or a new random one. */
export function chooseId({ id, transport, platform = NODE_PLATFORM }: MeshOptions): string {
  return (
    id ??
    transport?.self ??
    `node-${Buffer.from(platform.randomBytes(DEFAULT_ID_BYTES)).toString("hex")}`
  );
}

function checkId(id: string): void {
  if (!isNodeId(checkString("id", id)))
    throwInvalid(
      `id must be 1 to 64 characters long and contain only letters, digits, "_", "." or "-"`,
      id,
    );
}

function checkWorkerOptions(options: MeshOptions): void {
  if (options.peers?.length !== 1) throwInvalid(`"workers" must be the only peer`, options.peers);
  for (const name of ["bind", "advertise"] as const)
    if (options[name] !== undefined)
      throw new InvalidValueError(
        `cannot combine ${name} with the peer "workers": each worker takes a free loopback port; leave ${name} unset`,
      );
}

function checkLogger(logger: MeshOptions["logger"]): void {
  if (LOGGER_METHODS.every((method) => typeof logger?.[method] === "function")) return;
  throw new InvalidTypeError(
    `logger must have info, warn and error methods, got ${describeType(logger)}`,
  );
}

function checkCustomTransport(transport: MeshTransport, options: MeshOptions): void {
  const { id = transport.self } = options;
  const udpOption = UDP_OPTIONS.find((name) => options[name] !== undefined);
  if (udpOption !== undefined)
    throw new InvalidValueError(
      `cannot combine ${udpOption} with a custom transport: pass the option to the transport instead`,
    );
  if (transport.self !== id) throwInvalid(`transport.self must match id "${id}"`, transport.self);
}
