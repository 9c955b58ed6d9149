/** Tests how the Keyv adapter handles failed writes, malformed TTLs and other servers. */
import { Keyv } from "keyv";
import { describe, expect, onTestFinished, test, vi } from "vitest";

import { createKeyv, MeshKeyvStore } from "../../../mesh/adapters/keyv.ts";
import { InvalidValueError, Mesh } from "../../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";

const TTL_MS = 600_000;
const MALFORMED_TTLS = [NaN, "60", {}] as number[];

describe.each([
  ["set", (keyv: Keyv, value: unknown, ttl: number) => keyv.set("a", value, ttl)],
  [
    "setMany",
    (keyv: Keyv, value: unknown, ttl: number) => keyv.setMany([{ key: "a", value, ttl }]),
  ],
])("%s", (_name, write) => {
  test.each(MALFORMED_TTLS)("rejects the TTL %o and removes the old value", (ttl) =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const keyv = createKeyv(mesh);
      await keyv.set("a", "old");
      await expect(write(keyv, "new", ttl)).rejects.toThrow(InvalidValueError);
      expect(await keyv.has("a")).toBe(false);
      expect(() => createKeyv(mesh, { ttl })).toThrow(/^ttl must be a number/);
    }),
  );

  test.each([-5, 0, 2 ** 48, Number.MAX_SAFE_INTEGER, Infinity])(
    "treats the TTL %d as Keyv's own store does",
    (ttl) =>
      simulateMesh(async (sim) => {
        const results = [];
        for (const keyv of [createKeyv(await sim.open("a")), new Keyv()]) {
          await keyv.set("a", "old");
          results.push([await write(keyv, "new", ttl), await keyv.get("a")]);
        }
        expect(results[0]).toEqual(results[1]);
      }),
  );

  test.each([
    ["a value that cannot be serialized", { toJSON: () => JSON.parse("{") as unknown }, TTL_MS],
  ])("reports %s and removes the old value", (_case, value, ttl) =>
    simulateMesh(async (sim) => {
      const keyv = createKeyv(await sim.open("a"));
      const errors: unknown[] = [];
      keyv.on("error", (error) => void errors.push(error));
      await keyv.set("a", "old");
      expect([await write(keyv, value, ttl)].flat()).toEqual([false]);
      expect(errors).toEqual([expect.any(Error)]);
      expect(await keyv.has("a")).toBe(false);
    }),
  );
});

test.each(MALFORMED_TTLS)(
  "the store rejects the deadline %o and removes the old value",
  (expires) =>
    simulateMesh(async (sim) => {
      const store = new MeshKeyvStore(await sim.open("a"));
      const keyv = new Keyv(store);
      await keyv.set("a", "old");
      await expect(store.set("a", "new", expires)).rejects.toThrow(/^expires must be/);
      expect(await keyv.has("a")).toBe(false);
    }),
);

test("the store takes a deadline, also before it belongs to a Keyv instance", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const store = new MeshKeyvStore(mesh);
    const keys = ["direct", "through Keyv", "forever", "past"];
    await store.set("direct", "1", Date.now() + TTL_MS);
    await new Keyv(new MeshKeyvStore(mesh)).set("through Keyv", 1, TTL_MS);
    await store.set("forever", "1");
    await store.set("past", "1", Date.now() - 200);
    expect(await store.hasMany(keys)).toEqual([true, true, true, false]);
    await sim.sleep(TTL_MS + 1000);
    expect(await store.deleteMany(keys)).toEqual([false, false, true, false]);
  }));

/** Opens a cache on each of two servers, and waits until both can answer. */
async function openPair(sim: MeshSimulation, options?: Parameters<typeof createKeyv>[1]) {
  const [a, b] = await sim.openAll(["a", "b"]);
  const here = createKeyv(a, options);
  const there = createKeyv(b, options);
  await Promise.all([here.has("a"), there.has("a")]);
  return { here, there };
}

test.each<[string, (keyv: Keyv) => Promise<unknown>, string | undefined]>([
  ["set", (keyv) => keyv.set("a", "new"), "new"],
  ["setMany", (keyv) => keyv.setMany([{ key: "a", value: "new" }]), "new"],
  ["delete", (keyv) => keyv.delete("a"), undefined],
  ["deleteMany", (keyv) => keyv.deleteMany(["a"]), undefined],
  ["clear", (keyv) => keyv.clear(), undefined],
])("an awaited %s replaces another server's value, and is visible there", (_, write, expected) =>
  simulateMesh(async (sim) => {
    const { here, there } = await openPair(sim);
    await there.set("a", "old");
    await write(here);
    expect(await there.get("a")).toBe(expected);
  }),
);

