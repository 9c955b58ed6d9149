/**
 * Equality, ordering and type guards for JSON values in histories.
 *
 * @module
 */
import { isNumber, stringifyJson } from "../../lib/json.ts";
import type { Json } from "./history.ts";

/**
 * Returns a Map key for a value. Two values get the same key if and only if they are deeply equal,
 * ignoring the order of object properties.
 *
 * @example
 * ```ts
 * import { identityOf } from "./json_values.ts";
 * console.log(identityOf({ b: 1, a: [2] }), identityOf(7), identityOf("7")); // {"a":[2],"b":1} 7 "7"
 * ```
 */
export function identityOf(value: Json): number | string {
  // Fast path: use numbers directly as keys. A large bigint becomes a string of digits, which cannot
  // collide with any other key.
  if (typeof value === "bigint" && Number.isSafeInteger(Number(value))) return Number(value);
  return typeof value === "number" ? value : canonical(value);
}

/**
 * Compares two values for sorting. Types sort as null, boolean, number, string, array, object.
 * Shorter arrays sort first, as in Clojure.
 */
export function compareJson(a: Json, b: Json): number {
  if (isNumber(a) && isNumber(b)) return a < b ? -1 : a > b ? 1 : 0;
  const kinds = kindOf(a) - kindOf(b);
  if (kinds !== 0) return kinds;
  if (isList(a) && isList(b)) {
    if (a.length !== b.length) return a.length - b.length;
    for (const [at, item] of a.entries()) {
      const order = compareJson(item, b[at]!);
      if (order !== 0) return order;
    }
    return 0;
  }
  const [left, right] =
    typeof a === "string" && typeof b === "string" ? [a, b] : [canonical(a), canonical(b)];
  return left < right ? -1 : left > right ? 1 : 0;
}

/** Type guard for arrays, because `Array.isArray` does not narrow readonly arrays. */
export function isList(value: Json | undefined): value is readonly Json[] {
  return Array.isArray(value);
}

export function isRecord(value: Json | undefined): value is { readonly [key: string]: Json } {
  return typeof value === "object" && value !== null && !isList(value);
}

/** Serializes a value as canonical JSON, with object keys sorted. */
export function canonical(value: Json): string {
  if (isList(value)) return `[${value.map(canonical).join(",")}]`;
  if (!isRecord(value)) return stringifyJson(value);
  const fields = Object.keys(value)
    .toSorted()
    .map((key) => `${stringifyJson(key)}:${canonical(value[key]!)}`);
  return `{${fields.join(",")}}`;
}

function kindOf(value: Json): number {
  if (value === null) return 0;
  if (isList(value)) return 4;
  if (isNumber(value)) return 2;
  return typeof value === "boolean" ? 1 : typeof value === "string" ? 3 : 5;
}

export function same(a: Json, b: Json): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object") return false;
  if (isList(a) && isList(b))
    return a.length === b.length && a.every((item, at) => same(item, b[at]!));
  return canonical(a) === canonical(b);
}
