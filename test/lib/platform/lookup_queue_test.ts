/** Tests that host name lookups use one thread at most, and that slow names go last. */
import { expect, test } from "vitest";

import { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import { LookupQueue } from "../../../lib/platform/lookup_queue.ts";
import { seededRandom, shuffle } from "../../../lib/random.ts";
import { seedFor } from "../../support/runs.ts";

/** Runs `use` in virtual time and returns the name and start time of each lookup. */
async function trace(use: (lookup: LookupQueue["lookup"]) => Promise<unknown>): Promise<string[]> {
  const cluster = new SimulatedCluster();
  const started: string[] = [];
  const { lookup } = new LookupQueue(async (host) => {
    started.push(`${host}@${cluster.nowMs()}`);
    await cluster.sleep(host === "slow" ? 5000 : 1);
    if (host === "slow") throw new Error("EAI_AGAIN");
    return ["10.0.0.1"];
  }, cluster.nowMs);
  await cluster.run(() => use(lookup));
  return started;
}

test("runs one lookup at a time and shares it among concurrent callers", async () => {
  const started = await trace((lookup) =>
    Promise.all(["a", "b", "a", "b"].map((host) => lookup(host))),
  );
  expect(started).toEqual(["a@0", "b@1"]);
});

test("runs a name that was slow after all others", async () => {
  const started = await trace(async (lookup) => {
    await expect(lookup("slow")).rejects.toThrow("EAI_AGAIN");
    await Promise.allSettled([lookup("a"), lookup("slow"), lookup("b")]);
  });
  expect(started).toEqual(["slow@0", "a@5000", "b@5001", "slow@5002"]);
});

test("skips a waiting lookup only if all of its callers have aborted", async () => {
  const signal = AbortSignal.abort();
  const started = await trace((lookup) =>
    Promise.allSettled([lookup("a"), lookup("b", signal), lookup("c", signal), lookup("c")]),
  );
  expect(started).toEqual(["a@0", "c@1"]);
});

test("remembers only the first 1,024 slow names", async () => {
  const started: string[] = [];
  const { lookup } = new LookupQueue(
    (host) => {
      started.push(host);
      return Promise.resolve([]);
    },
    () => 5000 * started.length,
  );
  const hosts = Array.from({ length: 1100 }, (_, index) => String(index));
  for (const host of hosts) await lookup(host);
  shuffle(hosts, seededRandom(seedFor("slow names")));
  await Promise.all(["first", ...hosts].map((host) => lookup(host)));
  const remembered = hosts.filter((host) => Number(host) < 1024);
  expect(started.slice(-1024)).toEqual(remembered);
});
