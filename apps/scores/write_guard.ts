/**
 * Protects write requests with a CSRF check, a bearer token and a rate limit.
 *
 * @module
 */
import { createHash, timingSafeEqual } from "node:crypto";
import type { HttpBindings } from "@hono/node-server";
import type { Context } from "hono";
import { HttpError } from "./requests.ts";
import { isCrossSite, mayBeForgedGet } from "../../lib/platform/cross_site.ts";

export interface WriteGuardOptions {
  /** Bearer token required for writes. @default no authentication */
  readonly token?: string;
  /** Whether to refuse every write. @default false */
  readonly isReadOnly?: boolean;
  /** Other origins whose pages may use the API, such as `https://game.example`. @default none */
  readonly cors?: readonly string[];
  /** Maximum writes per second per client address. @default no limit */
  readonly writesPerSecond?: number;
}

/** The reason why a node refuses every write. */
export const READ_ONLY =
  "this node is read-only, because other machines can reach it and it has no token: set --token-file, or pass --insecure to let anyone write";

/**
 * Maximum number of client addresses that the rate limiter tracks in any one second. Additional
 * clients share a single counter.
 */
const ADDRESSES_MAX = 10_000;

export class WriteGuard {
  readonly #token: Buffer | undefined;
  readonly #isReadOnly: boolean;
  readonly #allowedOrigins: readonly string[];
  readonly #writesPerSecond: number;
  /** Write counts in the current second, by client address. */
  readonly #writes = new Map<string, number>();
  #second = 0;
  #isClosed = false;

  constructor(options: WriteGuardOptions) {
    const { token, isReadOnly = false, cors = [], writesPerSecond = Infinity } = options;
    this.#isReadOnly = isReadOnly;
    this.#token = token === undefined ? undefined : digestOf(token);
    this.#allowedOrigins = cors;
    this.#writesPerSecond = writesPerSecond;
  }

  /** Authorizes a write. @throws HttpError if the write is not allowed. */
  check(c: Context): void {
    this.checkOpen();
    if (this.#isReadOnly) throw new HttpError(403, READ_ONLY);
    const { headers } = (c.env as HttpBindings).incoming;
    const isListed = this.#allowedOrigins.includes(headers.origin ?? "");
    if (isCrossSite(headers) && !isListed)
      throw new HttpError(
        403,
        "cross-site writes are not allowed unless --cors lists the origin; if your proxy rewrites the Host header, list the origin of the proxy",
      );
    // Another site cannot make a browser send the token.
    if (c.req.method === "GET" && this.#token === undefined && mayBeForgedGet(headers))
      throw new HttpError(
        403,
        "a browser cannot submit a score with GET, because another site may have sent it here; use POST, the form at /, or curl",
      );
    if (this.#token !== undefined) {
      const given = /^Bearer (.*)$/i.exec(headers.authorization ?? "")?.[1];
      if (given === undefined)
        throw new HttpError(401, "writes require the header Authorization: Bearer TOKEN");
      if (!timingSafeEqual(digestOf(given), this.#token)) throw new HttpError(401, "invalid token");
    }
    if (this.#writesPerSecond < Infinity) this.#checkRateLimit(c);
  }

  /**
   * Rejects a write during shutdown. Call it again after every `await`: a write applied after the
   * drain has started would be acknowledged but never replicated.
   *
   * @throws HttpError with status 503.
   */
  checkOpen(): void {
    if (this.#isClosed) throw new HttpError(503, "node is shutting down");
  }

  /** Rejects all further writes. */
  close(): void {
    this.#isClosed = true;
  }

  #checkRateLimit(c: Context): void {
    const second = Math.trunc(performance.now() / 1000);
    if (second !== this.#second) this.#writes.clear();
    this.#second = second;
    const address = (c.env as HttpBindings).incoming.socket.remoteAddress ?? "";
    const key = this.#writes.size < ADDRESSES_MAX ? address : "";
    const writes = (this.#writes.get(key) ?? 0) + 1;
    if (writes > this.#writesPerSecond)
      throw new HttpError(
        429,
        `rate limit exceeded: each IP address is limited to ${this.#writesPerSecond} writes per second`,
      );
    this.#writes.set(key, writes);
  }
}

function digestOf(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}
