import { expect, test, vi } from "vitest";

import { Backlogs } from "../../../coordinator/progress/backlogs.ts";
import { makeRun, r1, r2 } from "../../cli/fixture.ts";

test("refreshes at most every 250 ms, and never twice at once", async () => {
  const backlogs = new Backlogs((await makeRun()).store);
  const startMs = Math.ceil(performance.now());
  const refreshAt = (ms: number, robot: string) => {
    vi.spyOn(performance, "now").mockReturnValueOnce(startMs + ms);
    return backlogs.refresh([robot]);
  };
  await Promise.all([refreshAt(0, r1), refreshAt(300, r2)]);
  await refreshAt(249, r2);
  expect([...backlogs.sizes]).toEqual([[r1, 0]]);
  await refreshAt(250, r2);
  expect([...backlogs.sizes]).toEqual([[r2, 0]]);
});
