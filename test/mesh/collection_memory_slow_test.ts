/** Tests that collections are forgotten when they are unused, and only then. */
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import { MergeRuleConflictError, Mesh } from "../../mesh/mod.ts";
import { eventually } from "../support/eventually.ts";
import { heapBytes } from "../support/hostile.ts";

const NAME_COUNT = 10_000;

/** Opens two connected nodes. Weak references need real turns of the event loop. */
async function openPair(): Promise<[Mesh, Mesh]> {
  const a = await Mesh.open({ id: "a" });
  const b = await Mesh.open({ id: "b", peers: [a.status().address] });
  onTestFinished(async () => void (await Promise.all([a.close(), b.close()])));
  await b.joined();
  return [a, b];
}

test("emptied and unused collections leave no memory behind, on the writer or its peer", async () => {
  const [a, b] = await openPair();
  const use = async (start: number, count: number): Promise<void> => {
    const names = Array.from({ length: count }, (_, i) => `room/${start + i}`);
    for (const name of names) {
      a.valueSet(name).add("ann");
      a.map(name, { merge: "sum" }).get("k");
      a.counter(name).onChange(() => {})();
      a.log(name).entries();
    }
    await eventually(() => b.status().storage.entries === count);
    for (const name of names) a.valueSet(name).delete("ann");
    await eventually(() => b.status().storage.entries === 0);
  };
  await use(-1000, 1000);
  const beforeBytes = heapBytes();
  await use(0, NAME_COUNT);
  // Finalizers run some time after a collection.
  await eventually(() => heapBytes() - beforeBytes < 100 * NAME_COUNT);
  expect([...b.valueSet("room/0").values()]).toEqual([]);
});

test("a collection that has listeners, entries or a reference survives garbage collection", async () => {
  const [a, b] = await openPair();
  const added: unknown[] = [];
  a.valueSet("listened to").onChange((value) => added.push(value));
  const held = a.counter("held");
  a.map("written", { merge: "max" }).add("k", 1);
  const cursor = a.log("written").append(1);
  for (let i = 0; i < 1000; i++) a.map(`unused/${i}`);
  await setImmediate();
  heapBytes();
  await setImmediate();
  b.valueSet("listened to").add("ann");
  b.counter("held").add(2);
  await eventually(() => added.length === 1 && held.value === 2);
  expect(a.counter("held")).toBe(held);
  expect(() => a.map("written")).toThrow(MergeRuleConflictError);
  expect([...a.log("written").entries({ after: cursor })]).toEqual([]);
});

test("a log that is trimmed after every append does not grow", async () => {
  await using mesh = await Mesh.open();
  const log = mesh.log("events");
  const append = async (count: number): Promise<void> => {
    for (let value = 0; value < count; value++) {
      log.append(value);
      log.trim({ maxLength: 100 });
      if (value % 1000 === 0) await setImmediate();
    }
  };
  await append(5000);
  const beforeBytes = heapBytes();
  await append(50_000);
  expect(heapBytes() - beforeBytes).toBeLessThan(20 * 50_000);
});

test("a cursor skips nothing after its log was emptied and freed", async () => {
  await using mesh = await Mesh.open();
  const after = mesh.log("events").append("old");
  mesh.log("events").trim({ maxLength: 0 });
  for (let i = 0; i < 1000; i++) mesh.map(`unused/${i}`);
  await setImmediate();
  heapBytes();
  mesh.log("events").append("new");
  expect(Array.from(mesh.log("events").entries({ after }), ({ value }) => value)).toEqual(["new"]);
});
