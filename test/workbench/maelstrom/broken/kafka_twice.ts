/**
 * Deliberately faulty node that appends every tenth message twice, as a non-idempotent retry would.
 * Expected anomaly: `duplicate`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { repeatEveryTenth } from "../parts/intercept.ts";
import kafka from "../correct/kafka.ts";

export default (node: Node): void => kafka(repeatEveryTenth(node, "send"));
