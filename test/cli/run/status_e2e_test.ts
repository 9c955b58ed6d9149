import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import type { RunStatus } from "../../../cli/run/status_snapshot.ts";
import { appendEvents, quarantine } from "../../../robots/redis/event_stream.ts";
import { COORDINATOR } from "../../../robots/redis/keys.ts";
import { claimWinner } from "../../../robots/redis/winner_key.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { tempDirectory, hearsay } from "../../support/hearsay.ts";
import {
  command,
  type TestRun,
  makeRun,
  message,
  output,
  addToInbox,
  r1,
  r2,
  r3,
  WORDS,
} from "../fixture.ts";

/**
 * Creates a run in which r1 is running, r2 is dead, r3 never started, and r4 joined after the run
 * began.
 */
async function makeBusyRun(): Promise<TestRun> {
  const testRun = await makeRun({ robots: 3 });
  const { store, leases } = testRun;
  await store.roster.set(r1, { host: "box-a", pid: 11, generation: 3, state: "running" });
  await leases.acquire(r1, "box-a/10");
  // No host renews this lease, so remove its expiry.
  await store.redis.persist(store.keys.lease(r1));
  await store.roster.set(r2, { host: "box-b", pid: 12, generation: 1, state: "running" });
  const r4 = "r4" as typeof r1;
  await store.roster.set(r4, { host: "box-a", pid: 14, generation: 1, state: "restarting" });
  await addToInbox(store, r2, [message(r1, [{ index: 0, value: WORDS[0]! }])]);
  await addToInbox(store, r2, [message(r1, [{ index: 0, value: WORDS[0]! }])]);
  const started: HearsayEvent = { kind: "started", robot: "r1", generation: 3, known: 5, total: 8 };
  const ticked: HearsayEvent = {
    kind: "ticked",
    robot: "r1",
    generation: 3,
    atMs: Date.now() - 400,
  };
  await appendEvents(store.redis, store.keys, [started, ticked]);
  const quarantined = { robot: r1, reason: "bad", source: "1-0", evidence: Buffer.from("x") };
  await quarantine(store.redis, store.keys, quarantined);
  await store.faults.set({ rules: [{ kind: "loss", rate: 0.25 }] });
  return testRun;
}

test("prints the run's configuration and faults, then a status row for each robot", async () => {
  const { run } = await makeBusyRun();
  const { stdout, code } = await command("status", run);
  expect(code).toBe(0);
  const [head, coordinator, config, progress, winner, faults, quarantined, , ...table] = stdout
    .trimEnd()
    .split("\n");
  expect(head).toMatch(new RegExp(`^run +${run}, running, started [\\d. mins]+ ago$`));
  expect(config).toMatch(
    /3 robots \(1 started, 0 complete\), 8 words \(39 bytes\), each given to 1 robot, protocol anti-entropy:exchange=push-pull:fanout=1 every 50 ms/,
  );
  expect(coordinator).toMatch(/^coordinator absent or not responding;/);
  expect(progress).toBe("progress    20% of words known");
  expect(winner).toBe("winner      none yet");
  expect(faults).toBe("faults      drop 25% of messages");
  expect(quarantined).toBe("quarantine  1 message");
  const rows = table.map((line) => line.trim().split(/ {2,}/));
  expect(rows.map((row) => row.slice(0, 7))).toEqual([
    ["robot", "host", "pid", "generation", "state", "backlog", "words"],
    ["r1", "box-a", "11", "3", "running", "0", "5 of 8"],
    ["r2", "box-b", "12", "1", "gone", "2", "-"],
    ["r3", "-", "-", "0", "waiting", "0", "-"],
    ["r4 (joined)", "box-a", "14", "1", "restarting", "0", "-"],
  ]);
  expect(rows[1]![7]).toMatch(/^[\d.]+ m?s ago$/);
});

test("warns about robots that are not running, unless they are being restarted", async () => {
  const { run } = await makeBusyRun();
  const { stderr } = await command("status", run);
  expect(stderr).toBe(
    `hearsay: warning: no process is running r2, r3: start 'hearsay host ${run}' or 'hearsay robot ${run}' on any machine\n`,
  );
});

test("advises stop only if the coordinator is gone before it has stored the shares", async () => {
  const { run, store } = await makeRun();
  await store.redis.hset(store.keys.run, "state", "dealing");
  expect((await command("status", run)).stderr).toContain(`end the run with 'hearsay stop ${run}'`);
  await store.redis.set(store.keys.lease(COORDINATOR), "box/1");
  expect((await command("status", run)).stderr).toBe("");
});

