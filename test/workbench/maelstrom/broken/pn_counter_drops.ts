/**
 * A deliberately broken counter that acknowledges but discards every tenth addition. Expected
 * anomaly: `final-read`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { dropEveryTenth } from "../parts/intercept.ts";
import pnCounter from "../correct/pn_counter.ts";

export default (node: Node): void => pnCounter(dropEveryTenth(node, "add"));
