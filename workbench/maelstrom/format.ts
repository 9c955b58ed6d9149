/**
 * Formats values and errors for failure reports.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import { ERROR_CODES } from "../node/message.ts";
import type { Json } from "../checkers/history.ts";
import { isList } from "../checkers/json_values.ts";
import { clipText, plainText } from "../../ui/terminal/text.ts";
import { formatThousands } from "../../lib/format.ts";

/** Default maximum width of a quoted value or output line. */
const QUOTED_MAX = 80;

/**
 * Formats milliseconds. Values below 10 get up to two decimal places (`0.42`), and larger values
 * get none (`181`).
 */
export function formatLatency(ms: number): string {
  return formatThousands(ms, ms < 10 ? 2 : 0);
}

/** Formats a number with at most four decimals. */
export function formatMetric(value: number): string {
  return formatThousands(value, 4);
}

/** Removes terminal control sequences and truncates the string. */
export function clip(text: string, columns: number = QUOTED_MAX): string {
  return clipText(plainText(text), columns, "…");
}

/** Formats a value as truncated JSON. */
export function clipJson(value: Json, columns: number = QUOTED_MAX): string {
  return clip(stringifyJson(value), columns);
}

/** Describes the `error` field of a history event. */
export function formatOperationError(error: Json): string {
  if (error === "net-timeout") return "a timeout";
  if (error === "node-down") return "a timeout while the node was down";
  if (error === "connection-reset") return "a restart of the node";
  const [name, text = null] = isList(error) ? error : [];
  if (typeof name !== "string") return `error ${clipJson(error)}`;
  if (name === "malformed-answer")
    return `a malformed response${typeof text === "string" ? `: ${clip(text)}` : ""}`;
  const code = new Map<string, number>(Object.entries(ERROR_CODES)).get(name);
  const summary = code === undefined ? "an error with a nonstandard code" : `error ${code} ${name}`;
  return text === null ? summary : `${summary}: ${clipJson(text)}`;
}
