/**
 * Tests how robots handle poison messages. A malformed message is quarantined. A conflicting update
 * causes one robot to restart, but the result is still correct.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { RedisClient } from "../../redis/client.ts";
import { expect, test } from "vitest";

import { RunStore } from "../../robots/redis/run_store.ts";
import { hearsay as wire } from "../../proto/gen/hearsay.js";
import { robotId } from "../../lib/ids.ts";
import { encodeMessage } from "../../robots/engine/envelope.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { secretCodec } from "../../robots/secret/codec.ts";
import { output } from "../cli/fixture.ts";
import { blockWinnerKey } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, onSharedRedis, resultOf, startHearsay } from "../support/hearsay.ts";
import { DEFAULT_SECRET } from "../../coordinator/options.ts";
import { freshRun, openRedis } from "../support/redis.ts";

const victim = robotId("r1");

/** Starts a three-robot run that cannot end before `unblock` is called, and waits until it has converged. */
async function startRun(...more: string[]) {
  const run = freshRun();
  const directory = tempDirectory();
  const args = ["--robots", "3", "--quiet-period", "300ms", "--json", "--log-level", "info"];
  args.push("--secret", DEFAULT_SECRET, ...more);
  const unblock = await blockWinnerKey(run);
  const running = startHearsay(["run", ...onSharedRedis(run, directory), ...args]);
  const redis = await openRedis();
  const store = new RunStore(redis, run);
  await eventually(() => running.stderr().includes("3 of 3 robots know every word"));
  return { run, directory, running, redis, store, unblock };
}

async function eventsOf(directory: string, run: string): Promise<HearsayEvent[]> {
  const lines = (await readFile(join(directory, run, "events.jsonl"), "utf8")).trim().split("\n");
  return lines.map((line) => JSON.parse(line) as HearsayEvent);
}

/** Reads the fields of each quarantined message. */
async function readQuarantine(redis: RedisClient, key: string): Promise<Record<string, string>[]> {
  return (await redis.xrange(key, "-", "+")).map(([, fields]) => {
    const pairs = fields.flatMap((name, i) => (i % 2 === 0 ? [[name, fields[i + 1]!]] : []));
    return Object.fromEntries(pairs) as Record<string, string>;
  });
}

test("a run quarantines garbage in an inbox, ignores an invalid fault plan and completes", async () => {
  const { running, redis, store, unblock } = await startRun("--show-secret");
  const inbox = store.keys.inbox(victim);
  const { Batch } = wire.v1;
  const tooMany = Batch.encode({
    envelopes: Array.from({ length: 100 }, () => new Uint8Array(1)),
  }).finish();
  const garbage: (string | Buffer)[][] = [
    ["hello", "world"],
    ["body", "this is no protobuf"],
    ["body", Buffer.from(Batch.encode({ envelopes: [Buffer.from("no envelope")] }).finish())],
    ["body", ""],
    ["body", Buffer.from(tooMany)],
  ];
  for (const fields of garbage) await redis.xadd(inbox, "*", ...fields);
  await eventually(async () => (await redis.xlen(store.keys.quarantine)) >= garbage.length);
  const plan = JSON.stringify({ rules: [{ kind: "loss", rate: 1, from: "r1" }, null] });
  await redis.hset(store.keys.faults, { version: "by hand", plan });
  await eventually(() => running.stderr().includes("plan-refused"));
  await unblock();
  const done = await running.finished;
  const result = resultOf(done);
  expect(done.code, done.stderr).toBe(0);
  expect(result).toMatchObject({
    quarantined: garbage.length,
    violationCount: 0,
    restarts: 0,
    claims: 1,
  });
  const kept = await readQuarantine(redis, store.keys.quarantine);
  expect(kept.map(({ robot }) => robot)).toEqual(garbage.map(() => victim));
  expect(kept.every(({ reason }) => reason !== undefined && reason.length > 10)).toBe(true);
  expect(kept[0]!["body"]).toBe("hello=world");
});

test("a robot quarantines a conflicting forged update and restarts once", async () => {
  const { run, directory, running, redis, store, unblock } = await startRun();
  const { config } = (await store.describe())!;
  const codec = secretCodec(config.secret.wordCount);
  const known = codec.decodeUpdate((await store.shares.read([victim])).get(victim)!)![0]!;
  const from = robotId("mallory");
  const forged = {
    from,
    generation: 1,
    seq: 1,
    lamport: 7,
    wantsUpdate: false,
    offersUpdate: false,
    summary: undefined,
    update: [{ index: known.index, value: Buffer.from("forged ") }],
  };
  const body = wire.v1.Batch.encode({ envelopes: [encodeMessage(forged, codec)] }).finish();
  await redis.xadd(store.keys.inbox(victim), "*", "from", "mallory", "body", Buffer.from(body));
  await eventually(() => running.stderr().includes(`${victim} was restarted`));
  await unblock();
  const done = await running.finished;
  const result = resultOf(done);
  expect(result).toMatchObject({
    violationCount: 1,
    violations: [{ what: expect.any(String) }],
    restarts: 1,
    claims: 1,
  });
  expect(await readFile(result.copy!, "utf8")).toBe(DEFAULT_SECRET);
  // The output file is correct, but the invariant violation must still fail the run.
  expect(done.code).toBe(1);
  expect(done.stderr).toMatch(/the run failed: 1 invariant violation/);
  const [violation, ...others] = (await eventsOf(directory, run)).filter(
    ({ kind }) => kind === "invariant-violated",
  );
  expect(others).toEqual([]);
  expect(violation).toMatchObject({
    robot: victim,
    violation: {
      what: "a word must never change",
      index: known.index,
      messageId: "mallory-1-1",
    },
  });
  // The words of the user's own secret must reach neither Redis nor the event log.
  expect(String(await redis.xrange(store.keys.events, "-", "+"))).not.toContain("forged");
  expect(await output("inspect", run, "--stream", "events", "--count", "100000")).toContain(
    "(hidden) by mallory-1-1",
  );
  const [evidence] = await readQuarantine(redis, store.keys.quarantine);
  expect(evidence).toMatchObject({ robot: victim, body: "" });
  expect(evidence!["reason"]).toMatch(/a word must never change.*mallory-1-1/);
});
