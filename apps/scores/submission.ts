/**
 * Parses the arguments of `/update` from the query string and a JSON or form body.
 *
 * @module
 */
import type { Context } from "hono";
import { isObject, tryParseJson } from "../../lib/json.ts";
import {
  checkEncoding,
  coerceInteger,
  HttpError,
  parameter,
  parseId,
  parseScore,
  preview,
  readText,
} from "./requests.ts";

/** Maximum body size. The longest player id takes 1,536 bytes when fully escaped. */
const BODY_BYTES_MAX = 4096;

/** The names and values in a request body. A form may repeat a name. */
export type BodyFields = readonly (readonly [name: string, value: unknown])[];

export interface ScoreSubmission {
  readonly id: string;
  readonly score: number;
  /** The merge rule that the client expects, if it has named one. */
  readonly rule: unknown;
}

/**
 * Reads the fields of a JSON or form body. An empty body has none, whatever its content type.
 *
 * @throws HttpError if the body is too large, malformed or of another type.
 */
export async function readBodyFields(c: Context): Promise<BodyFields> {
  const text = await readText(c, BODY_BYTES_MAX);
  if (text === "") return [];
  const contentType = c.req.header("content-type") ?? "";
  switch (contentType.split(";")[0]!.trim().toLowerCase()) {
    case "application/json":
      return parseJsonFields(text);
    case "application/x-www-form-urlencoded":
      return parseUrlEncodedFields(text);
    case "multipart/form-data":
      return parseMultipartFields(text, contentType);
    default:
      throw new HttpError(
        415,
        `the body's Content-Type must be application/json, application/x-www-form-urlencoded or multipart/form-data, got ${preview(contentType)}`,
      );
  }
}

/**
 * Returns the submitted fields. Each may be in the query or in the body.
 *
 * @param idOf Returns the id that a spelling of a player's name refers to.
 * @throws HttpError if one is missing, invalid or has conflicting values.
 */
export function parseSubmission(
  c: Context,
  body: BodyFields,
  idOf: (name: string) => string,
): ScoreSubmission {
  const field = <Value>(name: string, parse: (value: unknown) => Value): Value => {
    const inBody = body.filter(([key]) => key === name).map(([, value]) => parse(value));
    const inQuery = parameter(c, name);
    const value = inQuery === undefined && inBody.length > 0 ? inBody[0]! : parse(inQuery);
    const other = inBody.find((each) => each !== value);
    if (other === undefined) return value;
    const source = inQuery === undefined ? "the body" : "the query and the body";
    throw new HttpError(
      400,
      `${name} has conflicting values in ${source}: ${preview(value)} and ${preview(other)}`,
    );
  };
  return {
    id: field("playerId", (value) => idOf(parseId(value, "playerId"))),
    score: field("score", (value) =>
      parseScore(typeof value === "string" ? coerceInteger(value) : value),
    ),
    rule: field("merge", (value) => value),
  };
}

function parseJsonFields(text: string): BodyFields {
  const body = tryParseJson(text);
  if (isObject(body)) return Object.entries(body);
  throw new HttpError(400, 'body must be a JSON object such as {"playerId":"alice","score":100}');
}

function parseUrlEncodedFields(text: string): BodyFields {
  // `curl -d` labels every body as a form unless it is given a content type.
  if (text.trimStart().startsWith("{"))
    throw new HttpError(415, "a JSON body requires Content-Type: application/json");
  checkEncoding(text, "body");
  return [...new URLSearchParams(text)];
}

async function parseMultipartFields(text: string, contentType: string): Promise<BodyFields> {
  // The parser would decode such a part itself, and replace its invalid bytes. RFC 7578 deprecates it.
  if (/^content-transfer-encoding\s*:\s*base64/im.test(text))
    throw new HttpError(415, "the parts of a multipart body must be UTF-8 text, got base64");
  try {
    return [...(await new Response(text, { headers: { "content-type": contentType } }).formData())];
  } catch {
    throw new HttpError(400, "body must be valid multipart/form-data");
  }
}