test.each<[string, (keyv: Keyv) => Promise<unknown>, unknown]>([
  ["get", (keyv) => keyv.get("a"), 1],
  ["getMany", (keyv) => keyv.getMany(["a"]), [1]],
  ["has", (keyv) => keyv.has("a"), true],
  ["hasMany", (keyv) => keyv.hasMany(["a"]), [true]],
  ["iterator", async (keyv) => (await keyv.iterator().next()).value, ["a", 1]],
  ["delete", (keyv) => keyv.delete("a"), true],
])("%s on a new server waits for the existing keys", (_, call, expected) =>
  simulateMesh(async (sim) => {
    await createKeyv(await sim.open("a")).set("a", 1);
    expect(await call(createKeyv(await sim.open("b", { seeds: ["a"] })))).toEqual(expected);
  }),
);

test.each([
  ["a value over 100 KiB", "a", "x".repeat(200_000)],
  ["a value that is too large only in bytes", "a", "€".repeat(40_000)],
  ["a value larger than the cache", "a", "x".repeat(5_000_000)],
  ["a long key", "k".repeat(8000), "new"],
])("%s is a miss on every server, with one warning", (_, key, value) =>
  simulateMesh(async (sim) => {
    const { here, there } = await openPair(sim, { sizeBytesMax: 2 ** 20 });
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    await here.set("kept", 1);
    await here.set(key, "old");
    expect(await here.set(key, value)).toBe(false);
    expect(await there.get(key)).toBeUndefined();
    const batch = [
      { key, value },
      { key: "small", value: "new" },
    ];
    expect(await here.setMany(batch)).toEqual([false, true]);
    expect(await there.getMany([key, "small", "kept"])).toEqual([undefined, "new", 1]);
    expect(warn.mock.calls).toEqual([
      [
        expect.stringMatching(/^cannot cache an entry: (key|value) must be at most/),
        { code: "HEARSAY_CACHE_ENTRY_TOO_LARGE" },
      ],
    ]);
  }),
);

test("the store removes the old value of an oversized entry without the help of createKeyv()", () =>
  simulateMesh(async (sim) => {
    vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const store = new MeshKeyvStore(await sim.open("a"));
    await store.set("a", "old");
    expect(await store.set("a", "x".repeat(200_000))).toBe(false);
    expect(await store.has("a")).toBe(false);
  }));

test("a server whose system clock is fast does not delete a key early", () =>
  simulateMesh(async (sim) => {
    const { here, there } = await openPair(sim);
    await here.set("a", 1, TTL_MS);
    const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 2 * TTL_MS);
    expect(await there.get("a")).toBe(1);
    clock.mockRestore();
    await sim.sleep(TTL_MS + 1000);
    expect(await there.get("a")).toBeUndefined();
  }));

test("keeps keys with lone surrogates apart from each other and from their escapes", () =>
  simulateMesh(async (sim) => {
    const { here, there } = await openPair(sim);
    const keys = ["\ud800", "\udc00", "\ufffd", "\\ud800", '"\\ud800"'];
    for (const key of keys) await here.set(key, key);
    expect(await there.getMany(keys)).toEqual(keys);
    const listed: unknown[] = [];
    for await (const [key] of there.iterator()) listed.push(key);
    expect(new Set(listed)).toEqual(new Set(keys));
  }));

test("a paused server delays writes by a second, with a warning, and catches up before it reads", () =>
  simulateMesh(async (sim) => {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const { here, there } = await openPair(sim);
    await here.set("a", "old");
    const heal = sim.partition(["b"]);
    sim.process("b").pause();
    const startMs = sim.nowMs();
    await here.set("a", "new");
    await here.delete("a");
    expect(sim.nowMs() - startMs).toBeLessThan(1500);
    expect(warn.mock.calls).toEqual([
      ["a cache write was not confirmed by b", { code: "HEARSAY_CACHE_UNCONFIRMED" }],
    ]);
    heal();
    sim.process("b").resume();
    expect(await there.get("a")).toBeUndefined();
  }));

test("reports an unconfirmed write to onUnconfirmed after timeoutMs", () =>
  simulateMesh(async (sim) => {
    const onUnconfirmed = vi.fn<(ids: string[]) => void>();
    const { here } = await openPair(sim, { timeoutMs: 200, onUnconfirmed });
    sim.kill("b");
    const startMs = sim.nowMs();
    expect(await here.set("a", 1)).toBe(true);
    expect(sim.nowMs() - startMs).toBeLessThan(300);
    expect(onUnconfirmed.mock.calls).toEqual([[["b"]]]);
  }));

test("fails instead of waiting forever on a server that cannot join", async () => {
  await using mesh = await Mesh.open({ bootstrapExpect: 2, peers: ["127.0.0.1:9"] });
  const store = new MeshKeyvStore(mesh, { timeoutMs: 10 });
  await expect(store.get("a")).rejects.toThrow("has not joined");
});

test.each<object>([{ maxSize: 1 }, { onUnconfirmed: 1 }, { timeoutMs: 0 }])(
  "the store rejects the options %o",
  (options) =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      expect(() => new MeshKeyvStore(mesh, options)).toThrow(InvalidValueError);
    }),
);
