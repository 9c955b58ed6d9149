/**
 * What stands in a request, checked: whatever cannot be used is refused with one line.
 *
 * @module
 */
import type { Context } from "hono";
import { grouped, quote } from "../../robots/engine/format.ts";
import { isObject, parseJson } from "../../robots/engine/json.ts";
import { encodeValue, type Json } from "../../robots/mesh/values.ts";
import { isPlayerId } from "./core/player.ts";

export type RefusalStatus = 400 | 401 | 403 | 404 | 405 | 409 | 413 | 429 | 503 | 507;

/** Why a request is not carried out. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly status: RefusalStatus;

  constructor(status: RefusalStatus, message: string) {
    super(message);
    this.status = status;
  }
}

const WISHES = ["score", "metadata"];

/** Of one player, as JSON. */
export const METADATA_BYTES_MAX = 4096;

const WHOLE = /^-?\d{1,16}$/;

/** A parameter behind the question mark; `undefined` when it is not there. */
export function parameter(c: Context, name: string): string | undefined {
  checkEncoding(c);
  return c.req.query(name);
}

/** A player's id in the path. */
export function idInPath(c: Context): string {
  checkEncoding(c);
  return idOf(c.req.param("id"), "the player's id");
}

export function idOf(text: string | undefined, what: string): string {
  const id = text?.trim();
  if (id !== undefined && isPlayerId(id)) return id;
  throw new Refusal(400, `${what} must be 1 to 128 characters that can be seen: got ${got(text)}`);
}

/** @param value A number, or the text of one that cannot be used. */
export function scoreOf(value: unknown): number {
  // Without the sign of a negative zero.
  if (Number.isSafeInteger(value)) return (value as number) + 0;
  const most = grouped(Number.MAX_SAFE_INTEGER);
  throw new Refusal(
    400,
    `score must be a whole number from -${most} to ${most}: got ${got(value)}`,
  );
}

/** The number that a text is; any other text stays. */
export function numberIn(text: string | undefined): number | string | undefined {
  return text !== undefined && WHOLE.test(text) ? Number(text) : text;
}

/** A whole number; `usual` when it is not there. */
export function countOf(
  text: string | undefined,
  name: string,
  usual: number,
  max: number,
): number {
  if (text === undefined) return usual;
  const count = numberIn(text);
  if (typeof count === "number" && count >= 0 && count <= max) return count;
  throw new Refusal(
    400,
    `${name} must be a whole number from 0 to ${grouped(max)}: got ${got(text)}`,
  );
}

/** What a client wants a player to be. */
export interface Wish {
  readonly score: number | undefined;
  /** `null`: nothing. */
  readonly metadata: Json | undefined;
}

/** The body of `PUT /players/:id`. */
export function wishOf(text: string): Wish {
  const body = parsed(text);
  const hasOthers = isObject(body) && Object.keys(body).some((key) => !WISHES.includes(key));
  if (!isObject(body) || hasOthers || Object.keys(body).length === 0)
    throw new Refusal(400, 'the body must be {"score":WHOLE,"metadata":ANY}, or one of them');
  const metadata = body["metadata"] as Json | undefined;
  if (metadata !== undefined && bytesOf(metadata) > METADATA_BYTES_MAX)
    throw new Refusal(413, `metadata must have at most ${grouped(METADATA_BYTES_MAX)} bytes`);
  return { score: "score" in body ? scoreOf(body["score"]) : undefined, metadata };
}

function bytesOf(metadata: Json): number {
  try {
    return Buffer.byteLength(encodeValue(metadata));
  } catch (error) {
    // Numbers such as 1e999 are none.
    throw new Refusal(400, (error as Error).message);
  }
}

function parsed(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

function got(value: unknown): string {
  return quote(value, 40);
}

/** Hono leaves what it cannot decode as it is, and then another player would be meant. */
function checkEncoding({ req }: Context): void {
  if (!req.url.includes("%")) return;
  try {
    decodeURIComponent(req.url);
  } catch {
    throw new Refusal(400, "the address must be encoded as UTF-8");
  }
}
