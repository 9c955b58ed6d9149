/**
 * A deliberately broken store that acknowledges every tenth write without applying it. Expected
 * anomaly: `nonlinearizable`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { dropEveryTenth } from "../parts/intercept.ts";
import proxy from "../correct/lin_kv_proxy.ts";

export default (node: Node): void => proxy(dropEveryTenth(node, "write"));
