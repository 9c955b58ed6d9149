/**
 * Converts EDN to JSON values. Keywords and symbols become strings, lists become arrays, sets become
 * sorted arrays, and integers stay exact.
 *
 * @module
 */
import { parseEDNString } from "edn-data";
import { type Json, stringifyJson } from "../../../lib/json.ts";
import { canonical, compareJson } from "../../checkers/json_values.ts";

/** Parses the tokens of one complete EDN value. @throws Error if a string or a map is malformed. */
export function parseEdn(tokens: readonly string[]): Json {
  const text = tokens.map(normalizeToken).join(" ");
  return toJson(
    parseEDNString(text, {
      setAs: "set",
      listAs: "array",
      keywordAs: "string",
      symbolAs: "string",
      charAs: "string",
    }),
  );
}

/** Rewrites tokens that `edn-data` misreads: long integers, `##Inf` and characters such as `\(`. */
function normalizeToken(token: string): string {
  if (/^[-+]?\d{16,}$/.test(token)) return `${token}N`;
  if (token.startsWith("#") && token !== "#{") return stringifyJson(token);
  return /^\\\W$/.test(token) ? stringifyJson(token[1]) : token;
}

function toJson(value: unknown): Json {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value !== "object" || value === null) return value as Json;
  if (Array.isArray(value)) return value.map(toJson);
  if (value instanceof Set) return [...value].map(toJson).toSorted(compareJson);
  const fields = new Map<string, Json>();
  for (const [key, item] of (value as { map: [unknown, unknown][] }).map) {
    const name = typeof key === "string" ? key : canonical(toJson(key));
    if (fields.has(name)) throw new SyntaxError(`duplicate map key ${name}`);
    fields.set(name, toJson(item));
  }
  return Object.fromEntries(fields);
}
