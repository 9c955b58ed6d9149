/**
 * Parses the Redis URL formats used by hosting providers. The password is available through
 * {@linkcode RedisAddress} but never appears in log or error messages.
 *
 * @module
 */
import { usageError, type UserError } from "../lib/platform/user_error.ts";

export interface RedisEndpoint {
  readonly host: string;
  readonly port: number;
}

export interface Credentials {
  readonly username?: string;
  readonly password?: string;
}

export type RedisTopology =
  | { readonly kind: "standalone" | "cluster" }
  | {
      readonly kind: "sentinel";
      /** Name under which the Sentinels monitor the primary. */
      readonly name: string;
      /** Credentials for the Sentinels themselves. */
      readonly credentials: Credentials;
    };

/** The parts of `redis://[user:password@]host[:port][,...][/database][?cluster|?sentinel=NAME]`. */
export interface RedisAddress {
  /** The single server, the seed nodes of a cluster, or the Sentinels. Never empty. */
  readonly endpoints: readonly RedisEndpoint[];
  readonly topology: RedisTopology;
  /** Database number, 0 by default. */
  readonly db: number;
  readonly tls: boolean;
  readonly credentials: Credentials;
}

const REDIS_PORT = 6379;
const SENTINEL_PORT = 26_379;
const PORT_MAX = 65_535;
/** Values that turn a query parameter off. */
const DISABLED = /^(false|0|no|disable)$/i;
const FORM = "redis://[user:password@]host[:port][/database], or rediss:// for TLS";

/** Maps each supported scheme to whether it implies TLS. */
const SCHEMES: Readonly<Record<string, boolean>> = {
  redis: false,
  valkey: false,
  rediss: true,
  valkeys: true,
  "redis+tls": true,
  "redis+ssl": true,
};

/**
 * Credentials extend to the last `@`, because a password may contain an unencoded `@`, `/`, `?` or
 * `#`.
 */
