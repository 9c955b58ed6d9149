/**
 * Challenge 6a, single-node transactions. It reuses the multi-node program (txn_node.ts), which on
 * one node executes transactions serially and is therefore strict serializable.
 *
 * @module
 */
export { txnNode as default } from "./txn_node.ts";