test("prints the results directory when a finished run's Redis server is unreachable", async () => {
  const dir = tempDirectory();
  await mkdir(join(dir, "gone"));
  // Nothing listens on port 1.
  const record = { run: "gone", redis: "redis://127.0.0.1:1", result: {} };
  await writeFile(join(dir, "gone/run.json"), JSON.stringify(record));
  const { code, stderr } = await hearsay(["status", "gone", "--runs-dir", dir]);
  expect(stderr).toBe(
    `hearsay: run gone has ended and its Redis server is no longer reachable; the results are in ${dir}/gone\n`,
  );
  expect(code).toBe(1);
});

test("--json prints the status as a single JSON object", async () => {
  const { run } = await makeBusyRun();
  const stdout = await output("status", run, "--json");
  expect(stdout.trimEnd()).not.toContain("\n");
  const status = JSON.parse(stdout) as RunStatus;
  expect(status).toMatchObject({
    run,
    state: "running",
    unattended: ["r2", "r3"],
    ending: null,
    claim: null,
    faults: ["drop 25% of messages"],
    quarantined: 1,
  });
  expect(status.processes[0]).toMatchObject({
    robot: "r1",
    holder: "box-a/10",
    known: 5,
    total: 8,
    backlog: 0,
    dealt: true,
  });
  expect(status.processes[0]!.tickAgeMs).toBeGreaterThanOrEqual(400);
  expect(status.processes[3]).toMatchObject({ robot: "r4", dealt: false, holder: null });
});

test.for([
  { robot: r1, text: "wrote /tmp/x" },
  { robot: r2, text: "has not written its file yet" },
])("prints $text for winner r1 after a written event from $robot", async ({ robot, text }) => {
  const { run, store } = await makeRun();
  await claimWinner(store, { claimant: r1, generation: 1, digest: "abc" });
  await appendEvents(store.redis, store.keys, [
    { kind: "written", robot, file: { path: "/tmp/x" } },
  ]);
  expect((await command("status", run)).stdout).toContain(text);
});

describe("status of a finished run", () => {
  test("prints the winner and its output file, and shows no warnings", async () => {
    const { run, store } = await makeBusyRun();
    await claimWinner(store, { claimant: r3, generation: 2, digest: "abc" });
    await store.end({
      cause: "won",
      win: { robot: "r1", host: "", file: { path: "/tmp/secret.txt", bytes: 1, sha256: "ab" } },
    });
    const stdout = await output("status", run);
    expect(stdout).toContain("winner      r3 (generation 2), sha256 abc, wrote /tmp/secret.txt");
    expect(stdout).toMatch(/r2 .* stopped /);
    expect(stdout).toContain("coordinator absent");
    await store.redis.hset(store.keys.run, "reported", 1);
    expect((await command("status", run)).stdout).not.toContain("coordinator");
  });

  test("describes a stopped run as final", async () => {
    const { run, store } = await makeRun();
    expect(await output("stop", run)).toBe(`stopped ${run}: no robots were running\n`);
    const stdout = await output("status", run);
    expect(stdout).toContain(`${run}, stopped by hearsay stop, started `);
    expect(stdout).toContain("winner      none\n");
    await store.redis.set(store.keys.winner, '{"claimant":"r1","generation":1,"digest":"abc"}');
    expect(await output("status", run)).toContain("did not write its file\n");
  });

  test("prints the failure reason", async () => {
    const { run, store } = await makeRun();
    await store.end({ cause: "timeout", reason: "no winner within 10 ms" });
    expect(await output("status", run)).toContain(", failed (no winner within 10 ms), started ");
  });
});

test("escapes terminal control sequences", async () => {
  const { run, store } = await makeRun({ robots: 1 });
  await store.roster.set(r1, { host: "\u001b[2Jbox", pid: 1, generation: 1, state: "running" });
  const { stdout } = await command("status", run);
  expect(stdout).toContain(String.raw`\u{1b}[2Jbox`);
  expect(stdout).not.toContain("\u001b");
});

test.for([
  [undefined, "24 min"],
  [60_000, "1 min without progress"],
] as const)("shows the timeout that applies (idle: %s)", async ([idleTimeoutMs, text]) => {
  const { run } = await makeRun({ config: { timeoutMs: 1_440_000, idleTimeoutMs } });
  expect((await command("status", run)).stdout).toContain(`, timeout ${text}, `);
});
