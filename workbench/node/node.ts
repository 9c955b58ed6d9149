/**
 * The API available to node programs. The same program runs in real time on stdin and stdout,
 * including under Maelstrom, and deterministically in virtual time. To stay deterministic, it must
 * get time, randomness and timers only from this API and keep all state inside its function.
 *
 * @module
 */
import type { JsonNumber } from "../../lib/json.ts";
import type { Body, ErrorName, Fields, Message, RpcError } from "./message.ts";
import type { Cancel } from "../../lib/environment.ts";
import type { Disk } from "../../lib/storage/disk_contract.ts";

export type { Cancel };

/** An outgoing message body. The runtime adds `msg_id` and `in_reply_to`. */
export interface Content extends Fields {
  /** The message type, such as `read_ok`. */
  readonly type: string;
}

/**
 * A handler's return value, which is sent as the response. A handler that responds later, or not at
 * all, returns nothing.
 */
export type HandlerResult = Content | void | Promise<Content | void>;

/** A request handler, registered with {@linkcode Node.on}. */
export type Handler<B extends object = Fields> = (request: Message<B>) => HandlerResult;

/** A client for a key-value service such as Maelstrom's `lin-kv`, `seq-kv` or `lww-kv`. */
export interface KeyValue {
  /**
   * Reads the value of `key`.
   *
   * @param fallback Returned if the key does not exist.
   * @throws RpcError 20 (key-does-not-exist) if there is no `fallback`, or 0 (timeout).
   */
  read(key: string | JsonNumber, fallback?: unknown): Promise<unknown>;
  /**
   * Sets `key` to `value`.
   *
   * @throws RpcError 0 (timeout), in which case the write may still have taken effect.
   */
  write(key: string | JsonNumber, value: unknown): Promise<void>;
  /**
   * Atomically sets `key` to `to` if its value is `from`.
   *
   * @param options Set `create` to create a missing key (default false).
   * @returns False if the key has another value (22) or does not exist (20), otherwise true.
   * @throws RpcError 0 (timeout), in which case the write may still have taken effect.
   */
  compareAndSet(
    key: string | JsonNumber,
    from: unknown,
    to: unknown,
    options?: { readonly create?: boolean },
  ): Promise<boolean>;
}

/** The interface through which a program uses messaging, timers, storage and services. */
export interface Node {
  /** This node's ID, such as `n0`. */
  readonly id: string;
  /** IDs of all nodes, including this one, in the order given by `init`. */
  readonly ids: readonly string[];
  /** IDs of all other nodes. */
  readonly peers: readonly string[];
  /** The command-line arguments after `--`. */
  readonly args: readonly string[];
  /** Storage that survives restarts. */
  readonly disk: Disk;

  /**
   * Registers the handler for a message type, replacing any previous one. The handler's return
   * value or thrown `RpcError` is sent as the response; any other error crashes the node. Messages
   * without a `msg_id` get no response. Handlers never receive `init` or responses.
   */
  on<B extends object = Fields>(type: string, handler: Handler<B>): void;
  /**
   * Responds to `request` explicitly, possibly after the handler has returned. The requester uses
   * only the first response. A response to a client is dropped if the request is more than 4.5 s
   * old. The client may have timed out by then, and a late response would make Maelstrom stop
   * reading this node's output.
   */
  reply(request: Message<object>, response: Content): void;
  /**
   * Sends a one-way message to `to`. Delivery is not guaranteed.
   *
   * @throws InvalidTypeError if `to` or `content.type` is not a string.
   */
  send(to: string, content: Content): void;
  /**
   * Sends a request to `to` and resolves with the response. If the promise rejects and the program
   * does not catch the error, the node crashes.
   *
   * @param timeoutMs Timeout in milliseconds (default 1000).
   * @throws RpcError if the response is an error (with that error's code) or the request times out
   *   (code 0).
   */
  rpc<B extends object = Fields>(
    to: string,
    content: Content,
    timeoutMs?: number,
  ): Promise<Body<B>>;
  /**
   * Creates an error that a handler can throw as its response:
   * `throw node.error("abort", "conflict")`.
   */
  error(error: ErrorName | number, text?: string): RpcError;
  /** Returns whether `caught` is an `RpcError`. If `error` is given, the code must also match. */
  isError(caught: unknown, error?: ErrorName | number): caught is RpcError;
  /**
   * Calls `action` every `periodMs` milliseconds, starting after one period, without waiting for
   * the previous call to finish. Calls missed during a pause are skipped.
   *
   * @returns A function that cancels the timer.
   * @throws InvalidValueError if `periodMs` is less than 1.
   */
  every(periodMs: number, action: () => void | Promise<void>): Cancel;
  /**
   * Calls `action` once after `delayMs` milliseconds. A negative delay counts as 0.
   *
   * @returns A function that cancels the timer.
   * @throws InvalidValueError if `delayMs` is not a number.
   */
  after(delayMs: number, action: () => void | Promise<void>): Cancel;
  /** Resolves after `ms` milliseconds. */
  sleep(ms: number): Promise<void>;
  /**
   * Returns monotonic time in milliseconds. The origin is arbitrary and may differ between nodes.
   */
  now(): number;
  /** Returns a uniform random number in [0, 1). */
  random(): number;
  /** Writes one log line to stderr. */
  log(text: string): void;
  /**
   * Returns a client for the key-value service named `service`.
   *
   * @param timeoutMs Timeout per request in milliseconds (default 1000).
   */
  kv(service: "lin-kv" | "seq-kv" | "lww-kv" | (string & {}), timeoutMs?: number): KeyValue;
  /**
   * Requests a timestamp from the `lin-tso` service. Each timestamp is greater than all earlier
   * ones.
   *
   * @throws RpcError 0 (timeout) after 1000 ms.
   */
  timestamp(): Promise<number>;
}

/**
 * A node's entry point, called on each start once `init` arrives. Requests are buffered until the
 * function finishes, so it must not loop forever. Use `node.every()` for recurring work.
 */
export type NodeProgram = (node: Node) => void | Promise<void>;
