/**
 * Quotes values in sentences.
 *
 * @module
 */
import { stringifyJson } from "../../../../robots/engine/json.ts";
import type { Json } from "../history.ts";

const QUOTED_MAX = 120;

/** A value as JSON, shortened in the middle when it is long. */
export function abridged(value: Json): string {
  const text = stringifyJson(value);
  if (text.length <= QUOTED_MAX) return text;
  return `${text.slice(0, QUOTED_MAX / 2)}…${text.slice(-QUOTED_MAX / 2)}`;
}

export function abridgedList(values: readonly Json[]): string {
  return values.map(abridged).join(", ");
}
