/** Tests the change queue behind `Mesh.changes()`. */
import { expect, test, vi } from "vitest";

import { ChangeQueue } from "../../mesh/collections/changes.ts";

test("resolves pending next() calls in order until return() is called", async () => {
  const queue = new ChangeQueue<{ readonly key: string }>(() => {});
  const waiting = [queue.next(), queue.next(), queue.next()];
  queue.add({ key: "a" });
  queue.add({ key: "b" });
  void queue.return();
  const results = await Promise.all(waiting);
  expect(results.map(({ value }) => value?.key)).toEqual(["a", "b", undefined]);
});

test("reads a large backlog in order, including a key that changes again meanwhile", async () => {
  const queue = new ChangeQueue<{ readonly key: string }>(() => {});
  const count = 300_000;
  for (let key = 0; key < count; key++) queue.add({ key: String(key) });
  void queue.next();
  queue.add({ key: "1" });
  for (let key = 2; key < count; key++) void queue.next();
  expect((await queue.next()).value).toEqual({ key: "1" });
  queue.add({ key: "new" });
  expect((await queue.next()).value).toEqual({ key: "new" });
});

test("coalesces changes to a key without deleting from a Map, which is slow if repeated", () => {
  const queue = new ChangeQueue<{ readonly key: string }>(() => {});
  const deletes = vi.spyOn(Map.prototype, "delete");
  for (let i = 0; i < 100; i++) queue.add({ key: "hot" });
  const count = deletes.mock.calls.length;
  deletes.mockRestore();
  expect(count).toBe(0);
});

test("moves a key that changes again from any position to the end", async () => {
  const queue = new ChangeQueue<{ readonly key: string }>(() => {});
  for (const key of "aabcdbbad") queue.add({ key });
  const results = await Promise.all(Array.from({ length: 4 }, () => queue.next()));
  expect(results.map(({ value }) => value?.key).join("")).toBe("cbad");
});
