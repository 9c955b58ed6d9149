/**
 * Returns an error for every tenth add but applies it anyway. Expected anomaly: `failed-yet-read`.
 * Maelstrom misses this bug.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { failEveryTenth } from "../parts/intercept.ts";
import gSet from "../correct/g_set.ts";

export default (node: Node): void => gSet(failEveryTenth(node, "add", "temporarily-unavailable"));
