/**
 * Formats values for anomaly explanations.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Json } from "../history.ts";

const QUOTED_MAX = 120;

/** Formats a value as JSON, eliding the middle if it is long. */
export function formatValue(value: Json): string {
  const text = stringifyJson(value);
  if (text.length <= QUOTED_MAX) return text;
  return `${text.slice(0, QUOTED_MAX / 2)}…${text.slice(-QUOTED_MAX / 2)}`;
}

export function formatValues(values: readonly Json[]): string {
  return values.map(formatValue).join(", ");
}
