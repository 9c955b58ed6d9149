/**
 * Parses and validates HTTP request parameters and bodies.
 *
 * @module
 */
import type { Context } from "hono";
import { ByteWriter } from "../../lib/bytes.ts";
import { formatThousands, quote } from "../../lib/format.ts";
import { isObject, tryParseJson } from "../../lib/json.ts";
import { type Json, valueSizeBytes } from "../../mesh/mod.ts";
import { isPlayerId, newIdOf } from "./core/player.ts";

export type HttpErrorStatus = 400 | 401 | 403 | 404 | 405 | 409 | 413 | 415 | 429 | 503 | 507;

/** An error that is returned to the client with an HTTP status. */
export class HttpError extends Error {
  override readonly name = "HttpError";
  readonly status: HttpErrorStatus;

  constructor(status: HttpErrorStatus, message: string) {
    super(message);
    this.status = status;
  }
}

const UPDATE_FIELDS = ["score", "metadata"];

/** Maximum encoded size of one player's metadata. */
export const METADATA_BYTES_MAX = 4096;

const INTEGER = /^-?\d{1,16}$/;

/** Returns a query parameter, or `undefined` if it is absent. */
export function parameter(c: Context, name: string): string | undefined {
  checkEncoding(c.req.url, "URL");
  return c.req.query(name);
}

/** Returns the validated player id from the request path. */
export function idInPath(c: Context): string {
  checkEncoding(c.req.url, "URL");
  return parseId(c.req.param("id"), "player id");
}

export function parseId(text: unknown, name: string): string {
  if (text !== undefined && typeof text !== "string")
    throw new HttpError(400, `${name} must be a string, got ${preview(text)}`);
  const id = text?.trim();
  if (id !== undefined && isPlayerId(newIdOf(id))) return id;
  throw new HttpError(400, `${name} must be 1 to 128 printable characters, got ${preview(text)}`);
}

/** Validates a score. @throws HttpError if `value` is not a safe integer. */
export function parseScore(value: unknown): number {
  // Adding zero normalizes -0.
  if (Number.isSafeInteger(value)) return (value as number) + 0;
  const max = formatThousands(Number.MAX_SAFE_INTEGER);
  throw new HttpError(
    400,
    `score must be an integer from -${max} to ${max}, got ${preview(value)}`,
  );
}

/**
 * Converts a decimal integer string to a number. Any other input is returned unchanged so that an
 * error message can quote it.
 */
export function coerceInteger(text: string | undefined): number | string | undefined {
  return text !== undefined && INTEGER.test(text) ? Number(text) : text;
}

/** Parses an integer from 0 to `max`. Returns `fallback` if the parameter is absent. */
export function parseCount(
  text: string | undefined,
  name: string,
  fallback: number,
  max: number,
): number {
  if (text === undefined) return fallback;
  const count = coerceInteger(text);
  if (typeof count === "number" && count >= 0 && count <= max) return count;
  throw new HttpError(
    400,
    `${name} must be an integer from 0 to ${formatThousands(max)}, got ${preview(text)}`,
  );
}

/** Partial update of a player; undefined fields stay unchanged. */
export interface PlayerUpdate {
  readonly score: number | undefined;
  /** `null` deletes the metadata. */
  readonly metadata: Json | undefined;
}

/** Parses the body of `PUT /players/:id`. */
export function parsePlayerUpdate(text: string): PlayerUpdate {
  const body = tryParseJson(text);
  const hasUnknownFields =
    isObject(body) && Object.keys(body).some((key) => !UPDATE_FIELDS.includes(key));
  if (!isObject(body) || hasUnknownFields || Object.keys(body).length === 0)
    throw new HttpError(
      400,
      'body must be a JSON object with a "score" field, a "metadata" field, or both',
    );
  const metadata = body["metadata"] as Json | undefined;
  if (metadata !== undefined && bytesOf(metadata) > METADATA_BYTES_MAX)
    throw new HttpError(
      413,
      `metadata must be at most ${formatThousands(METADATA_BYTES_MAX)} bytes`,
    );
  // Strict JSON parsers would refuse every page of the leaderboard that lists the player.
  if (hasLoneSurrogate(metadata))
    throw new HttpError(400, "metadata must be valid Unicode, got a lone surrogate");
  return { score: "score" in body ? parseScore(body["score"]) : undefined, metadata };
}

/**
 * Reads a request body. Authorize the request first, so that strangers cannot fill memory.
 *
 * @throws HttpError if the body is too large or is not UTF-8, whichever charset it declares.
 */
export async function readText(c: Context, maxSize: number): Promise<string> {
  const bytes = await readBytes(c, maxSize);
  try {
    // Replacing invalid bytes would give different players the same id.
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new HttpError(400, "body must be UTF-8");
  }
}

async function readBytes(c: Context, maxSize: number): Promise<ArrayBuffer | Uint8Array> {
  const checkSize = (size: number): void => {
    if (size > maxSize)
      throw new HttpError(413, `body must be at most ${formatThousands(maxSize)} bytes`);
  };
  const length = c.req.header("content-length");
  if (length !== undefined) {
    checkSize(Number(length));
    return c.req.arrayBuffer();
  }
  // Copy each chunk at once. A body can consist of millions of one-byte chunks, and keeping them
  // all would take gigabytes.
  const body = new ByteWriter();
  const reader = c.req.raw.body?.getReader();
  for (let chunk = await reader?.read(); chunk?.value; chunk = await reader?.read()) {
    checkSize(body.length + chunk.value.length);
    body.raw(chunk.value);
  }
  return body.finish();
}

/** Returns whether a name or a string in `value` has a lone surrogate, which JSON can escape. */
function hasLoneSurrogate(value: unknown): boolean {
  if (typeof value === "string") return !value.isWellFormed();
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).some(([key, item]) => !key.isWellFormed() || hasLoneSurrogate(item));
}

function bytesOf(metadata: Json): number {
  try {
    return valueSizeBytes(metadata);
  } catch (error) {
    // Encoding fails for non-finite numbers such as 1e999.
    throw new HttpError(400, (error as Error).message);
  }
}

/** Quotes a value for an error message. */
export function preview(value: unknown): string {
  return quote(value, 40);
}

/**
 * Rejects invalid percent-encoding. Parsers tolerate it, so the request would otherwise
 * refer to the wrong player.
 */
export function checkEncoding(text: string, name: string): void {
  if (!text.includes("%")) return;
  try {
    decodeURIComponent(text);
  } catch {
    throw new HttpError(400, `${name} must be percent-encoded UTF-8`);
  }
}
