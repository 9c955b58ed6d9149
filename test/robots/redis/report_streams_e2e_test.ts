/** Tests the streams of reports against a real Redis. */
import { expect, test } from "vitest";

import { robotName } from "../../../lib/ids.ts";
import { AttemptOverError } from "../../../robots/redis/attempt.ts";
import { removeRunKeys } from "../../../robots/redis/run_keyspace.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { freshRun, openRedis } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

const R1 = robotName(0);
const HEADER = { piece: 1, pieceCount: 1, generation: 1, firstRound: 0, isLate: false };
const PIECES = Array.from({ length: 6 }, (_, round) => ({
  ...HEADER,
  round,
  reports: "é".repeat(5000),
}));

async function openRun(name = freshRun()): Promise<RunStore> {
  const store = new RunStore(await openRedis(), name);
  await store.create(RUN_CONFIG);
  await store.open();
  return store;
}

test("a full stream takes more only after a read, and a repeated write adds nothing", async () => {
  const store = await openRun();
  const append = () => store.reports.append(R1, PIECES, 20_000);
  expect([await append(), await append(), await append()]).toEqual([2, 3, 3]);
  expect(await store.reports.read([R1])).toEqual([PIECES.slice(0, 3)]);
  expect(await store.reports.read([R1])).toEqual([[]]);
  expect(await append()).toBe(5);
  expect(await store.redis.xlen(store.keys.reports(R1))).toBe(3);
  expect(await store.redis.pttl(store.keys.reports(R1))).toBeGreaterThan(0);
  await removeRunKeys(store);
  expect(await store.redis.exists(store.keys.reports(R1))).toBe(0);
});

test("an ended run takes no more reports", async () => {
  const store = await openRun();
  await store.end({ cause: "measured", reason: "observed for 5 rounds" });
  expect(await store.reports.append(R1, PIECES, 1e6)).toBe(0);
  expect(await store.redis.exists(store.keys.reports(R1))).toBe(0);
});

test("the reports of a lost attempt never reach the next one", async () => {
  const lost = await openRun();
  await lost.reports.append(R1, PIECES.slice(3), 1e6);
  await lost.redis.del(lost.keys.run);
  const { reports } = await openRun(lost.run);
  await expect(lost.reports.append(R1, PIECES, 1e6)).rejects.toThrow(AttemptOverError);
  expect(await reports.read([R1])).toEqual([[]]);
  await reports.append(R1, PIECES, 1e6);
  expect(await reports.read([R1])).toEqual([PIECES]);
});
