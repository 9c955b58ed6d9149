/**
 * Parses the Redis URL formats used by hosting providers. The password is available through
 * {@linkcode RedisAddress} but never appears in log or error messages.
 *
 * @module
 */
import { UserError } from "../platform/user_error.ts";

/** The parts of `redis://[user:password@]host[:port][/database]`; `rediss` means TLS. */
export interface RedisAddress {
  readonly host: string;
  readonly port: number;
  /** Database number, 0 by default. */
  readonly db: number;
  readonly tls: boolean;
  readonly username?: string;
  readonly password?: string;
}

const REDIS_PORT = 6379;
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
  /^(?<scheme>[a-z+]+):\/\/(?:(?<user>[^:]*?)(?::(?<password>.*))?@)?(?<hostPort>(?<host>\[[\da-f:.]+\]|[^\s@:/?#[\]]+)(?::(?<port>\d{0,5}))?)(?:\/+(?<db>\d{0,4})\/*)?(?:\?(?<query>[^@]*))?$/is;

/**
 * Parses a Redis URL. Query parameters other than credentials, database and TLS are ignored.
 *
 * @throws UserError (exit 2) if the URL is invalid. The message does not include the URL.
 */
export function parseRedisUrl(url: string): RedisAddress {
  const parts = partsOf(url);
  if (parts === undefined) {
    throw new UserError(`invalid Redis URL: expected ${FORM}`, 2);
  }
  return parts.address;
}

/**
 * Returns `url` without its credentials and query string, so that it is safe to display. Returns a
 * placeholder for an invalid URL.
 */
export function redactRedisUrl(url: string): string {
  const parts = partsOf(url);
  if (parts === undefined) return "redis://(unreadable)";
  const { tls, db } = parts.address;
  return `${tls ? "rediss" : "redis"}://${parts.hostPort}${db === 0 ? "" : `/${db}`}`;
}

/** Returns the parsed address and the original `host:port` text. */
function partsOf(url: string): { address: RedisAddress; hostPort: string } | undefined {
  // Strip whitespace and quotes left over from copying and pasting.
  const parts = URL_PARTS.exec(url.replaceAll(/^[\s"'`]+|[\s"'`]+$/g, ""))?.groups;
  const tls = SCHEMES[parts?.["scheme"]?.toLowerCase() ?? ""];
  const port = Number(parts?.["port"] || REDIS_PORT);
  if (parts === undefined || tls === undefined || port > 65_535) return undefined;
  const query = new URLSearchParams(parts["query"]);
  const username = decode(parts["user"] ?? "") || query.get("username");
  const password = decode(parts["password"] ?? "") || query.get("password");
  const db = parts["db"] || query.get("db") || "0";
  if (!/^\d{1,4}$/.test(db)) return undefined;
  const address = {
    host: parts["host"]!.replaceAll(/[[\]]/g, ""),
    port,
    db: Number(db),
    tls: tls || requestsTls(query),
    ...(username && { username }),
    ...(password && { password }),
  };
  return { address, hostPort: parts["hostPort"]! };
}

/** Detects `?tls=true`, `?ssl=1`, `?sslmode=require` and similar parameters. */
function requestsTls(query: URLSearchParams): boolean {
  const [value = ""] = ["tls", "ssl", "sslmode"].flatMap((name) => query.get(name) ?? []);
  return !["", "false", "0", "no", "disable"].includes(value.toLowerCase());
}

/** Decodes percent-encoding. A `%` that is not part of an escape sequence is treated literally. */
function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
