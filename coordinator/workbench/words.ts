/**
 * Values, errors and names in failure reports.
 *
 * @module
 */
import { stringifyJson } from "../../robots/engine/json.ts";
import { ERROR_CODES } from "../../robots/node/message.ts";
import type { Json } from "./checkers/history.ts";
import { isList } from "./checkers/json_values.ts";
import { clipText, plainText } from "../ui/terminal/text.ts";
import { secondsOf } from "./clock/clock.ts";
import type { TooLate } from "./record/record.ts";

/** What is quoted of a value or of what a node wrote. */
const QUOTED_MAX = 80;

/** Milliseconds with as many digits as mean something: `0.42`, `181`. */
export function msOf(ms: number): string {
  return ms < 10 ? String(Number(ms.toFixed(2))) : ms.toFixed(0);
}

/** At most four digits behind the point. */
export function figure(value: number): string {
  return String(Number(value.toFixed(4)));
}

/** A text without anything that a terminal would obey, and not too long. */
export function clipped(text: string, columns: number = QUOTED_MAX): string {
  return clipText(plainText(text), columns, "…");
}

/** What an answer to a closed client leads to under Maelstrom. */
export function toldTooLate({ node, client, atNs }: TooLate): string {
  const what = `${node} answered ${client}, which had closed, at ${secondsOf(atNs)}`;
  return `${what}: Maelstrom reads nothing more from ${node} from then on`;
}

/** A value as JSON. */
export function clippedJson(value: Json, columns: number = QUOTED_MAX): string {
  return clipped(stringifyJson(value), columns);
}

/** What a client got in place of an answer that it can use, from an event's `error`. */
export function errorInWords(error: Json): string {
  if (error === "net-timeout") return "no answer in time";
  const [name, text = null] = isList(error) ? error : [];
  if (typeof name !== "string") return `error ${clippedJson(error)}`;
  if (name === "malformed-answer" && typeof text === "string")
    return `an answer of a wrong form: ${clipped(text)}`;
  const code = new Map<string, number>(Object.entries(ERROR_CODES)).get(name);
  const what =
    code === undefined ? "an error without a code of the protocol" : `error ${code} ${name}`;
  return text === null ? what : `${what}: ${clippedJson(text)}`;
}
