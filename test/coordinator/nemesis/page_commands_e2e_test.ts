/** Tests the commands of a run's web page against a real Redis server. */
import { expect, test } from "vitest";
import { ControlReader } from "../../../coordinator/host/control.ts";
import { executePageCommand } from "../../../coordinator/nemesis/page_commands.ts";
import { makeRun, r1, r3 } from "../../cli/fixture.ts";
import { EventReader } from "../../../robots/redis/event_stream.ts";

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
  await executePageCommand(store, { kind: "loss", value: 0.5 });
  await executePageCommand(store, { kind: "heal" });
  expect((await store.faults.get()).plan?.rules).toEqual([{ kind: "loss", rate: 0.5 }]);
});

test("healing keeps a partition that has yet to begin", async () => {
  const { store } = await makeRun({ robots: 3 });
  const later = { kind: "partition", groups: [[r1]], afterMs: 600_000 } as const;
  await store.faults.set({ rules: [later, { kind: "cut", from: [r1], to: [r3] }] });
  await executePageCommand(store, { kind: "heal" });
  expect((await store.faults.get()).plan?.rules).toEqual([later]);
});

test("simultaneous commands all take effect, and the last event has the stored plan", async () => {
  const { store } = await makeRun();
  const commands = [
    { kind: "cut" },
    { kind: "loss", value: 0.5 },
    { kind: "duplicate", value: 0.2 },
    { kind: "delayMs", value: 7 },
  ];
  await Promise.all(commands.map((command) => executePageCommand(store, command)));
  const { plan } = await store.faults.get();
  expect(plan?.rules.map(({ kind }) => kind)).toEqual(["loss", "duplicate", "delay", "partition"]);
  const events = await new EventReader(store.redis, store.keys, store).read(1);
  expect(events.map(({ reason }) => JSON.parse(reason!).rules.length)).toEqual([1, 2, 3, 4]);
  expect(JSON.parse(events.at(-1)!.reason!)).toEqual(plan);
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
