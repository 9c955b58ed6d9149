/**
 * Challenge 6c: totally available transactions with read committed isolation. See replica.ts for
 * why there are no aborted reads (G1a), intermediate reads (G1b) or cycles (G1c).
 *
 * @module
 */
export { txnNode as default } from "./txn_node.ts";
