/** Tests that the report warns when its diagrams show sampled messages. */
import { expect, it } from "vitest";

import { resultOf } from "../../coordinator/observe/run_result.ts";
import { RunTally } from "../../coordinator/observe/run_tally.ts";
import { RunReport } from "../../coordinator/report.ts";
import { robotId } from "../../lib/ids.ts";
import { EventBuffer } from "../../lib/events.ts";
import { RUN_CONFIG } from "../support/run_config.ts";

it.each([
  [5, false],
  [50, true],
])("adds a note only if messages were sampled (sent: %i, note: %s)", async (count, hasNote) => {
  const names = ["r1", "r2"];
  const sender = new EventBuffer(robotId("r1"), 1, "host");
  for (let i = 0; i < count; i++) {
    sender.add("sent", 1100, { messageId: `r1-1-${i}`, peer: robotId("r2") });
  }
  const tally = new RunTally(names);
  const report = new RunReport({
    config: RUN_CONFIG,
    names,
    command: "",
    faults: { rules: [] },
    killEveryMs: undefined,
  });
  report.start(1000);
  for (const event of sender.drain()) {
    tally.apply(event);
    report.onEvent(event);
  }
  const times = { startedAtMs: 1000, endedAtMs: 3000 };
  const result = resultOf({
    run: "x",
    seed: "7",
    robots: 2,
    secret: RUN_CONFIG.secret,
    tally,
    ...times,
  });
  const text = `The diagrams omit some of the ${count} messages`;
  expect((await report.page(result, [])).includes(text)).toBe(hasNote);
});
