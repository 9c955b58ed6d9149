/** Tests `MeshKeyvStore` with Keyv in three processes. */
import { afterAll, beforeAll, expect, test } from "vitest";

import { Peer } from "../../../bench/peer.ts";
import type { MeshStatus } from "../../../mesh/mod.ts";
import { waitFor } from "../../support/mesh_command.ts";
import type { KeyvCall } from "./keyv_program.ts";

const NODES = [0, 1, 2];
const DAY_MS = 86_400_000;

const processes: Peer[] = [];

beforeAll(async () => {
  const peers: string[] = [];
  for (const node of NODES) {
    processes.push(new Peer("../test/mesh/adapters/keyv_program.ts", { peers }));
    peers.push((await statusOf(node)).address);
  }
});
afterAll(() => Promise.all(processes.map((each) => each.end())));

async function call(
  node: number,
  namespace: string,
  method: KeyvCall["method"],
  ...args: unknown[]
): Promise<unknown> {
  return (await processes[node]!.request<{ result: unknown }>({ namespace, method, args })).result;
}

function statusOf(node: number): Promise<MeshStatus> {
  return call(node, "", "status") as Promise<MeshStatus>;
}

function expectEverywhere(namespace: string, expected: object): Promise<void> {
  return waitFor(async () => {
    for (const node of NODES)
      expect(await call(node, namespace, "iterator")).toEqual(Object.entries(expected));
  });
}

test("shares writes and deletes between processes", async () => {
  expect(await call(0, "users", "set", "ann", { age: 30 })).toBe(true);
  await call(1, "users", "setMany", [{ key: "bob", value: 2, ttl: DAY_MS }]);
  await expectEverywhere("users", { ann: { age: 30 }, bob: 2 });
  expect(await call(2, "users", "getMany", ["bob", "ann"])).toEqual([2, { age: 30 }]);
  expect(await call(2, "users", "hasMany", ["ann", "cid"])).toEqual([true, false]);
  expect(await call(2, "users", "deleteMany", ["ann", "cid"])).toEqual([true, false]);
  await expectEverywhere("users", { bob: 2 });
});

test("clears only its own namespace", async () => {
  for (const namespace of ["a", "a:b"]) {
    await call(0, namespace, "set", "key", namespace);
    await expectEverywhere(namespace, { key: namespace });
  }
  await call(1, "a", "clear");
  await expectEverywhere("a", {});
  await expectEverywhere("a:b", { key: "a:b" });
});

test("expires a key everywhere and frees it without reviving its old value", async () => {
  const { entries } = (await statusOf(0)).storage;
  await call(0, "sessions", "set", "key", "old");
  await expectEverywhere("sessions", { key: "old" });
  await call(1, "sessions", "set", "key", "new", 200);
  await expectEverywhere("sessions", {});
  for (const node of NODES)
    await waitFor(async () => expect((await statusOf(node)).storage.entries).toBe(entries));
});

test("a write that is too large or fails removes the old value everywhere", async () => {
  const large = "x".repeat(200_000);
  for (const key of ["a", "b", "c", "d"]) await call(0, "pages", "set", key, 1);
  await expectEverywhere("pages", { a: 1, b: 1, c: 1, d: 1 });
  expect(await call(1, "pages", "set", "a", large)).toBe(false);
  const batch = [
    { key: "b", value: 2 },
    { key: 5, value: 2 },
    { key: "c", value: 2 },
  ];
  expect(await call(2, "pages", "setMany", batch)).toMatch(/^InvalidTypeError/);
  await expectEverywhere("pages", { d: 1 });
});
