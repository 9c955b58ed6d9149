/**
 * Reports every tenth transaction as aborted but commits it anyway. Expected anomaly: `G1a`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { failEveryTenth } from "../parts/intercept.ts";
import txnListAppend from "../correct/txn_list_append.ts";

export default (node: Node): void => txnListAppend(failEveryTenth(node, "txn", "abort"));