const URL_PARTS =
  /^(?<scheme>[a-z+]+):\/\/(?:(?<user>[^:]*?)(?::(?<password>.*))?@)?(?<hosts>[^\s@/?#]+)(?:\/+(?<db>\d{0,4})\/*)?(?:\?(?<query>[^@]*))?$/is;
/** An unencoded `@` in the query string, which would turn the rest of a password into the host. */
const AT_SIGN_IN_QUERY = /[?&](?:sentinel\w*|username|password)=.*@/is;
const ENDPOINT_PARTS = /^(?:\[(?<ipv6>[\da-f:.]+)\]|(?<name>[^:[\]]+))(?::(?<port>\d{0,5}))?$/i;

/**
 * Parses a Redis URL. Query parameters other than credentials, database, topology, cluster seeds
 * and TLS are ignored.
 *
 * @throws UserError (exit 2) if the URL is invalid. The message does not include the URL.
 */
export function parseRedisUrl(url: string): RedisAddress {
  if (url.split("://").length > 2) {
    throw invalidUrl("found a second ://; list several hosts as in redis://:password@a,b?cluster");
  }
  if (AT_SIGN_IN_QUERY.test(url)) throw invalidUrl("write @ as %40 in the query string");
  const parts = partsOf(url);
  const tls = SCHEMES[parts["scheme"]?.toLowerCase() ?? ""];
  const query = new URLSearchParams(parts["query"]);
  const db = parts["db"] || query.get("db") || "0";
  if (tls === undefined || !/^\d{1,4}$/.test(db)) throw invalidUrl();
  const credentials = credentialsOf(
    decode(parts["user"] ?? "") || query.get("username"),
    decode(parts["password"] ?? "") || query.get("password"),
  );
  const topology = parseTopology(query, credentials);
  const defaultPort = topology.kind === "sentinel" ? SENTINEL_PORT : REDIS_PORT;
  const hosts = parts["hosts"]!.split(",");
  if (topology.kind === "cluster") hosts.push(...query.getAll("seed"));
  const endpoints = hosts.map((text) => parseEndpoint(text, defaultPort));
  if (topology.kind === "standalone" && endpoints.length > 1) {
    throw invalidUrl("several hosts require ?cluster or ?sentinel=NAME");
  }
  if (topology.kind === "cluster" && Number(db) !== 0) {
    throw invalidUrl(`Redis Cluster has only database 0, got ${db}`);
  }
  return { endpoints, topology, db: Number(db), tls: tls || requestsTls(query), credentials };
}

/**
 * Returns `url` without its credentials, so that it is safe to display. Of the query string, only
 * the topology remains. Returns a placeholder for an invalid URL.
 */
export function redactRedisUrl(url: string): string {
  try {
    const { tls, db, topology } = parseRedisUrl(url);
    const base = `${tls ? "rediss" : "redis"}://${partsOf(url)["hosts"]}${db === 0 ? "" : `/${db}`}`;
    if (topology.kind === "sentinel") {
      return `${base}?sentinel=${encodeURIComponent(topology.name)}`;
    }
    return topology.kind === "cluster" ? `${base}?cluster` : base;
  } catch {
    return "redis://(unreadable)";
  }
}

/**
 * Adds `?cluster` to the URL of a cluster node, and a `seed` parameter for each of `nodes` that it
 * does not list. {@linkcode redactRedisUrl} omits these parameters, so displayed URLs stay short.
 */
export function toClusterUrl(url: string, nodes: readonly RedisEndpoint[]): string {
  const { endpoints, topology } = parseRedisUrl(url);
  const seeds = new Set(nodes.map(formatEndpoint));
  for (const endpoint of endpoints) seeds.delete(formatEndpoint(endpoint));
  const parameters = [...seeds].map((seed) => `seed=${seed}`);
  if (topology.kind !== "cluster") parameters.unshift("cluster");
  if (parameters.length === 0) return url;
  return `${trim(url)}${partsOf(url)["query"] === undefined ? "?" : "&"}${parameters.join("&")}`;
}

/**
 * Returns `url` with `password`, which is taken literally. A password in the URL takes precedence.
 *
 * @throws UserError (exit 2) if the URL is invalid.
 */
export function withPassword(url: string, password: string | undefined): string {
  if (!password || parseRedisUrl(url).credentials.password !== undefined) return url;
  const { scheme, user = "", hosts, db, query } = partsOf(url);
  const path = `${db ? `/${db}` : ""}${query === undefined ? "" : `?${query}`}`;
  return `${scheme}://${user}:${encodeURIComponent(password)}@${hosts}${path}`;
}

function partsOf(url: string): Partial<Record<string, string>> {
  return URL_PARTS.exec(trim(url))?.groups ?? {};
}

/** Strips whitespace and quotes left over from copying and pasting. */
function trim(url: string): string {
  return url.replaceAll(/^[\s"'`]+|[\s"'`]+$/g, "");
}

function parseEndpoint(text: string, defaultPort: number): RedisEndpoint {
  const parts = ENDPOINT_PARTS.exec(text)?.groups ?? {};
  const host = parts["ipv6"] ?? parts["name"];
  const port = Number(parts["port"] || defaultPort);
  if (host === undefined || port > PORT_MAX) throw invalidUrl();
  return { host, port };
}

function formatEndpoint({ host, port }: RedisEndpoint): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function parseTopology(query: URLSearchParams, { password }: Credentials): RedisTopology {
  const isCluster = query.getAll("cluster").some((value) => !DISABLED.test(value));
  const name = query.get("sentinel");
  if (name === null) return { kind: isCluster ? "cluster" : "standalone" };
  if (isCluster) throw invalidUrl("?cluster and ?sentinel cannot be combined");
  if (name === "") {
    throw invalidUrl("?sentinel requires the primary's name, as in ?sentinel=mymaster");
  }
  // A Sentinel without a password accepts any, so the primary's password is a safe default.
  const credentials = credentialsOf(
    query.get("sentinelUsername"),
    query.get("sentinelPassword") ?? password,
  );
  return { kind: "sentinel", name, credentials };
}

function credentialsOf(username: string | null, password?: string | null): Credentials {
  return { ...(username && { username }), ...(password && { password }) };
}

function invalidUrl(reason = `expected ${FORM}`): UserError {
  return usageError(`invalid Redis URL: ${reason}`);
}

/** Detects `?tls`, `?tls=true`, `?ssl=1`, `?sslmode=require` and similar parameters. */
function requestsTls(query: URLSearchParams): boolean {
  // If the parameters disagree, TLS wins, because the password would otherwise be sent in the clear.
  const values = ["tls", "ssl", "sslmode"].flatMap((name) => query.getAll(name));
  return values.some((value) => !DISABLED.test(value));
}

/** Decodes percent-encoding. A `%` that is not part of an escape sequence is treated literally. */
function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
