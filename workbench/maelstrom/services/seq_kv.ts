/**
 * `seq-kv`: a sequentially consistent key-value store (`Sequential` in src/maelstrom/service.clj of
 * jepsen-io/maelstrom). Operations are totally ordered, and each client (identified by `src`)
 * observes that order monotonically. An operation that changes nothing (a read, a failed `cas` or a
 * write of the existing value) may run against any of the last 32 states, but never one older than
 * the client has seen. Other operations run against the newest state.
 *
 * Staleness is measured in changes rather than time. A slow workbench or network does not increase
 * it, and an idle store does not catch up. To observe all earlier writes, a client must write a
 * unique value and then read.
 *
 * Maelstrom lets a client that is more than 32 states behind move backward. This store never does,
 * and it creates a new state only when a value changes.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import type { Message } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import type { Json } from "../../checkers/history.ts";
import { same } from "../../checkers/json_values.ts";
import { type Key, keyValueRequest } from "./key_value_request.ts";
import type { Service } from "./service.ts";
import type { StaleValue } from "./stale_reads.ts";

/**
 * Number of recent states that a read may observe, including the newest. Maelstrom uses the same
 * value.
 */
export const STATES_KEPT = 32;

/**
 * Maximum number of clients to track. This bounds memory use if nodes send requests with arbitrary
 * `src` values.
 */
export const CLIENTS_MAX = 1024;

/** Receives each request, with the old value that it saw, if any. */
export type AccessListener = (client: string, key: Json, stale: StaleValue | undefined) => void;

/** Undo record for one change. */
interface Change {
  readonly key: Key;
  readonly before: Json | undefined;
}

export class SeqKv implements Service {
  /** The newest state. Older states are derived by undoing recent changes. */
  readonly #values = new Map<Key, Json>();
  /** Version of the newest state, equal to the number of changes so far. */
  #newest = 0;
  /**
   * Ring buffer of recent changes. The change that produced state n is at index n % STATES_KEPT.
   */
  readonly #changes: Change[] = [];
  /** Latest version observed by each client. */
  readonly #seen = new Map<string, number>();
  /**
   * Version assumed for clients that have no entry in `#seen`. It keeps a client's reads from going
   * back in time after its entry is evicted.
   */
  #seenByOthers = 0;

  readonly #onAccess: AccessListener | undefined;

  constructor(onAccess?: AccessListener) {
    this.#onAccess = onAccess;
  }

  handle(message: Message, random: Random): Content {
    const request = keyValueRequest(message);
    if (request.kind === "refused") return request.response;
    const { key, step } = request;
    const { src: client } = message;
    const seen = this.#seen.get(client) ?? this.#seenByOthers;
    const oldest = Math.max(seen, this.#newest - STATES_KEPT + 1);
    const state = oldest + randomBelow(random, this.#newest - oldest + 1);
    const past = this.#valueIn(state, key);
    const inPast = step(past);
    const current = this.#values.get(key);
    const isReadOnly = !changes(past, inPast.next);
    const stale =
      isReadOnly && changes(past, current) ? { served: past, latest: current } : undefined;
    this.#onAccess?.(client, message.body["key"] as Json, stale);
    if (isReadOnly) {
      this.#recordSeen(client, state);
      return inPast.response;
    }
    const { response, next } = step(current);
    if (changes(current, next)) this.#change(key, current, next);
    this.#recordSeen(client, this.#newest);
    return response;
  }

  #valueIn(state: number, key: Key): Json | undefined {
    // Find the first change to the key after `state`. Its undo record holds the value to return.
    for (let n = state + 1; n <= this.#newest; n++) {
      const change = this.#changes[n % STATES_KEPT]!;
      if (change.key === key) return change.before;
    }
    return this.#values.get(key);
  }

  #change(key: Key, before: Json | undefined, next: Json): void {
    this.#newest += 1;
    this.#changes[this.#newest % STATES_KEPT] = { key, before };
    this.#values.set(key, next);
  }

  #recordSeen(client: string, state: number): void {
    if (this.#seen.size >= CLIENTS_MAX && !this.#seen.has(client)) {
      // Too many clients are being tracked, so forget all of them. To keep their reads monotonic,
      // assume from now on that every untracked client has seen the current state.
      this.#seen.clear();
      this.#seenByOthers = this.#newest;
    }
    this.#seen.set(client, state);
  }
}

function changes(before: Json | undefined, next: Json | undefined): next is Json {
  return next !== undefined && (before === undefined || !same(before, next));
}
