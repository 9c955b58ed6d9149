/**
 * Reports every tenth transaction as aborted but commits it anyway. Expected anomaly: `G1a`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { failEveryTenth } from "../parts/intercept.ts";
import txnRwRegister from "../correct/txn_rw_register_available.ts";

export default (node: Node): void => txnRwRegister(failEveryTenth(node, "txn", "abort"));
