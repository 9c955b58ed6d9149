/**
 * Transaction engines shared by the list-append and rw-register fixture nodes.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

/** A read, a register write or a list append. */
export type Operation = readonly [f: "r" | "w" | "append", key: number, value: unknown];

type State = Record<string, unknown>;

/** Consecutive conflicts allowed before a serializable transaction fails. */
const TRIES_MAX = 50;
/** Maximum time between a transaction's snapshot and its commit. */
const WORK_MS = 20;

/** Runs a transaction against a snapshot. Returns its completed steps and its write set. */
export function execute(
  operations: readonly Operation[],
  snapshot: Readonly<State>,
): { readonly txn: Operation[]; readonly writes: State } {
  const writes: State = {};
  const txn = operations.map((operation): Operation => {
    const [f, key, value] = operation;
    const current = writes[key] ?? snapshot[key] ?? null;
    if (f === "r") return [f, key, current];
    writes[key] = f === "w" ? value : [...((current ?? []) as unknown[]), value];
    return operation;
  });
  return { txn, writes };
}

/**
 * Creates a strictly serializable node. All state is stored under one `lin-kv` key and updated with
 * compare-and-set, so each transaction takes effect atomically between its request and response.
 */
export function serializableNode(storeKey: string): (node: Node) => void {
  return (node) => {
    const store = node.kv("lin-kv");
    node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
      for (let tries = 0; tries < TRIES_MAX; tries++) {
        const before = (await store.read(storeKey, null)) as State | null;
        const { txn, writes } = execute(body.txn, before ?? {});
        if (Object.keys(writes).length === 0) return { type: "txn_ok", txn };
        if (await store.compareAndSet(storeKey, before, { ...before, ...writes }, { create: true }))
          return { type: "txn_ok", txn };
        await node.sleep(node.random() * 10);
      }
      throw node.error("txn-conflict", `${TRIES_MAX} consecutive conflicts`);
    });
  };
}

/**
 * Creates a node that runs each transaction on a snapshot and commits it after a random delay.
 * `onConflict` determines how write-write conflicts are handled: "abort" provides snapshot
 * isolation, and "overwrite" causes lost updates.
 */
export function snapshotNode(onConflict: "abort" | "overwrite"): (node: Node) => void {
  return (node) => {
    const state: State = {};
    node.on<{ txn: Operation[] }>("txn", async ({ body }) => {
      const snapshot = { ...state };
      const { txn, writes } = execute(body.txn, snapshot);
      await node.sleep(node.random() * WORK_MS);
      if (onConflict === "abort" && Object.keys(writes).some((key) => state[key] !== snapshot[key]))
        throw node.error("txn-conflict", "write-write conflict");
      Object.assign(state, writes);
      return { type: "txn_ok", txn };
    });
  };
}
