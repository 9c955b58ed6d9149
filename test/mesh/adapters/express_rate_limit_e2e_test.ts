/** Tests `MeshRateLimitStore` with express-rate-limit in three processes. */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

import { ENDLESS_WINDOW_MS, RateLimitCluster, SERVERS } from "../../../bench/rate_limit_cluster.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { waitFor } from "../../support/mesh_command.ts";
import { LONG } from "../../support/runs.ts";

const LIMIT = 3;

const cluster = new RateLimitCluster();
beforeAll(() => cluster.start({ limit: LIMIT, windowMs: ENDLESS_WINDOW_MS }));
afterAll(() => cluster.stop());

function expectHits(client: string, hits: number): Promise<void> {
  return waitFor(async () => expect(await cluster.hitsOf(client)).toEqual([hits, hits, hits]));
}

test("refuses a client on every server once its hits add up to the limit", async () => {
  for (let server = 0; server < SERVERS; server++) {
    const { headers } = await cluster.hit(server, "ann");
    expect(Number(headers.get("x-ratelimit-remaining"))).toBe(LIMIT - server - 1);
    const resetMs = 1000 * Number(headers.get("x-ratelimit-reset"));
    expect(Math.abs(resetMs - ENDLESS_WINDOW_MS)).toBeLessThan(BOUNDED_MS);
    await expectHits("ann", server + 1);
  }
  expect(await cluster.exhaust("ann", 1)).toBe(0);
  expect((await cluster.hit(0, "bob")).status).toBe(200);
});

test("takes back the hit of a skipped request", async () => {
  await cluster.hit(0, "cid");
  await cluster.hit(0, "cid", "?refund");
  await expectHits("cid", 1);
});

test("resets one client or all clients from another server", async () => {
  for (const client of ["dan", "eve"]) {
    await cluster.hit(0, client);
    await expectHits(client, 1);
  }
  await cluster.execute(1, { kind: "resetKey", client: "dan" });
  await expectHits("dan", 0);
  await expectHits("eve", 1);
  await cluster.execute(2, { kind: "resetAll" });
  await expectHits("eve", 0);
});

test("admits the limit once per side of a partition, and counts every hit after it heals", async () => {
  await cluster.executeOnAll({ kind: "partition" });
  expect(await cluster.exhaust("fay", 1)).toBe(SERVERS * LIMIT);
  await cluster.executeOnAll({ kind: "heal" });
  await expectHits("fay", SERVERS * (LIMIT + 1));
});

test("frees all counts and admits the client again after the window ends", LONG, async () => {
  const brief = new RateLimitCluster();
  onTestFinished(() => brief.stop());
  await brief.start({ limit: 1, windowMs: 500 });
  await brief.exhaust("ann", 10);
  await brief.hit(0, "bob", "?refund");
  await eventually(async () =>
    (await brief.executeOnAll({ kind: "status" })).every(
      // Each server announces its size limit in one entry.
      ({ storedEntries }) => storedEntries === SERVERS,
    ),
  );
  expect((await brief.hit(0, "ann")).status).toBe(200);
});
