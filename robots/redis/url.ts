/**
 * Parses URLs of a Redis in the forms that providers use. A password never leaves this module
 * except inside {@linkcode RedisAddress}.
 *
 * @module
 */
import { UserError } from "../platform/user_error.ts";

/** The parts of `redis://[user:password@]host[:port][/database]`; `rediss` means TLS. */
export interface RedisAddress {
  readonly host: string;
  readonly port: number;
  /** The number of the database: 0 unless the URL has a path. */
  readonly db: number;
  readonly tls: boolean;
  readonly username?: string;
  readonly password?: string;
}

const REDIS_PORT = 6379;
const FORM = "redis://[user:password@]host[:port][/database], or rediss:// for TLS";

/** Schemes that are in use, and whether they mean TLS. */
const SCHEMES: Readonly<Record<string, boolean>> = {
  redis: false,
  valkey: false,
  rediss: true,
  valkeys: true,
  "redis+tls": true,
  "redis+ssl": true,
};

/**
 * The user ends at the last `@`, because `@`, `/`, `?` and `#` in a password may not be encoded.
 */
const URL_PARTS =
  /^(?<scheme>[a-z+]+):\/\/(?:(?<user>[^:]*?)(?::(?<password>.*))?@)?(?<place>(?<host>\[[\da-f:.]+\]|[^\s@:/?#[\]]+)(?::(?<port>\d{0,5}))?)(?:\/+(?<db>\d{0,4})\/*)?(?:\?(?<query>[^@]*))?$/is;

/**
 * Parses `url`. Its query only counts for the address, the database and TLS; other parameters are
 * meant for other clients.
 *
 * @throws UserError (exit 2) when it is not the URL of a Redis; the message does not repeat it.
 */
export function parseRedisUrl(url: string): RedisAddress {
  const parts = partsOf(url);
  if (parts === undefined) {
    throw new UserError(`cannot use this Redis URL: it must be like ${FORM}`, 2);
  }
  return parts.address;
}

/**
 * `url` without user, password and query, fit to be shown. What is not the URL of a Redis becomes
 * a fixed text.
 */
export function redactRedisUrl(url: string): string {
  const parts = partsOf(url);
  if (parts === undefined) return "redis://(unreadable)";
  const { tls, db } = parts.address;
  return `${tls ? "rediss" : "redis"}://${parts.place}${db === 0 ? "" : `/${db}`}`;
}

/** The address, and host and port as written. */
function partsOf(url: string): { address: RedisAddress; place: string } | undefined {
  // Removes blanks and quotes that were copied with it.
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
    tls: tls || asksForTls(query),
    ...(username && { username }),
    ...(password && { password }),
  };
  return { address, place: parts["place"]! };
}

/** `?tls=true`, `?ssl=1`, `?sslmode=require`. */
function asksForTls(query: URLSearchParams): boolean {
  const [wish = ""] = ["tls", "ssl", "sslmode"].flatMap((name) => query.get(name) ?? []);
  return !["", "false", "0", "no", "disable"].includes(wish.toLowerCase());
}

/** A `%` that is not part of an escape is taken literally. */
function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
