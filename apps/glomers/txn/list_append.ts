/**
 * Strict serializable list-append transactions on Raft, available while a majority is connected.
 * Each transaction is one log entry, so transactions execute serially. Read-only transactions use
 * ReadIndex instead. See raft/service.ts for the options.
 *
 * @module
 */
import { type Json, stringifyJson } from "../../../lib/json.ts";
import type { Content, Node } from "../../../workbench/node/node.ts";
import { RaftService, type ServiceMachine } from "../raft/service.ts";

/** Request timeout. It must expire before 4.5 s, after which a node drops responses to clients. */
const REQUEST_TIMEOUT_MS = 4000;

/** A read (with a `null` value) or an append. Keys may be any JSON value. */
export type ListStep = readonly [f: "r" | "append", key: Json, value: Json];

export class Lists implements ServiceMachine {
  #lists = new Map<string, Json[]>();

  /** Executes a transaction atomically. Its reads observe its own appends. */
  apply(operation: Json): Content {
    const txn = (operation as readonly ListStep[]).map((step): ListStep => {
      const [f, key, value] = step;
      if (f === "r") return this.#read(key);
      this.#lists.getOrInsert(stringifyJson(key), []).push(value);
      return step;
    });
    return { type: "txn_ok", txn };
  }

  /** Copies the lists, because they keep growing while the snapshot waits to be sent. */
  snapshot(): Json {
    return [...this.#lists].map(([name, list]) => [name, [...list]]);
  }

  restore(state: Json): void {
    const lists = state as readonly (readonly [string, readonly Json[]])[];
    this.#lists = new Map(lists.map(([name, list]) => [name, [...list]]));
  }

  #read(key: Json): ListStep {
    const list = this.#lists.get(stringifyJson(key));
    return ["r", key, list === undefined ? null : [...list]];
  }
}

export default function txnListAppend(node: Node): void {
  const lists = new Lists();
  const service = new RaftService(node, lists, REQUEST_TIMEOUT_MS);
  node.on<{ txn?: unknown }>("txn", ({ body: { txn } }) => {
    if (!isTransaction(txn)) {
      const reason =
        'txn must be an array of ["r", key, null] or ["append", key, value] operations';
      throw node.error("malformed-request", reason);
    }
    const isReadOnly = txn.every(([f]) => f === "r");
    return isReadOnly ? service.read(() => lists.apply(txn)) : service.update(txn);
  });
}

function isTransaction(value: unknown): value is readonly ListStep[] {
  return Array.isArray(value) && value.every(isStep);
}

function isStep(value: unknown): value is ListStep {
  if (!Array.isArray(value) || value.length !== 3) return false;
  return value[0] === "r" || value[0] === "append";
}
