/**
 * The winner channel: one claim stands whatever gets lost.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { expect, onTestFinished, test } from "vitest";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import type { Claim } from "../../../robots/secret/winner_protocol.ts";
import { claimWinner, readWinner } from "../../../robots/redis/winner_key.ts";
import { robotId } from "../../../robots/engine/ids.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

async function open(): Promise<Redis> {
  const redis = connect(redisUrl);
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return redis;
}

function claimOf(name: string, generation = 1): Claim {
  return { claimant: robotId(name), generation, digest: "ab".repeat(32) };
}

test("of 50 robots that claim at once over 10 connections exactly one wins", async () => {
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

test("a claim repeated in the same life, as after a lost reply, has still won", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  expect(await claimWinner(redis, keys, claimOf("r1"))).toBe("won");
  expect(await claimWinner(redis, keys, claimOf("r1"))).toBe("won");
});

test("a claim of an earlier life is resumed, and the first claim stands as it was", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  await claimWinner(redis, keys, claimOf("r1", 1));
  expect(await claimWinner(redis, keys, claimOf("r1", 2))).toBe("resumed");
  expect(await readWinner(redis, keys)).toEqual(claimOf("r1", 1));
});

test("who comes second has lost, also when it claims again", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  await claimWinner(redis, keys, claimOf("r1"));
  for (const generation of [1, 1, 2]) {
    expect(await claimWinner(redis, keys, claimOf("r2", generation))).toBe("lost");
  }
});

test("nobody has won before the first claim", async () => {
  expect(await readWinner(await open(), runKeys(freshRun()))).toBeUndefined();
});

test.each(["junk", "null", "7", "{}", '{"claimant":"r 1","generation":1,"digest":""}'])(
  "what is no claim is named, as nobody can win against it: %s",
  async (junk) => {
    const keys = runKeys(freshRun());
    const redis = await open();
    await redis.set(keys.winner, junk);
    await expect(claimWinner(redis, keys, claimOf("r1"))).rejects.toThrow(
      `${keys.winner} must hold JSON of claimant, generation and digest: got ${JSON.stringify(junk)}`,
    );
  },
);

test("a claim fails with the connection instead of waiting, and stands if it arrived", async () => {
  const keys = runKeys(freshRun());
  const redis = await open();
  const claiming = claimWinner(redis, keys, claimOf("r1"));
  redis.disconnect();
  await claiming.catch(() => {});
  await expect(claimWinner(redis, keys, claimOf("r1"))).rejects.toThrow(Error);
  expect(await claimWinner(await open(), keys, claimOf("r1"))).toBe("won");
});
