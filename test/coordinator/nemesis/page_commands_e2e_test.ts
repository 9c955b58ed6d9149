/** Tests the commands of a run's web page against a real Redis server. */
import { expect, test } from "vitest";
import { ControlReader } from "../../../coordinator/host/control.ts";
import { executePageCommand } from "../../../coordinator/nemesis/page_commands.ts";
import { makeRun, r1, r3 } from "../../cli/fixture.ts";

test("a repeated cut adds one partition and keeps the other rules", async () => {
  const { store } = await makeRun({ robots: 4, config: { robotsPerProcess: 2 } });
  const planned = { kind: "partition", groups: [[r3]] } as const;
  await store.faults.set({ rules: [planned] });
  await executePageCommand(store, { kind: "cut" });
  await executePageCommand(store, { kind: "cut" });
  const { plan } = await store.faults.get();
  expect(plan?.rules).toEqual([planned, { kind: "partition", groups: [["r1-r2"]] }]);
});

test("healing removes a cut and keeps the network faults", async () => {
  const { store } = await makeRun();
  await executePageCommand(store, { kind: "cut" });
  await executePageCommand(store, { kind: "network", loss: 0.5, duplicate: 0, delayMs: 0 });
  await executePageCommand(store, { kind: "heal" });
  expect((await store.faults.get()).plan?.rules).toEqual([{ kind: "loss", rate: 0.5 }]);
});

test.each([r1, "r1-r2"])("kills %s for 30 s, or until it is revived", async (robot) => {
  const { store } = await makeRun({ config: { robotsPerProcess: 2 } });
  const control = new ControlReader(store.redis, store.keys);
  await control.read();
  for (const kind of ["kill", "revive"]) await executePageCommand(store, { kind, robot });
  expect(await control.read()).toEqual([
    { command: "kill", robot, forMs: 30_000 },
    { command: "resume", robot },
  ]);
});

test.each([true, false])(
  "moves the start time only of a paused run (paused: %s)",
  async (startsPaused) => {
    const { store } = await makeRun({ config: { startsPaused } });
    await executePageCommand(store, { kind: "start" });
    expect("unpausedAtMs" in (await store.runFields())).toBe(startsPaused);
  },
);

test.each([
  [{ kind: "explode" }, "invalid control command"],
  [{ kind: "kill", robot: "r9" }, "has no robot r9 (robots: r1, r2)"],
  [{ kind: "cut" }, "the run is not active (state: stopped)"],
])("rejects %j in a stopped run", async (command, problem) => {
  const { store } = await makeRun();
  await store.end({ cause: "stopped", reason: "stopped by the test" });
  await expect(executePageCommand(store, command)).rejects.toThrow(problem);
});
