/** Tests the options and windows of `MeshRateLimitStore`. */
import { rateLimit } from "express-rate-limit";
import { expect, test, vi } from "vitest";

import { MeshRateLimitStore } from "../../../mesh/adapters/express_rate_limit.ts";
import { InvalidValueError } from "../../../mesh/mod.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

test("limiters share counts only if they have the same prefix and window length", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const storeOf = (windowMs: number, prefix?: string): MeshRateLimitStore => {
      const store = new MeshRateLimitStore(mesh, { prefix });
      rateLimit({ windowMs, store });
      return store;
    };
    const stores = [storeOf(2000), storeOf(2000, "rl:"), storeOf(1000), storeOf(2000, "login")];
    // Both window lengths now end at the same time.
    await sim.sleep(3500 - (mesh.nowMs() % 2000));
    expect(stores.map((store) => store.increment("ann").totalHits)).toEqual([1, 2, 1, 1]);
    stores[0]!.resetAll();
    expect(stores.map((store) => store.get("ann")?.totalHits ?? 0)).toEqual([0, 0, 1, 1]);
  }));

test("limiters without a prefix have their own counts, which they share with other servers", () =>
  simulateMesh(async (sim) => {
    const [a, b] = (await sim.openAll(["a", "b"])).map((mesh) => {
      const stores = [new MeshRateLimitStore(mesh), new MeshRateLimitStore(mesh)];
      for (const store of stores) rateLimit({ windowMs: 2 ** 30, store });
      return stores;
    });
    for (const index of [0, 1, 1]) a![index]!.increment("ann");
    await sim.sleep(1000);
    expect(b!.map((store) => store.get("ann")?.totalHits)).toEqual([1, 2]);
  }));

test("windows end at multiples of windowMs, so a new client can get the limit twice in a row", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const store = new MeshRateLimitStore(mesh);
    rateLimit({ windowMs: 60_000, store });
    const hit = (): number => store.increment("ann").totalHits;
    await sim.sleep(119_900 - (mesh.nowMs() % 60_000));
    expect([hit(), hit()]).toEqual([1, 2]);
    await sim.sleep(200);
    expect([hit(), hit()]).toEqual([1, 2]);
  }));

test.each([0, 10_000])("counts keys apart that differ in a lone surrogate at index %i", (index) =>
  simulateMesh(async (sim) => {
    const store = new MeshRateLimitStore(await sim.open("a"));
    rateLimit({ windowMs: 60_000, store });
    const keys = ["\ud800", "\udc00", "\ufffd", "\ud800"].map((end) => "k".repeat(index) + end);
    expect(keys.map((key) => store.increment(key).totalHits)).toEqual([1, 1, 1, 2]);
  }),
);

test.each([NaN, Infinity, 0, -1, 0.5, "60000"] as number[])(
  "reports the windowMs %o at once and on every hit",
  (windowMs) =>
    simulateMesh(async (sim) => {
      const store = new MeshRateLimitStore(await sim.open("a"));
      const error = vi.fn<() => void>();
      rateLimit({ windowMs, store, logger: { error, warn: error } });
      expect(error).toHaveBeenCalledWith(expect.any(InvalidValueError), expect.any(String));
      expect(() => store.increment("ann")).toThrow(/^windowMs must be a positive integer, got /);
    }),
);

test.each<unknown>(["login", { prefix: 1 }, { windowMs: 1000 }])(
  "rejects the options %o",
  (options) =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      expect(() => new MeshRateLimitStore(mesh, options as object)).toThrow(InvalidValueError);
    }),
);
