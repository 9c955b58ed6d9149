/** Tests the commands of a run's web page against a real Redis server. */
import { expect, test } from "vitest";
import { executePageCommand } from "../../../coordinator/nemesis/page_commands.ts";
import { makeRun, r1, r2, r3 } from "../../cli/fixture.ts";

test("a repeated cut adds one partition and keeps the other rules", async () => {
  const { store } = await makeRun({ robots: 4, config: { robotsPerProcess: 2 } });
  const planned = { kind: "partition", groups: [[r3]] } as const;
  await store.setFaults({ rules: [planned] });
  await executePageCommand(store, { kind: "cut" });
  await executePageCommand(store, { kind: "cut" });
  const { plan } = await store.faults();
  expect(plan?.rules).toEqual([planned, { kind: "partition", groups: [[r1, r2]] }]);
});
