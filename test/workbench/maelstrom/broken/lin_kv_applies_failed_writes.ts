/**
 * Returns an error for every tenth write but applies it anyway. Expected anomaly:
 * `nonlinearizable`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { failEveryTenth } from "../parts/intercept.ts";
import proxy from "../correct/lin_kv_proxy.ts";

export default (node: Node): void =>
  proxy(failEveryTenth(node, "write", "temporarily-unavailable"));
