/**
 * Interface of the built-in services that nodes can call (doc/services.md and
 * src/maelstrom/service.clj in jepsen-io/maelstrom). A service has no access to the clock or
 * network. Its responses depend only on earlier requests and the random source.
 *
 * @module
 */
import type { Random } from "../../../lib/random.ts";
import { ERROR_CODES, type ErrorName, type Message } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";

export interface Service {
  /**
   * Executes a request and returns the response. A request that returns an error has no effect.
   *
   * @param random Source for nondeterministic choices, such as the staleness of a read.
   */
  handle(request: Message, random: Random): Content;
}

/** Builds a protocol error body (doc/protocol.md). */
export function errorContent(error: ErrorName, text: string): Content {
  return { type: "error", code: ERROR_CODES[error], text };
}
