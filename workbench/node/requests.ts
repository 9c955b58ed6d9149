/**
 * Tracks a node's pending RPC requests.
 *
 * @module
 */
import type { JsonNumber } from "../../lib/json.ts";
import type { Body } from "./message.ts";
import { ERROR_CODES, RpcError } from "./message.ts";
import type { Cancel } from "./node.ts";

/**
 * Upper bound for the initial request ID. The ID is randomized so that a restarted node does not
 * match stale responses to new requests.
 */
const FIRST_ID_MAX = 1_000_000;

/** A request awaiting its response. */
export interface PendingRequest {
  /** The value to send as `msg_id`. */
  readonly id: number;
  /** Resolves with the response, or rejects with an {@linkcode RpcError}. */
  readonly response: Promise<Body>;
}

interface Waiting {
  resolve(body: Body): void;
  reject(error: RpcError): void;
  readonly cancel: Cancel;
}

export class Requests {
  readonly #after: (delayMs: number, action: () => void) => Cancel;
  readonly #waiting = new Map<JsonNumber, Waiting>();
  #lastId: number;

  /** @param random A uniform random number in [0, 1) that selects the first request ID. */
  constructor(random: number, after: (delayMs: number, action: () => void) => Cancel) {
    this.#lastId = Math.floor(random * FIRST_ID_MAX);
    this.#after = after;
  }

  /**
   * Registers a request and starts its timeout.
   *
   * @param description Identifies the request in the timeout error.
   */
  open(description: string, timeoutMs: number): PendingRequest {
    const id = ++this.#lastId;
    const { promise: response, resolve, reject } = Promise.withResolvers<Body>();
    const cancel = this.#after(timeoutMs, () => {
      this.#waiting.delete(id);
      reject(new RpcError("timeout", `${description}: no response within ${timeoutMs} ms`));
    });
    this.#waiting.set(id, { resolve, reject, cancel });
    return { id, response };
  }

  /**
   * Settles a request with its response. Late and duplicate responses are ignored, as are responses
   * to requests from before a restart.
   */
  settle(id: JsonNumber, body: Body): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    this.#waiting.delete(id);
    waiting.cancel();
    if (body.type === "error") waiting.reject(errorOf(body));
    else waiting.resolve(body);
  }

  /** Cancels all timeouts. Pending requests never settle. */
  end(): void {
    for (const { cancel } of this.#waiting.values()) cancel();
    this.#waiting.clear();
  }
}

function errorOf({ code, text }: Body): RpcError {
  return new RpcError(
    typeof code === "number" ? code : ERROR_CODES.crash,
    typeof text === "string" ? text : "",
  );
}
