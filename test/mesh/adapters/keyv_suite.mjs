/**
 * Runs Keyv's conformance suite, and the failure cases that differ in Keyv 5. The package test copies
 * this file into a project that has installed both.
 */
import suite, { keyvIteratorTests } from "@keyv/test-suite";
import { Mesh } from "hearsay-mesh";
import { createKeyv, MeshKeyvStore } from "hearsay-mesh/keyv";
import { Keyv } from "keyv";
import * as test from "vitest";

const { afterAll, expect, it } = test;
const mesh = await Mesh.open();
afterAll(() => mesh.close());

// The suite gives the store to its own instances, which must not inherit a namespace.
const createStore = () => Object.assign(createKeyv(mesh).store, { namespace: undefined });

for (const tests of [suite, keyvIteratorTests]) tests(test, Keyv, createStore);

it("refuses the store for Keyv 6, which would take a TTL for a deadline", () => {
  const store = new MeshKeyvStore(mesh);
  for (const use of [() => new Keyv(store), () => new Keyv({ store })])
    expect(use).toThrow("upgrade keyv to 6, or use createKeyv(mesh)");
});

it("reads the third argument of set() as a TTL", async () => {
  const keyv = createKeyv(mesh);
  await keyv.set("day", 1, 86_400_000);
  await keyv.set("brief", 1, 1);
  await expect.poll(() => keyv.has("brief"), { timeout: 60_000 }).toBe(false);
  expect(await keyv.has("day")).toBe(true);
});

it.each([NaN, "60"])("rejects the TTL %o and removes the old value", async (ttl) => {
  const plain = new Keyv(createStore(), { throwOnErrors: true });
  for (const keyv of [plain, createKeyv(mesh)]) {
    const entries = [{ key: "a", value: "new", ttl }];
    for (const write of [() => keyv.set("a", "new", ttl), () => keyv.setMany(entries)]) {
      await keyv.set("a", "old");
      await expect(write()).rejects.toThrow("ttl must be a number");
      expect(await keyv.get("a")).toBeUndefined();
    }
  }
});
