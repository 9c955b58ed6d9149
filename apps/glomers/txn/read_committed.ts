/**
 * Challenge 6c, totally available read committed: replica.ts explains why there are no aborted
 * reads (G1a), intermediate reads (G1b) or cycles (G1c).
 *
 * @module
 */
export { txnNode as default } from "./txn_node.ts";
