/** Tests how observers infer from leases that a robot has disappeared with its host. */
import { expect, test, vi } from "vitest";

import { Liveness } from "../../../coordinator/progress/liveness.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { makeRun, r1, r2, r3 } from "../../cli/fixture.ts";

/** Creates a run in which r1 has a lease, r2 has lost its lease, and r3 has never started. */
async function fixture() {
  const { store } = await makeRun({ robots: 3 });
  await store.redis.set(store.keys.lease(r1), "there/1");
  let nowMs = Math.ceil(performance.now());
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const tally = new RunTally([r1, r2, r3]);
  const liveness = new Liveness(store, tally);
  const report = (robot: string, generation = 1) =>
    tally.apply({ kind: "ticked", robot, generation, known: 1, total: 8, atMs: monotonicNowMs() });
  const checkAfter = async (delayMs: number) => {
    nowMs += delayMs;
    const events = await liveness.check();
    for (const event of events) tally.apply(event);
    return events.map(({ robot, kind }) => `${robot} ${kind}`);
  };
  for (const robot of [r1, r2]) report(robot);
  await checkAfter(0);
  return { store, liveness, report, checkAfter };
}

test("reports a silent robot once, after its lease has been free for a second", async () => {
  const { liveness, checkAfter } = await fixture();
  expect([await checkAfter(999), liveness.unheld, liveness.heldCount]).toEqual([[], [], 1]);
  expect([await checkAfter(1), liveness.unheld]).toEqual([["r2 died"], [r2, r3]]);
  expect(await checkAfter(1000)).toEqual([]);
});

test.for([
  [1, ["r2 returned"]],
  [2, []],
] as const)(
  "revokes a death only if the same process reports again (generation %i)",
  async ([generation, expected]) => {
    const { report, checkAfter } = await fixture();
    await checkAfter(1000);
    report(r2, generation);
    expect([await checkAfter(0), await checkAfter(999)]).toEqual([expected, []]);
  },
);

test("restarts the grace period when the leases cannot be read", async () => {
  const { store, liveness, checkAfter } = await fixture();
  store.redis.disconnect();
  await expect(checkAfter(1000)).rejects.toThrow(Error);
  expect(liveness.unheld).toEqual([]);
});
