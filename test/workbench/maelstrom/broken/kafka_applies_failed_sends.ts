/**
 * Returns an error for every tenth send but appends the message anyway. Expected anomaly: `G1a`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { failEveryTenth } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void => kafka(failEveryTenth(node, "send", "temporarily-unavailable"));
