/** Smoke test for `hearsay run`, using a real Redis server, BullMQ and robot processes. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, onTestFinished, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import {
  hearsay,
  onSharedRedis,
  resultOf,
  startHearsay,
  tempDirectory,
} from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { winnerOf } from "../support/winner.ts";

const SECRET = "every robot holds words that no other robot has";

test("a killed robot is restarted, and exactly one robot wins and writes the secret to a file", async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const redis = new Redis(redisUrl());
  onTestFinished(() => redis.disconnect());

  // Keep r1 disconnected until it has been killed. The other robots need its part of the secret, so
  // the run can finish only if r1 is restarted.
  const plan = join(directory, "faults.json");
  writeFileSync(plan, JSON.stringify({ rules: [{ kind: "partition", groups: [["r1"]] }] }));
  const options = ["--robots", "3", "--copies", "1", "--secret", SECRET, "--faults", plan];
  const coordinator = startHearsay(["run", ...onSharedRedis(run, directory), ...options, "--json"]);
  const readR1 = async () =>
    JSON.parse((await redis.hget(`hearsay:{${run}}:roster`, "r1")) ?? "{}");
  await eventually(async () => (await readR1()).state === "running");
  await eventually(async () => (await redis.keys(`{hearsay:${run}}:ticks-*`)).length > 0);
  process.kill((await readR1()).pid, "SIGKILL");
  expect(await hearsay(["faults", run, "heal", "--redis", redisUrl()])).toMatchObject({ code: 0 });

  const finished = await coordinator.finished;
  expect(finished).toMatchObject({ code: 0 });
  const result = resultOf(finished);
  expect(result).toMatchObject({ claims: 1, violationCount: 0 });
  expect(result.restarts).toBeGreaterThan(0);
  expect(JSON.parse((await redis.get(`hearsay:{${run}}:winner`))!).claimant).toBe(winnerOf(result));
  expect(readFileSync(result.file!, "utf8")).toBe(SECRET);
});
