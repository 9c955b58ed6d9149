/**
 * Challenges 6a to 6c: a node that carries out transactions (replica.ts) at any time, and sends
 * them to the other nodes in batches.
 *
 * A node that is killed loses what it acknowledged since its last batch, {@linkcode PUSH_MS}: it
 * writes nothing to its disk, because each transaction would have to wait for that. The remaining
 * state is still read committed.
 *
 * @module
 */
import type { Node } from "../../../robots/node/node.ts";
import { gossiping } from "../../../robots/gossip/gossip.ts";
import { gossipOptions } from "../../../robots/gossip/options.ts";
import { generationName } from "../../../robots/gossip/incarnation_name.ts";
import { parseTransaction, TxnReplica } from "./replica.ts";

/** At 1,000 transactions a second one message carries some dozens. What is longer only adds lag. */
export const PUSH_MS = 50;

export function txnNode(node: Node): void {
  // Transactions are numbered, and a life does not know how far those before it had counted.
  const replica = new TxnReplica(generationName(node));
  const gossip = gossiping(node, replica.registers, gossipOptions(node.args, { pushMs: PUSH_MS }));
  node.on("txn", ({ body }) => {
    const operations = parseTransaction(body.txn);
    if (operations === undefined)
      throw node.error("malformed-request", 'txn must be a list of ["r" or "w", key, value]');
    return { type: "txn_ok", txn: replica.perform(operations, gossip.now()) };
  });
}
