/**
 * Registry of lazily loaded challenge solutions for `hearsay node NAME`.
 *
 * @module
 */
import type { NodeProgram } from "../../workbench/node/node.ts";

type Module = { readonly default: NodeProgram };

export interface NamedProgram {
  readonly description: string;
  readonly load: () => Promise<NodeProgram>;
}

export const PROGRAMS: Readonly<Record<string, NamedProgram>> = {
  broadcast: defineProgram(
    "challenges 3a to 3c: flooding to neighbors with retransmission",
    () => import("./broadcast/broadcast.ts"),
  ),
  "broadcast-hub": defineProgram(
    "challenges 3d and 3e: batched gather/scatter through a hub",
    () => import("./broadcast/hub.ts"),
  ),
  echo: defineProgram("challenge 1: echoes each request", () => import("./echo.ts")),
  "g-counter": defineProgram(
    "challenge 4: totally available state-based CRDT",
    () => import("./g_counter.ts"),
  ),
  "g-counter-seq-kv": defineProgram(
    "challenge 4: one seq-kv key per node",
    () => import("./g_counter_seq_kv.ts"),
  ),
  "g-set": defineProgram("totally available grow-only set", () => import("./g_set.ts")),
  "kafka-lanes": defineProgram(
    "challenge 5c: one log per node with batched replication",
    () => import("./kafka/lanes.ts"),
  ),
  "kafka-lin-kv": defineProgram(
    "challenge 5b: shared log in lin-kv",
    () => import("./kafka/lin_kv.ts"),
  ),
  "kafka-raft": defineProgram(
    "challenge 5: logs on Raft with quorum acknowledgments",
    () => import("./kafka/raft.ts"),
  ),
  "kafka-single": defineProgram(
    "challenge 5a: Kafka-style logs on a single node",
    () => import("./kafka/single.ts"),
  ),
  "lin-kv-raft": defineProgram("linearizable registers on Raft", () => import("./raft/lin_kv.ts")),
  "pn-counter": defineProgram(
    "totally available increment/decrement counter",
    () => import("./pn_counter.ts"),
  ),
  "txn-list-append": defineProgram(
    "strict serializable list-append transactions on Raft",
    () => import("./txn/list_append.ts"),
  ),
  "txn-read-committed": defineProgram(
    "challenge 6c: totally available transactions",
    () => import("./txn/read_committed.ts"),
  ),
  "txn-read-uncommitted": defineProgram(
    "challenge 6b: read uncommitted transactions (same program as 6c)",
    () => import("./txn/read_uncommitted.ts"),
  ),
  "txn-single": defineProgram(
    "challenge 6a: transactions on one node",
    () => import("./txn/single.ts"),
  ),
  "unique-ids": defineProgram(
    "challenge 2: generates unique ids without coordination",
    () => import("./unique_ids.ts"),
  ),
};

/** Creates a {@linkcode PROGRAMS} entry from a description and a dynamic import. */
export function defineProgram(description: string, load: () => Promise<Module>): NamedProgram {
  return { description, load: async () => (await load()).default };
}
