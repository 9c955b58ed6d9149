/**
 * Acknowledges but discards every tenth message. Expected anomaly: `lost`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { dropEveryTenth } from "../parts/intercept.ts";
import broadcast from "../correct/broadcast.ts";

export default (node: Node): void => broadcast(dropEveryTenth(node, "broadcast"));
