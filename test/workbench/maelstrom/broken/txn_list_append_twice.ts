/**
 * Executes every tenth transaction twice, like a non-idempotent retry. Expected anomaly:
 * `duplicate-elements`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { repeatEveryTenth } from "../parts/intercept.ts";
import txnListAppend from "../correct/txn_list_append.ts";

export default (node: Node): void => txnListAppend(repeatEveryTenth(node, "txn"));
