/** Tests how the Keyv adapter handles failed writes and malformed TTLs. */
import { Keyv } from "keyv";
import { describe, expect, test } from "vitest";

import { createKeyv, MeshKeyvStore } from "../../../mesh/adapters/keyv.ts";
import { InvalidValueError } from "../../../mesh/mod.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

const TTL_MS = 600_000;
const MALFORMED_TTLS = [NaN, Infinity, -1, "60", {}] as number[];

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
      expect(() => createKeyv(mesh, { ttl })).toThrow(/^ttl must be a non-negative number/);
    }),
  );

  test.each([
    ["a value that cannot be serialized", { toJSON: () => JSON.parse("{") as unknown }, 0],
    ["a value over 100 KiB", "x".repeat(200_000), 0],
    ["a TTL over the mesh's limit", "new", 2 ** 48],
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

test("the store takes a deadline from Keyv 6, and a TTL from any other caller", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const store = new MeshKeyvStore(mesh);
    await store.set("ttl", "1", TTL_MS);
    await new Keyv(new MeshKeyvStore(mesh)).set("deadline", 1, TTL_MS);
    await store.set("forever", "1", 0);
    expect(await store.hasMany(["ttl", "deadline", "forever"])).toEqual([true, true, true]);
    await sim.sleep(TTL_MS + 1000);
    expect(await store.hasMany(["ttl", "deadline", "forever"])).toEqual([false, false, true]);
  }));
