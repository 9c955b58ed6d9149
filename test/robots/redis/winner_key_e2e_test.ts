/**
 * Tests that exactly one robot claims the winner key despite concurrency, retries and restarts.
 *
 * @module
 */
import type { RedisClient } from "../../../robots/redis/client.ts";
import { expect, onTestFinished, test } from "vitest";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import type { Claim } from "../../../robots/secret/winner_protocol.ts";
import { claimWinner, readWinner } from "../../../robots/redis/winner_key.ts";
import { robotId } from "../../../lib/ids.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

async function open(): Promise<RedisClient> {
  const redis = connect(redisUrl());
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return redis;
}

function claimOf(name: string, generation = 1): Claim {
  return { claimant: robotId(name), generation, digest: "ab".repeat(32) };
}

test("exactly one of 50 concurrent claims wins", async () => {
  const keys = runKeys(freshRun());
  const clients = await Promise.all(Array.from({ length: 10 }, open));
  const claims = Array.from({ length: 50 }, (_, i) => claimOf(`r${i}`));
  const outcomes = await Promise.all(
    claims.map((claim, i) => claimWinner(clients[i % clients.length]!, keys, claim)),
  );
  expect(outcomes.filter((outcome) => outcome === "won")).toHaveLength(1);
  expect(outcomes.filter((outcome) => outcome === "lost")).toHaveLength(49);
  expect(await readWinner(clients[0]!, keys)).toEqual(claims[outcomes.indexOf("won")]);
});

test("returns 'won' again when the winner retries its claim", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  expect(await claimWinner(redis, keys, claimOf("r1"))).toBe("won");
  expect(await claimWinner(redis, keys, claimOf("r1"))).toBe("won");
});

test("a restarted winner recognizes and keeps its existing claim", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  await claimWinner(redis, keys, claimOf("r1", 1));
  expect(await claimWinner(redis, keys, claimOf("r1", 2))).toBe("resumed");
  expect(await readWinner(redis, keys)).toEqual(claimOf("r1", 1));
});

test("the second robot to claim the winner key loses, even after retrying or restarting", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  await claimWinner(redis, keys, claimOf("r1"));
  for (const generation of [1, 1, 2]) {
    expect(await claimWinner(redis, keys, claimOf("r2", generation))).toBe("lost");
  }
});

test("readWinner() returns undefined until a robot has won", async () => {
  expect(await readWinner(await open(), runKeys(freshRun()))).toBeUndefined();
});

test.each(["junk", "null", "7", "{}", '{"claimant":"r 1","generation":1,"digest":""}'])(
  "claimWinner() throws when the winner key holds the invalid value %s",
  async (junk) => {
    const keys = runKeys(freshRun());
    const redis = await open();
    await redis.set(keys.winner, junk);
    await expect(claimWinner(redis, keys, claimOf("r1"))).rejects.toThrow(
      `Redis key ${keys.winner} must hold a JSON object with the fields "claimant", "generation" and "digest", got ${JSON.stringify(junk.slice(0, 40))}`,
    );
  },
);

test("claimWinner() fails fast on a closed connection and can be retried on a new one", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  const claiming = claimWinner(redis, keys, claimOf("r1"));
  redis.disconnect();
  await claiming.catch(() => {});
  await expect(claimWinner(redis, keys, claimOf("r1"))).rejects.toThrow(Error);
  expect(await claimWinner(await open(), keys, claimOf("r1"))).toBe("won");
});
