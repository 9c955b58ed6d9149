/**
 * Tests that exactly one robot claims the winner key despite concurrency, retries and restarts.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { Claim } from "../../../robots/secret/winner_protocol.ts";
import { claimWinner, readWinner } from "../../../robots/redis/winner_key.ts";
import { robotId } from "../../../lib/ids.ts";
import { makeRun, openStore } from "../../cli/fixture.ts";

function claimOf(name: string, generation = 1): Claim {
  return { claimant: robotId(name), generation, digest: "ab".repeat(32) };
}

test("exactly one of 50 concurrent claims wins", async () => {
  const { store } = await makeRun();
  const clients = await Promise.all(Array.from({ length: 10 }, () => openStore(store.run)));
  const claims = Array.from({ length: 50 }, (_, i) => claimOf(`r${i}`));
  const outcomes = await Promise.all(
    claims.map((claim, i) => claimWinner(clients[i % clients.length]!, claim)),
  );
  expect(outcomes.filter((outcome) => outcome === "won")).toHaveLength(1);
  expect(outcomes.filter((outcome) => outcome === "lost")).toHaveLength(49);
  expect(await readWinner(store.redis, store.keys)).toEqual(claims[outcomes.indexOf("won")]);
});

test("returns 'won' again when the winner retries its claim", async () => {
  const { store } = await makeRun();
  expect(await claimWinner(store, claimOf("r1"))).toBe("won");
  expect(await claimWinner(store, claimOf("r1"))).toBe("won");
});

test("a restarted winner recognizes and keeps its existing claim", async () => {
  const { store } = await makeRun();
  await claimWinner(store, claimOf("r1", 1));
  expect(await claimWinner(store, claimOf("r1", 2))).toBe("resumed");
  expect(await readWinner(store.redis, store.keys)).toEqual(claimOf("r1", 1));
});

test("the second robot to claim the winner key loses, even after retrying or restarting", async () => {
  const { store } = await makeRun();
  await claimWinner(store, claimOf("r1"));
  for (const generation of [1, 1, 2]) {
    expect(await claimWinner(store, claimOf("r2", generation))).toBe("lost");
  }
});

test("no robot wins a run that has ended", async () => {
  const { store } = await makeRun();
  await store.end({ cause: "stopped", reason: "stopped by the test" });
  expect(await claimWinner(store, claimOf("r1"))).toBe("lost");
  expect(await readWinner(store.redis, store.keys)).toBeUndefined();
});

test.each(["junk", "null", "7", "{}", '{"claimant":"r 1","generation":1,"digest":""}'])(
  "claimWinner() throws when the winner key holds the invalid value %s",
  async (junk) => {
    const { store } = await makeRun();
    await store.redis.set(store.keys.winner, junk);
    await expect(claimWinner(store, claimOf("r1"))).rejects.toThrow(
      `Redis key ${store.keys.winner} must hold a JSON object with the fields "claimant", "generation" and "digest", got ${JSON.stringify(junk.slice(0, 40))}`,
    );
  },
);

test("claimWinner() fails fast on a closed connection and can be retried on a new one", async () => {
  const { store } = await makeRun();
  const claiming = claimWinner(store, claimOf("r1"));
  store.redis.disconnect();
  await claiming.catch(() => {});
  await expect(claimWinner(store, claimOf("r1"))).rejects.toThrow(Error);
  expect(await claimWinner(await openStore(store.run), claimOf("r1"))).toBe("won");
});
