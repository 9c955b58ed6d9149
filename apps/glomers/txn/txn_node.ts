/**
 * Challenges 6a to 6c: a totally available node that executes transactions locally (see replica.ts)
 * and replicates them in batches.
 *
 * Nothing is persisted, to keep disk latency out of transactions. A kill loses the writes
 * acknowledged since the last batch ({@linkcode PUSH_MS}), but the remaining state is still read
 * committed.
 *
 * @module
 */
import type { Node } from "../../../robots/node/node.ts";
import { startGossip } from "../../../robots/gossip/gossip.ts";
import { gossipOptions } from "../../../robots/gossip/options.ts";
import { generationName } from "../../../robots/gossip/generation_name.ts";
import { parseTransaction, TxnReplica } from "./replica.ts";

/**
 * Batching interval. Under heavy load, it already puts dozens of transactions in each message. A
 * longer interval would mainly add replication lag.
 */
const PUSH_MS = 50;

export function txnNode(node: Node): void {
  // Use a new writer name after each restart, because transaction numbers start over.
  const replica = new TxnReplica(generationName(node));
  const gossip = startGossip(
    node,
    replica.registers,
    gossipOptions(node.args, { pushMs: PUSH_MS }),
  );
  node.on("txn", ({ body }) => {
    const operations = parseTransaction(body.txn);
    if (operations === undefined)
      throw node.error(
        "malformed-request",
        'txn must be an array of ["r", key, null] or ["w", key, value] operations',
      );
    return { type: "txn_ok", txn: replica.execute(operations, gossip.now()) };
  });
}
