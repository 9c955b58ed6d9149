/** Tests the steps of publishing a result, including a claim that is lost or made again. */
import { expect, test } from "vitest";

import { type ClaimOutcome, PublishingSteps } from "../../../robots/secret/winner_protocol.ts";

test.each<[(ClaimOutcome | "wrote" | "announced")[], string, boolean]>([
  [[], "claim", false],
  [["lost"], "rest", false],
  [["resumed"], "write", true],
  [["won", "wrote"], "announce", true],
  [["won", "wrote", "announced"], "rest", true],
  [["won", "wrote", "announced", "won"], "announce", true],
  [["won", "lost", "wrote"], "rest", false],
  [["won", "lost", "wrote", "won"], "write", true],
])("after %j, the next step is to %s", (history, step, holds) => {
  const steps = new PublishingSteps();
  for (const event of history) {
    if (event === "wrote" || event === "announced") steps[event]();
    else steps.claimed(event);
  }
  expect([steps.step, steps.holds]).toEqual([step, holds]);
});
