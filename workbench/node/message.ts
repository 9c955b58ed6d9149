/**
 * Maelstrom protocol messages (doc/protocol.md in jepsen-io/maelstrom): one JSON object per line,
 * with a source, a destination and a body.
 *
 * @module
 */

import type { JsonNumber } from "../../lib/json.ts";

/** Application-defined fields of a message body. */
export interface Fields {
  readonly [field: string]: unknown;
}

/** A message body: the protocol fields plus the application fields `B`. */
export type Body<B extends object = Fields> = {
  /** The message type, such as `read`. */
  readonly type: string;
  /** Request ID, set when a response is expected. The response echoes it as `in_reply_to`. */
  readonly msg_id?: JsonNumber;
  /** In a response, the `msg_id` of the request. */
  readonly in_reply_to?: JsonNumber;
} & Readonly<B>;

/** A message between nodes, clients or services. */
export interface Message<B extends object = Fields> {
  /** The sender's ID. */
  readonly src: string;
  /** The receiver's ID. */
  readonly dest: string;
  /** The message type and payload. */
  readonly body: Body<B>;
}

/** Protocol error codes by name. Codes of 1000 and above are available to applications. */
export const ERROR_CODES = {
  timeout: 0,
  "node-not-found": 1,
  "not-supported": 10,
  "temporarily-unavailable": 11,
  "malformed-request": 12,
  crash: 13,
  abort: 14,
  "key-does-not-exist": 20,
  "key-already-exists": 21,
  "precondition-failed": 22,
  "txn-conflict": 30,
} as const;

/** The name of a protocol error, such as `"timeout"`. */
export type ErrorName = keyof typeof ERROR_CODES;

/**
 * Indefinite error codes: the request may or may not have taken effect. Unrecognized codes are also
 * treated as indefinite.
 */
const INDEFINITE_CODES: readonly number[] = [ERROR_CODES.timeout, ERROR_CODES.crash];

const NAMES_BY_CODE = new Map<number, string>(
  Object.entries(ERROR_CODES).map(([name, code]) => [code, name]),
);

/** Returns the protocol's name for an error code, or `unknown` for an application code. */
export function errorName(code: number): string {
  return NAMES_BY_CODE.get(code) ?? "unknown";
}

/** Returns whether an error code guarantees that the request did not take effect. */
export function isDefinite(code: number): boolean {
  return NAMES_BY_CODE.has(code) && !INDEFINITE_CODES.includes(code);
}

/**
 * The error for a failed request. A handler throws it to send an error response, and `rpc()`
 * rejects with it.
 */
export class RpcError extends Error {
  override readonly name = "RpcError";
  /** A value from {@linkcode ERROR_CODES}, or an application code of 1000 or above. */
  readonly code: number;

  /**
   * Creates an error from a protocol error name or code. If `text` is omitted, that name or code is
   * used as the message.
   */
  constructor(error: ErrorName | number, text: string = String(error)) {
    super(text);
    this.code = codeOf(error);
  }

  /** Whether the request definitely did not take effect. */
  get definite(): boolean {
    return isDefinite(this.code);
  }
}

/**
 * Returns whether `caught` is an {@linkcode RpcError}. If `error` is given, the code must also
 * match. This avoids `instanceof RpcError`, because a program may have loaded another copy of this
 * module.
 */
export function isRpcError(caught: unknown, error?: ErrorName | number): caught is RpcError {
  if (!(caught instanceof Error) || caught.name !== "RpcError" || !("code" in caught)) return false;
  return error === undefined || caught.code === codeOf(error);
}

function codeOf(error: ErrorName | number): number {
  return typeof error === "number" ? error : ERROR_CODES[error];
}
