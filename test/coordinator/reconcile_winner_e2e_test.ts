/** Tests that the result, the winner key and the run's hash agree after Redis loses one of them. */
import { expect, test, vi } from "vitest";

import { RunTally } from "../../coordinator/progress/run_tally.ts";
import { reconcileWinner } from "../../coordinator/reconcile_winner.ts";
import { robotId } from "../../lib/ids.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { claimWinner, readWinner } from "../../robots/redis/winner_key.ts";
import { r1, r2 } from "../cli/fixture.ts";
import { freshRun, openRedis } from "../support/redis.ts";
import { RUN_CONFIG } from "../support/run_config.ts";

/** Returns a run in which the coordinator saw r1 win, but Redis has no record of it. */
async function lostWin(): Promise<{ store: RunStore; tally: RunTally }> {
  const redis = await openRedis();
  const store = new RunStore(redis, freshRun());
  await store.create(RUN_CONFIG);
  const tally = new RunTally(["r1", "r2"]);
  tally.apply({ kind: "winner", robot: "r1" });
  tally.apply({ kind: "written", robot: "r1", file: { path: "/a", bytes: 9, sha256: "ab" } });
  return { store, tally };
}

test("restores the winner key and the outcome from the events", async () => {
  const { store, tally } = await lostWin();
  await reconcileWinner(store, tally, true);
  expect(await readWinner(store.redis, store.keys)).toMatchObject({ claimant: "r1", digest: "ab" });
  expect(await store.runFields()).toMatchObject({ state: "won", winner: "r1", file: "/a" });
  expect(tally.claims).toBe(1);
});

test("prefers the stored winner and counts both writers if the events name another", async () => {
  const { store, tally } = await lostWin();
  await store.end("won", { winner: "r2", file: "/b", bytes: 9, sha256: "ab" });
  await reconcileWinner(store, tally, true);
  expect(tally).toMatchObject({ winner: "r2", claims: 2, written: { path: "/b" } });
  expect([...tally.writers]).toEqual(["r1", "r2"]);
});

test("counts the holder of the winner key even if it never reported", async () => {
  const { store, tally } = await lostWin();
  const claim = { claimant: robotId("r2"), generation: 1, digest: "ab" };
  await claimWinner(store.redis, store.keys, claim);
  await reconcileWinner(store, tally, true);
  expect(tally.claims).toBe(2);
});

test("writes nothing if the run has been cleaned", async () => {
  const { store, tally } = await lostWin();
  await store.redis.del(store.keys.run);
  await reconcileWinner(store, tally, true);
  expect(await store.redis.exists(store.keys.run, store.keys.winner)).toBe(0);
});

test("writes nothing into a newer run with the same name", async () => {
  const { store, tally } = await lostWin();
  const next = new RunStore(store.redis, store.run);
  await next.supersede();
  await next.create(RUN_CONFIG);
  await reconcileWinner(store, tally, true);
  await store.correctOutcome({ winner: "r1" });
  expect(await readWinner(store.redis, store.keys)).toBeUndefined();
  expect((await next.poll()).state).toBe("dealing");
});

test.each([
  [r1, "won"],
  [r2, "failed"],
])("if %s holds the key, a failed run that r1 wrote is %s", async (claimant, state) => {
  const { store, tally } = await lostWin();
  await claimWinner(store.redis, store.keys, { claimant, generation: 1, digest: "ab" });
  await store.end("failed", { reason: "timed out" });
  await reconcileWinner(store, tally, false);
  const fields = await store.runFields();
  expect([fields["state"], "reason" in fields]).toEqual([state, state === "failed"]);
});

test("restores only the key if Redis has the outcome, and retries during a failover", async () => {
  const { store, tally } = await lostWin();
  tally.apply({ kind: "started", robot: "r1", generation: 3 });
  await store.end("won", { winner: "r1", file: "/stored", bytes: 9, sha256: "ab" });
  vi.spyOn(store, "describe").mockRejectedValueOnce(new Error("Connection is closed."));
  await reconcileWinner(store, tally, true);
  expect(await readWinner(store.redis, store.keys)).toMatchObject({
    claimant: "r1",
    generation: 3,
  });
  expect(await store.runFields()).toMatchObject({ file: "/stored" });
});
