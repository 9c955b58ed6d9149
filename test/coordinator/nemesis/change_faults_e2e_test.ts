/** Tests which fault plans an active run accepts. */
import { expect, test } from "vitest";

import { changeFaults } from "../../../coordinator/nemesis/change_faults.ts";
import { makeRun } from "../../cli/fixture.ts";

test("refuses a pause rule once a host that cannot pause a process has joined", async () => {
  const { store } = await makeRun();
  const plan = { rules: [{ kind: "pause", everyMs: 100, forMs: 10 }] } as const;
  await store.redis.hset(store.keys.hosts, 1, JSON.stringify({ name: "a" }));
  expect(await changeFaults(store, () => plan)).toEqual(plan);
  await store.redis.hset(store.keys.hosts, 2, JSON.stringify({ name: "b", canPause: false }));
  await expect(changeFaults(store, () => plan)).rejects.toThrow("cannot inject pauses: host b");
});

test.each([
  [{ kind: "mute", robots: ["r9"] }, "has no robot r9"],
  [{ kind: "loss", rate: 2 }, "cannot use this fault plan"],
] as const)("refuses %j and keeps the current plan", async (rule, problem) => {
  const { store } = await makeRun();
  await expect(changeFaults(store, () => ({ rules: [rule] }))).rejects.toThrow(problem);
  expect((await store.faults.get()).version).toBeUndefined();
});
