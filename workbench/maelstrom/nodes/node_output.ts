/**
 * Parses and validates the lines that a node writes to stdout (doc/protocol.md in
 * jepsen-io/maelstrom).
 *
 * @module
 */
import { isNumber, isObject, parseJson, stringifyJson, tryParseJson } from "../../../lib/json.ts";
import type { Message } from "../../node/message.ts";
import { printable } from "../../../ui/terminal/printable.ts";

/** Maximum length of an output line quoted in an error message. */
const TEXT_CHARACTERS_MAX = 200;
/** Maximum length of a value quoted in an error message. */
const VALUE_CHARACTERS_MAX = 60;

/** Parses a line. Returns the message, or an error string if the line is invalid. */
export function readMessage(line: string): Message | string {
  let value: unknown;
  try {
    value = parseJson(line);
  } catch (error) {
    if (line.trim() === "") return "must be a JSON object, got an empty line";
    if (messagesIn(line).length > 1) return "each message must end with a newline";
    return `must be JSON: ${printablePrefix((error as Error).message, TEXT_CHARACTERS_MAX)}`;
  }
  if (!isObject(value)) return `must be a JSON object, got ${formatValue(value)}`;
  const { src, dest, body } = value;
  if (typeof src !== "string") return `src must be a string, got ${formatValue(src)}`;
  if (typeof dest !== "string") return `dest must be a string, got ${formatValue(dest)}`;
  if (!isObject(body)) return `body must be an object, got ${formatValue(body)}`;
  const { type, in_reply_to: inReplyTo } = body;
  // Accept a response without a `type`, as Maelstrom does. Many programs omit the type from
  // acknowledgments, because `in_reply_to` already identifies the request.
  if (type === undefined && isNumber(inReplyTo)) return { src, dest, body: { ...body, type: "" } };
  if (typeof type !== "string") return `body.type must be a string, got ${formatValue(type)}`;
  return value as unknown as Message;
}

/** Returns the valid messages in output that lacks the newlines between them. */
export function messagesIn(output: string): Message[] {
  return output.split(/(?<=\})\s*(?=\{)/).flatMap((part) => {
    // Skip text that cannot be a message, which would make `readMessage` call this function again.
    const message = tryParseJson(part) === undefined ? "" : readMessage(part);
    return typeof message === "string" ? [] : [message];
  });
}

/** Truncates node output and escapes non-printable characters. */
export function printablePrefix(text: string, charactersMax: number = TEXT_CHARACTERS_MAX): string {
  if (text.length <= charactersMax) return printable(text);
  return `${printable(text.slice(0, charactersMax))}…`;
}

function formatValue(value: unknown): string {
  if (value === undefined) return "undefined";
  return printablePrefix(stringifyJson(value), VALUE_CHARACTERS_MAX);
}
