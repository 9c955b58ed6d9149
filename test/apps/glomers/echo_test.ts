/** Tests the echo node. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import echo from "../../../apps/glomers/echo.ts";
import { trial } from "../../workbench/maelstrom/parts/trial.ts";
import { startInitializedNode } from "../../workbench/node/fixture.ts";

describe("echo", () => {
  it("echoes any JSON value", async () => {
    const node = startInitializedNode(echo);
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const payload: unknown = JSON.parse(JSON.stringify(value));
        node.receive({ type: "echo", msg_id: 7, echo: payload });
        expect(node.bodies()).toEqual([{ type: "echo_ok", in_reply_to: 7, echo: payload }]);
      }),
      { numRuns: 30 },
    );
  });

  it("passes the echo workload", async () => {
    const { outcome } = await trial("../../../apps/glomers/echo", { workload: "echo", rate: 10 });
    expect(outcome.problems).toEqual([]);
    expect(outcome.availability.okFraction).toBe(1);
  });
});
