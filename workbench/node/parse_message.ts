/**
 * Parses one line of Maelstrom's protocol.
 *
 * @module
 */
import { isObject, parseJson } from "../../lib/json.ts";
import type { Message } from "./message.ts";

export type ParsedMessage =
  | { readonly ok: true; readonly message: Message }
  /** `problem` is a single-line error message. */
  | { readonly ok: false; readonly problem: string };

/** Parses a message and validates `src`, `dest` and `body`, but not the body's contents. */
export function parseMessage(line: string): ParsedMessage {
  let value: unknown;
  try {
    value = parseJson(line);
  } catch (error) {
    // The syntax error quotes the raw input, so mask control characters.
    const problem = (error as SyntaxError).message.replaceAll(/\p{Cc}/gu, "?");
    return { ok: false, problem };
  }
  if (!isObject(value)) return { ok: false, problem: "a message must be an object" };
  if (typeof value["src"] !== "string") return { ok: false, problem: "src must be a string" };
  if (typeof value["dest"] !== "string") return { ok: false, problem: "dest must be a string" };
  if (!isObject(value["body"])) return { ok: false, problem: "body must be an object" };
  return { ok: true, message: value as unknown as Message };
}
