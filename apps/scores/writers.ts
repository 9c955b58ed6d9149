/**
 * Who may write: nobody from another site, whoever has the token if there is one, and not without end.
 *
 * @module
 */
import { createHash, timingSafeEqual } from "node:crypto";
import type { HttpBindings } from "@hono/node-server";
import type { Context } from "hono";
import { Refusal } from "./requests.ts";

export interface WriterLimits {
  /** What writers have to show. @default nothing */
  readonly token?: string;
  /** Writes that one address may make each second. @default no limit */
  readonly writesPerSecond?: number;
}

/** Addresses that are counted in one second; those after them share one count. */
const ADDRESSES_MAX = 10_000;

export class Writers {
  readonly #token: Buffer | undefined;
  readonly #writesPerSecond: number;
  /** Writes in this second, by address. */
  readonly #writes = new Map<string, number>();
  #second = 0;
  #isClosed = false;

  constructor({ token, writesPerSecond = Infinity }: WriterLimits) {
    this.#token = token === undefined ? undefined : digestOf(token);
    this.#writesPerSecond = writesPerSecond;
  }

  /** @throws Refusal for whoever may not write now. */
  check(c: Context): void {
    if (this.#isClosed) throw new Refusal(503, "this node is about to stop");
    const { headers } = (c.env as HttpBindings).incoming;
    if (isFromElsewhere(headers))
      throw new Refusal(
        403,
        "pages of other sites must not write; behind a proxy that changes Host, this one's have to send JSON",
      );
    if (this.#token !== undefined) {
      const given = /^Bearer (.*)$/i.exec(headers.authorization ?? "")?.[1];
      if (given === undefined)
        throw new Refusal(401, "writing needs the header Authorization: Bearer TOKEN");
      if (!timingSafeEqual(digestOf(given), this.#token))
        throw new Refusal(401, "this is not the token of this node");
    }
    if (this.#writesPerSecond < Infinity) this.#count(c);
  }

  /** Nobody may write any more. */
  close(): void {
    this.#isClosed = true;
  }

  #count(c: Context): void {
    const second = Math.trunc(performance.now() / 1000);
    if (second !== this.#second) this.#writes.clear();
    this.#second = second;
    const address = (c.env as HttpBindings).incoming.socket.remoteAddress ?? "";
    const key = this.#writes.size < ADDRESSES_MAX ? address : "";
    const writes = (this.#writes.get(key) ?? 0) + 1;
    if (writes > this.#writesPerSecond)
      throw new Refusal(429, `one address may write ${this.#writesPerSecond} times a second`);
    this.#writes.set(key, writes);
  }
}

/** Browsers say so themselves. Over plain HTTP to another machine only these two older headers tell. */
function isFromElsewhere(headers: HttpBindings["incoming"]["headers"]): boolean {
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site !== "same-origin" && site !== "none";
  // Proxies change Host. Browsers let no page send this to another site without asking it before.
  if (/^application\/json\b/i.test(headers["content-type"] ?? "")) return false;
  const from = headers.origin ?? headers.referer;
  if (from === undefined) return false;
  return !URL.canParse(from) || new URL(from).host !== headers.host;
}

function digestOf(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}
