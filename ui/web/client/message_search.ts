/**
 * Searches messages and formats them as text.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import { rangesInclude } from "../../../lib/knowledge.ts";
import { element, find, jsonNodes } from "./dom.ts";
import { describeOutcome, isLost } from "./delivery_outcome.ts";
import type { Messages } from "./messages.ts";
import { patchChildren } from "./patch.ts";
import type { DeliveryTable } from "./delivery_table.ts";

/** Maximum length of a body preview, in characters. */
const PREVIEW_LENGTH_MAX = 160;

/**
 * Maximum number of rows in the message list, so that the browser can lay it out within one frame.
 */
const LISTED_MAX = 100;

/**
 * Flags the messages that match every word of `query`, ignoring case. Returns `undefined` for an
 * empty query. The name of a node matches the messages from and to that node, and any other word
 * matches a part of a name or of the body.
 *
 * A query can end in a value such as `=17` or `="a b"`, which matches that exact value anywhere in
 * the body; see {@linkcode hasValue}. `=17` also matches the messages that carried word 17.
 */
export function search(messages: Messages, query: string): Uint8Array | undefined {
  const [text = "", value] = query.trim().split(/(?:^|\s)=(.+)/s);
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const filters = words.map((word) => wordFilter(messages, word));
  if (value !== undefined) filters.push(valueFilter(messages, asJson(value)));
  if (filters.length === 0) return undefined;
  return Uint8Array.from(messages.bodies, (_, message) =>
    filters.every((matches) => matches(message)) ? 1 : 0,
  );
}

/**
 * Returns the next or previous delivery in order of send time, wrapping around at either end. If
 * nothing is selected, the search starts at `fromS`.
 */
export function stepThrough(
  { fromS: sentS, messages }: DeliveryTable,
  candidates: number[],
  selected: number | undefined,
  fromS: number,
  direction: 1 | -1,
): number | undefined {
  candidates.sort((a, b) => sentS[a]! - sentS[b]! || messages[a]! - messages[b]!);
  const current = selected === undefined ? -1 : candidates.indexOf(selected);
  if (current >= 0)
    return candidates[(current + direction + candidates.length) % candidates.length];
  const after = candidates.findIndex((delivery) => sentS[delivery]! >= fromS);
  if (direction === 1) return candidates[after < 0 ? 0 : after];
  return candidates.at(after < 0 ? -1 : after - 1);
}

/** Renders the table of visible messages. */
export function listDeliveries(
  messages: Messages,
  deliveries: readonly number[],
  select: (delivery: number) => void,
): void {
  const first = deliveries.slice(0, LISTED_MAX);
  first.sort((a, b) => messages.deliveries.fromS[a]! - messages.deliveries.fromS[b]!);
  const rows = first.map((delivery) => {
    const { message, fromS, toS, outcome } = messages.deliveries.at(delivery);
    const row = element("tr", "", isLost(outcome) ? "lost" : "");
    row.dataset["key"] = String(delivery);
    const cell = element("td");
    const button = element("button", fromS.toFixed(6));
    button.setAttribute("type", "button");
    button.addEventListener("click", () => select(delivery));
    cell.append(button);
    const latency =
      outcome === "received" ? `${((toS - fromS) * 1000).toFixed(3)} ms` : describeOutcome(outcome);
    const texts = [
      messages.from(message),
      messages.to(message),
      messages.typeOf(message),
      latency,
      messages.bodies[message]!.slice(0, PREVIEW_LENGTH_MAX),
    ];
    row.append(cell);
    for (const text of texts) row.insertCell().append(...jsonNodes(text));
    return row;
  });
  patchChildren(find("#list tbody"), rows);
  find("#list-more").textContent =
    deliveries.length > LISTED_MAX
      ? `${deliveries.length - LISTED_MAX} more not shown. Zoom in or search to narrow the list.`
      : "";
}

/** Describes a delivery in detail. The body is pretty-printed unless it was truncated. */
export function describeDelivery(messages: Messages, delivery: number): string {
  const { message, fromS, toS, outcome } = messages.deliveries.at(delivery);
  const end = outcome === "received" ? "received" : describeOutcome(outcome);
  const after = `${((toS - fromS) * 1000).toFixed(3)} ms`;
  const when = outcome === "unreported" ? "" : ` ${toS.toFixed(6)} s (after ${after})`;
  return [
    `${messages.from(message)} -> ${messages.to(message)}`,
    `sent ${fromS.toFixed(6)} s, ${end}${when}`,
    prettyPrint(messages.bodies[message]!),
  ].join("\n");
}

/** Describes a delivery in one line. */
export function summarizeDelivery(messages: Messages, delivery: number): string {
  const { message, fromS, toS, outcome } = messages.deliveries.at(delivery);
  const end =
    outcome === "received"
      ? `received after ${((toS - fromS) * 1000).toFixed(1)} ms`
      : describeOutcome(outcome);
  const body = messages.bodies[message]!;
  return `${messages.from(message)} to ${messages.to(message)}, ${end}: ${body.slice(0, PREVIEW_LENGTH_MAX)}`;
}

type MessageFilter = (message: number) => boolean;

/** @param word A word of the query in lowercase. */
function wordFilter(messages: Messages, word: string): MessageFilter {
  const isNamed = messages.names.map((name) => name.toLowerCase() === word);
  if (isNamed.includes(true))
    return (message) => isNamed[messages.src[message]!]! || isNamed[messages.dest[message]!]!;
  // The number at the end of an identifier must be complete, so that k1 does not find k10.
  const end = /\p{L}.*\d$/u.test(word) ? "(?!\\d)" : "";
  const pattern = new RegExp(word.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&") + end);
  return (message) => pattern.test(messages.textOf(message).toLowerCase());
}

function valueFilter(messages: Messages, value: string): MessageFilter {
  return (message) =>
    hasValue(messages.bodies[message]!, value) ||
    rangesInclude(messages.wordsOf(message) ?? "", Number(value));
}

/**
 * Normalizes a search value to the JSON format of message bodies. Invalid JSON is treated as a
 * string.
 */
function asJson(text: string): string {
  try {
    return stringifyJson(parseJson(text));
  } catch {
    return stringifyJson(text);
  }
}

/**
 * Returns whether a body contains a JSON value, ignoring message IDs. Scalars must match exactly;
 * arrays and objects are matched as substrings.
 */
function hasValue(body: string, value: string): boolean {
  if (!body.includes(value)) return false;
  if (/^[[{]/.test(value)) return true;
  let key = "";
  for (const [leaf, name] of body.matchAll(JSON_TOKENS)) {
    if (leaf === value && !MESSAGE_ID_KEYS.includes(key)) return true;
    // If this token is an object key, remember it for the value that follows. Otherwise, clear the
    // previous key.
    key = name ?? "";
  }
  return false;
}

/**
 * Matches JSON keys (captured) and scalar values. A truncated value's token includes the ellipsis,
 * so searches do not mistake it for a complete value.
 */
const JSON_TOKENS = /("(?:[^"\\]|\\.)*"):|"(?:[^"\\]|\\.)*(?:"|$)|[^\s"[\]{},:]+/g;

const MESSAGE_ID_KEYS = ['"msg_id"', '"in_reply_to"'];

function prettyPrint(body: string): string {
  try {
    return stringifyJson(parseJson(body), 2);
  } catch {
    return body;
  }
}
