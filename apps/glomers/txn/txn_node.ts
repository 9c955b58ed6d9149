/**
 * Challenges 6a to 6c: a totally available node that executes transactions locally (see replica.ts)
 * and replicates them in batches.
 *
 * The node persists nothing, so transactions never wait for the disk. If it is killed, it loses the
 * writes acknowledged since the last batch was sent (see {@linkcode PUSH_MS}). This does not
 * violate read-committed isolation.
 *
 * @module
 */
import type { Node } from "../../../workbench/node/node.ts";
import { startGossip } from "../gossip/start_gossip.ts";
import { gossipOptions } from "../gossip/options.ts";
import { randomGenerationName } from "../gossip/generation_name.ts";
import { parseTransaction, TxnReplica } from "./replica.ts";

/**
 * Replication batch interval. Under heavy load, each batch holds dozens of transactions. A longer
 * interval would mainly add replication lag.
 */
const PUSH_MS = 50;

export function txnNode(node: Node): void {
  // Use a new writer name after each restart, because transaction numbers start over.
  const replica = new TxnReplica(randomGenerationName(node));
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
