/**
 * Challenge 6b: totally available transactions with read uncommitted isolation. This reuses the
 * read committed implementation (txn_node.ts), since the stronger guarantee costs nothing extra and
 * rules out both dirty writes and dirty reads.
 *
 * @module
 */
export { txnNode as default } from "./txn_node.ts";
