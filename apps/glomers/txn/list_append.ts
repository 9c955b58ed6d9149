/**
 * Transactions that read lists and append to them, strict serializable on any number of nodes,
 * available while a majority of them is connected: a Raft cluster (raft/service.ts, which has the
 * options). A transaction is one log entry, so transactions happen one after the other in the order
 * of the log; one that only reads uses a state that is new enough, and needs no entry.
 *
 * @module
 */
import { type Json, stringifyJson } from "../../../robots/engine/json.ts";
import type { Content, Node } from "../../../robots/node/node.ts";
import { RaftService, type ServiceMachine } from "../raft/service.ts";

/** Clients of transactions wait five seconds. */
const PATIENCE_MS = 4500;

/** A read with null, or an append. Keys are any JSON, mostly numbers. */
export type ListStep = readonly [f: "r" | "append", key: Json, value: Json];

export class Lists implements ServiceMachine {
  #lists = new Map<string, Json[]>();

  /** Carries out a transaction as a whole; its reads include its own appends. */
  apply(operation: Json): Content {
    const txn = (operation as readonly ListStep[]).map((step): ListStep => {
      const [f, key, value] = step;
      if (f === "r") return this.#read(key);
      const name = stringifyJson(key);
      const list = this.#lists.get(name);
      if (list === undefined) this.#lists.set(name, [value]);
      else list.push(value);
      return step;
    });
    return { type: "txn_ok", txn };
  }

  /** Copied: lists grow while snapshots wait to be sent. */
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
  const service = new RaftService(node, lists, PATIENCE_MS);
  node.on<{ txn?: unknown }>("txn", ({ body: { txn } }) => {
    if (!isTransaction(txn)) {
      const must = 'txn must be a list of ["r", key, null] and ["append", key, value]';
      throw node.error("malformed-request", must);
    }
    const onlyReads = txn.every(([f]) => f === "r");
    return onlyReads ? service.read(() => lists.apply(txn)) : service.update(txn);
  });
}

function isTransaction(value: unknown): value is readonly ListStep[] {
  return Array.isArray(value) && value.every(isStep);
}

function isStep(value: unknown): value is ListStep {
  if (!Array.isArray(value) || value.length !== 3) return false;
  return value[0] === "r" || value[0] === "append";
}
