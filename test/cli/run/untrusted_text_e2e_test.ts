/** Tests that a client of Redis cannot send control characters to the terminal of a command. */
import { expect, test } from "vitest";

import { appendEvents } from "../../../robots/redis/event_stream.ts";
import { eventually } from "../../support/eventually.ts";
import { command, makeRun, r1, type TestRun } from "../fixture.ts";
import type { CommandResult } from "../in_process.ts";

/** Clears the screen twice. `JSON.stringify` does not escape the second form. */
const HOSTILE = "\u001b[2J\u009b2Jhostile";

async function makeHostileRun(): Promise<TestRun> {
  const testRun = await makeRun();
  const { redis, keys } = testRun.store;
  const entry = { host: HOSTILE, pid: HOSTILE, generation: 1, state: "running" };
  await redis.hset(keys.roster, r1, JSON.stringify(entry));
  await redis.set(keys.lease(r1), HOSTILE);
  await redis.set(keys.winner, JSON.stringify({ claimant: r1, generation: 1, digest: HOSTILE }));
  const config = { ...(await testRun.store.describe())!.config, ticks: HOSTILE, seed: HOSTILE };
  await redis.hset(keys.run, "config", JSON.stringify(config));
  const file = { path: HOSTILE, bytes: 1, sha256: HOSTILE };
  await appendEvents(redis, keys, [{ kind: "written", robot: r1, file }]);
  return testRun;
}

function expectEscaped({ stdout, stderr }: CommandResult): void {
  expect(stdout).toContain("hostile");
  expect((stdout + stderr).replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
}

test.for(["status", "inspect"].flatMap((name) => [name, `${name} --json`]))(
  "%s escapes every field",
  async (line) => {
    const { run, store } = await makeHostileRun();
    await store.redis.hset(store.keys.run, "state", HOSTILE);
    expectEscaped(await command(...line.split(" "), run));
  },
);

test.for(["kill", "kill --json"])("%s escapes every field", async (line) => {
  const { run, store } = await makeHostileRun();
  const result = command(...line.split(" "), run, r1);
  await eventually(async () => (await store.redis.xlen(store.keys.control)) > 0);
  await store.roster.set(r1, { host: HOSTILE, pid: 2, generation: 2, state: "running" });
  expectEscaped(await result);
});
