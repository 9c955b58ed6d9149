/** Tests the change queue behind `Mesh.changes()`. */
import { expect, test } from "vitest";

import { ChangeQueue } from "../../../robots/mesh/changes.ts";

test("resolves pending next() calls in order until return() is called", async () => {
  const queue = new ChangeQueue<{ readonly key: string }>(() => {});
  const waiting = [queue.next(), queue.next(), queue.next()];
  queue.add({ key: "a" });
  queue.add({ key: "b" });
  void queue.return();
  const results = await Promise.all(waiting);
  expect(results.map(({ value }) => value?.key)).toEqual(["a", "b", undefined]);
});
