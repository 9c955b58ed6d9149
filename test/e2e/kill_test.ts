/** Tests that SIGKILL neither corrupts the result nor leaves orphan processes. */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";

import { redisOfRun } from "../../cli/shared/find_redis.ts";
import { connect } from "../../redis/connect.ts";
import { eventually } from "../support/eventually.ts";
import {
  tempDirectory,
  hearsay,
  onSharedRedis,
  resultOf,
  startHearsay,
} from "../support/hearsay.ts";
import { freshRun } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";
import { isAlive, robotProcessesOf } from "../support/processes.ts";

const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

test("completes a run cleanly when robots are killed at random", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  const file = join(import.meta.dirname, "../../LICENSE");
  const args = ["--secret-file", file, "--kill-every", "500ms", "--robots", "4", "--json"];
  const done = await hearsay(["run", ...onSharedRedis(run, dir), ...args]);
  const result = resultOf(done);
  expect(done.code, done.stderr).toBe(0);
  expect(done.stderr).not.toMatch(/warning: with --kill-every|"level":/);
  expect(result.restarts).toBeGreaterThan(0);
  expect(result.claims).toBe(1);
  expect(sha256(await readFile(result.file!))).toBe(sha256(await readFile(file)));
  const record = JSON.parse(await readFile(join(dir, run, "run.json"), "utf8"));
  expect(record.config).toMatchObject({ killEveryMs: 500, hosted: 4 });
  expect(record.fired["kill a robot every 500 ms"]).toBeGreaterThan(0);
  expect(robotProcessesOf(run)).toEqual([]);
});

test("counts the random kills among the faults of the summary", LONG, async () => {
  const args = ["--kill-every", "300ms", "--robots", "4", "--loss", "1"];
  const running = startHearsay(["run", ...onSharedRedis(freshRun(), tempDirectory()), ...args]);
  await eventually(() => running.stdout().includes("(generation 3)"));
  running.process.kill("SIGINT");
  const { stdout } = await running.finished;
  const kills = Number(
    /^ +faults .*kill a robot every 300 ms: fired (\d+) times$/m.exec(stdout)?.[1],
  );
  // The run may end between a kill and the report that its robot is down.
  expect(kills - stdout.match(/ s {2}r\d is down( \(at .*\))?$/gm)!.length, stdout).toBeOneOf([
    0, 1,
  ]);
});

test("warns but still runs when the --kill-every interval is too short", LONG, async () => {
  const args = [
    "--robots",
    "2",
    "--kill-every",
    "250ms",
    "--quiet-period",
    "5s",
    "--timeout",
    "1s",
    "--json",
  ];
  const done = await hearsay(["run", ...onSharedRedis(freshRun(), tempDirectory()), ...args]);
  const hopeless = "warning: no robot can win: --quiet-period 5s is not shorter than --timeout 1s";
  expect(done.stderr.match(/warning: .*/g)).toEqual([
    expect.stringMatching(
      /--kill-every 250ms, the 2 robots have an average uptime of 500 ms.*at least 500ms$/,
    ),
    // A run prints its own warnings when they occur, and again at the end.
    hopeless,
    hopeless,
  ]);
  expect(resultOf(done).ending.kind).not.toBe("won");
});

test("sending SIGKILL to the coordinator also stops the robots and private Redis server", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  const args = [
    "--run",
    run,
    "--runs-dir",
    dir,
    "--robots",
    "3",
    "--quiet-period",
    "1m",
    "--kill-every",
    "700ms",
  ];
  const running = startHearsay(["run", ...args]);
  await eventually(() => robotProcessesOf(run).length >= 2);
  const client = connect((await redisOfRun(run, { dir })).url);
  await eventually(() => client.status === "ready");
  const serverPid = Number(/process_id:(\d+)/.exec(await client.info("server"))![1]);
  client.disconnect();
  expect(isAlive(serverPid)).toBe(true);
  running.process.kill("SIGKILL");
  await running.finished;
  await eventually(() => robotProcessesOf(run).length === 0);
  await eventually(() => !isAlive(serverPid));
});
