/**
 * Returns 0 whenever the counter is negative. Expected anomaly: `final-read`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { mapResponses } from "../parts/intercept.ts";
import pnCounter from "../correct/pn_counter.ts";

export default (node: Node): void =>
  pnCounter(
    mapResponses(node, "read", (response) => ({
      ...response,
      value: Math.max(0, Number(response["value"])),
    })),
  );
