/** Tests the byte limits of the queues that hold received messages. */
import { expect, test } from "vitest";

import { CausalQueue } from "../../mesh/replication/causal_queue.ts";
import { TransferTable } from "../../mesh/replication/transfer_table.ts";

test("the causal queue keeps the newest 16 MiB and runs them over several turns", () => {
  const turns: (() => void)[] = [];
  const after = (_delayMs: number, action: () => void) => {
    turns.push(action);
    return () => {};
  };
  const queue = new CausalQueue({ nowMs: () => 0, random: () => 0, after });
  const ran: number[] = [];
  let isReady = false;
  const task = { from: "a", dependencies: [], sizeBytes: 4 * 2 ** 20, isReady: () => isReady };
  for (let index = 0; index < 10; index++) queue.add({ ...task, run: () => void ran.push(index) });
  isReady = true;
  queue.resume();
  expect(ran).toEqual([6]);
  for (const turn of turns) turn();
  expect(ran).toEqual([6, 7, 8, 9]);
});

test("a transfer table over its byte limit drops the least recently used transfer", () => {
  const table = new TransferTable(() => 0, 100);
  for (const id of ["a", "b", "a", "c"]) table.touch(id, { sizeBytes: 40 });
  expect(["a", "b", "c"].filter((id) => table.get(id))).toEqual(["a", "c"]);
});
