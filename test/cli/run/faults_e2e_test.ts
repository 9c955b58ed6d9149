import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { command, type TestRun, makeRun, output } from "../fixture.ts";

async function planOf({ store }: TestRun): Promise<FaultPlan> {
  return (await store.faults.get()).plan!;
}

test("prints the current fault plan when no action is given", async () => {
  const testRun = await makeRun();
  expect(await output("faults", testRun.run)).toBe("no faults\n");
  await testRun.store.faults.set({ rules: [{ kind: "loss", rate: 0.5, from: ["r1"] }] });
  expect(await output("faults", testRun.run, "show")).toBe("drop 50% of messages from r1\n");
});

test("lists --kill-every, which 'clear' does not end", async () => {
  const { run } = await makeRun({ config: { killEveryMs: 2000 } });
  expect(await output("faults", run, "clear")).toBe("kill a robot every 2 s\n");
});

test("'set' replaces the fault plan with rules built from its flags", async () => {
  const testRun = await makeRun();
  await testRun.store.faults.set({ rules: [{ kind: "truncate", rate: 1 }] });
  const { version } = await testRun.store.faults.get();
  const flags =
    "--loss 0.1 --duplicate 0.2 --duplicate-count 3 --delay 5ms --reorder 0.3 --corrupt 0.4 --truncate 0.5 --saturate 0.6";
  const stdout = await output("faults", testRun.run, "set", ...flags.split(" "));
  expect(await planOf(testRun)).toEqual({
    rules: [
      { kind: "loss", rate: 0.1 },
      { kind: "duplicate", rate: 0.2, copies: 2 },
      { kind: "delay", delayMs: 5, jitterMs: 5 },
      { kind: "reorder", rate: 0.3, delayMs: 200 },
      { kind: "corrupt", rate: 0.4 },
      { kind: "truncate", rate: 0.5 },
      { kind: "saturate", rate: 0.6 },
    ],
  });
  expect(stdout.split("\n").slice(0, 2)).toEqual([
    "drop 10% of messages",
    "deliver 20% of messages 3 times",
  ]);
  // The version must change, because robots use it to detect a new fault plan.
  expect((await testRun.store.faults.get()).version).not.toBe(version);
});

test("'set' combines the rules from a plan file with those from flags", async () => {
  const testRun = await makeRun();
  const file = join(tempDirectory(), "plan.json");
  const rule = { kind: "cut", from: ["r1"], to: ["r2"], afterMs: 1000 };
  writeFileSync(file, JSON.stringify({ seed: "s", rules: [rule] }));
  await output("faults", testRun.run, "set", file, "--loss", "1");
  expect(await planOf(testRun)).toEqual({ seed: "s", rules: [{ kind: "loss", rate: 1 }, rule] });
});

test("'set --add' keeps the existing fault rules and seed", async () => {
  const testRun = await makeRun();
  await testRun.store.faults.set({ seed: "s", rules: [{ kind: "loss", rate: 0.5 }] });
  await output("faults", testRun.run, "set", "--add", "--corrupt", "0.1");
  expect(await planOf(testRun)).toEqual({
    seed: "s",
    rules: [
      { kind: "loss", rate: 0.5 },
      { kind: "corrupt", rate: 0.1 },
    ],
  });
});

test("'partition' adds rules, 'heal' removes only those rules, and 'clear' removes all rules", async () => {
  const testRun = await makeRun({ robots: 4 });
  const loss = { kind: "loss" as const, rate: 0.5 };
  await testRun.store.faults.set({ rules: [loss] });
  await output("faults", testRun.run, "partition", "r1,r2", "r3,r4");
  const stdout = await output("faults", testRun.run, "partition", "r1", "r2,r3", "--one-way");
  expect(stdout).toBe(
    "The network is partitioned. Active faults:\n  drop 50% of messages\n  drop messages between {r1, r2}, {r3, r4} and all others\n  drop all messages from r1 to r2, r3\n",
  );
  expect((await planOf(testRun)).rules).toEqual([
    loss,
    {
      kind: "partition",
      groups: [
        ["r1", "r2"],
        ["r3", "r4"],
      ],
    },
    { kind: "cut", from: ["r1"], to: ["r2", "r3"] },
  ]);
  expect(await output("faults", testRun.run, "heal")).toBe(
    "No partition is left. Active faults:\n  drop 50% of messages\n",
  );
  expect(await planOf(testRun)).toEqual({ rules: [loss] });
  expect(await output("faults", testRun.run, "clear")).toBe("no faults\n");
  expect(await planOf(testRun)).toEqual({ rules: [] });
});

test("--json prints the plan's rules and their descriptions", async () => {
  const testRun = await makeRun();
  const stdout = await output("faults", testRun.run, "set", "--loss", "0.5", "--json");
  expect(JSON.parse(stdout)).toEqual({
    run: testRun.run,
    rules: [{ kind: "loss", rate: 0.5 }],
    inWords: ["drop 50% of messages"],
  });
});

test("fails and leaves the current plan unchanged if the new plan names an unknown robot", async () => {
  const testRun = await makeRun({ robots: 3 });
  const file = join(tempDirectory(), "plan.json");
  writeFileSync(file, JSON.stringify({ rules: [{ kind: "loss", rate: 1, to: ["r9"] }] }));
  for (const args of [
    ["partition", "r1,r9", "r2"],
    ["partition", "r1", "r9", "--one-way"],
    ["set", file],
  ]) {
    expect(await command("faults", testRun.run, ...args)).toEqual({
      code: 2,
      stdout: "",
      stderr: `hearsay: cannot use this fault plan: run ${testRun.run} has no robot r9 (robots: r1, r2, r3)\n`,
    });
  }
  expect(await planOf(testRun)).toEqual({ rules: [] });
});

test("rejects changes to the fault plan after the run has ended", async () => {
  const testRun = await makeRun();
  await testRun.store.end({ cause: "won" });
  const { code, stderr } = await command("faults", testRun.run, "clear");
  expect(stderr).toBe(
    `hearsay: cannot change the fault plan of run ${testRun.run}: the run is not active (state: won)\n`,
  );
  expect(code).toBe(1);
  expect(await output("faults", testRun.run)).toBe("no faults\n");
});

test("rejects a change that would exceed the maximum number of fault rules", async () => {
  const testRun = await makeRun();
  const rules = Array.from({ length: 256 }, () => ({ kind: "loss" as const, rate: 0.5 }));
  await testRun.store.faults.set({ rules });
  const { code, stderr } = await command("faults", testRun.run, "partition", "r1");
  expect(stderr).toMatch(/an array of at most 256 rules/);
  expect(code).toBe(2);
  expect((await planOf(testRun)).rules).toHaveLength(256);
});
