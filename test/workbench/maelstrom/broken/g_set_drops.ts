/**
 * Acknowledges but discards every tenth element. Expected anomaly: `lost`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { dropEveryTenth } from "../parts/intercept.ts";
import gSet from "../correct/g_set.ts";

export default (node: Node): void => gSet(dropEveryTenth(node, "add"));
