/** Tests how long a host stays after its attempt, with a real Redis and a stopped clock. */
import { expect, onTestFinished, test } from "vitest";

import { leaveAttempt } from "../../../coordinator/host/after_attempt.ts";
import { removeRunKeys } from "../../../robots/redis/run_keyspace.ts";
import type { RunEnd } from "../../../robots/redis/run_config.ts";
import { makeRun } from "../../cli/fixture.ts";
import { eventually } from "../../support/eventually.ts";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { stopClock } from "../fakes.ts";

async function leave(cause: RunEnd["cause"]) {
  const advance = stopClock();
  const { store } = await makeRun({ config: { isSecretHidden: true } });
  await store.end({ cause, reason: "" });
  const notes: string[] = [];
  let polls = 0;
  let hasLeft = false;
  const finished = new AbortController();
  onTestFinished(() => finished.abort());
  const answer = leaveAttempt(store, (await store.describe())!.config, {
    signal: finished.signal,
    onWait: (note) => notes.push(note),
    onContact: () => polls++,
  }).finally(() => (hasLeft = true));
  const staysAfter = async (ms: number): Promise<boolean> => {
    const count = polls + 3;
    advance(ms);
    await eventually(() => hasLeft || polls >= count);
    return !hasLeft;
  };
  return { store, notes, answer, staysAfter };
}

test.for(["stopped", "interrupted", "timeout"] as const)(
  "leaves at once after: %s",
  async (cause) => {
    const { answer, notes } = await leave(cause);
    expect([await answer, notes]).toEqual(["finished", []]);
  },
);

test("erases the shares of a won run, and stays until the win is acknowledged", async () => {
  const { store, answer, staysAfter } = await leave("won");
  expect([await staysAfter(0), await store.shares.count()]).toEqual([true, 0]);
  await store.redis.hset(store.keys.run, "reported", 1);
  expect(await answer).toBe("finished");
});

test.for(["won", "replaced"] as const)(
  "joins the successor of a run that was %s",
  async (cause) => {
    const { store, answer, staysAfter } = await leave(cause);
    expect(await staysAfter(0)).toBe(true);
    await store.redis.hset(store.keys.run, { id: "from a snapshot", createdAtMs: 1, reported: 1 });
    expect(await staysAfter(0)).toBe(true);
    await removeRunKeys(store);
    const next = await makeRun({ run: store.run, config: { isSecretHidden: true } });
    expect([await answer, await next.store.shares.count()]).toEqual(["next-attempt", 2]);
  },
);

test("leaves after a minute without a coordinator, and says so", async () => {
  const { notes, staysAfter } = await leave("won");
  expect([await staysAfter(0), await staysAfter(59_000), await staysAfter(2000)]).toEqual([
    true,
    true,
    false,
  ]);
  expect(notes.join("\n")).toMatch(/^waiting up to 1 min .*\nwarning: no coordinator .*$/);
});

test("does not rejoin an ended attempt after a rollback that the server ID does not reveal", async () => {
  const { store, run } = await makeRun({ config: { startsPaused: true, isSecretHidden: true } });
  const { redis, keys } = store;
  const host = startHearsay([
    "robot",
    run,
    "--repeat",
    "--redis",
    redisUrl(),
    "--runs-dir",
    tempDirectory(),
  ]);
  await eventually(() => host.stderr().includes("host-started"));
  const snapshot = await redis.dumpBuffer(keys.run);
  await store.end({ cause: "interrupted", reason: "" });
  await eventually(() => host.stderr().includes("waiting for the next one"));
  await redis
    .multi()
    .restore(keys.run, 0, snapshot, "REPLACE")
    .hset(keys.shares, "r1", "word")
    .exec();
  await eventually(async () => (await store.shares.count()) === 0);
  expect(host.stderr().match(/host-started/g)).toHaveLength(1);
});
