/** Tests the byte limits of the queues that hold received messages. */
import { expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import { CausalQueue } from "../../mesh/replication/causal_queue.ts";
import { TransferTable } from "../../mesh/replication/transfer_table.ts";
import { seedFor } from "../support/runs.ts";

/** Returns the last items whose sizes add up to at most `bytesMax`. */
function newestWithin<T extends { sizeBytes: number }>(items: readonly T[], bytesMax: number): T[] {
  let totalBytes = 0;
  return items.slice(
    1 + items.findLastIndex(({ sizeBytes }) => (totalBytes += sizeBytes) > bytesMax),
  );
}

test("the causal queue keeps the newest 16 MiB and runs them over several turns", () => {
  const turns: (() => void)[] = [];
  const after = (_delayMs: number, action: () => void) => {
    turns.push(action);
    return () => {};
  };
  const queue = new CausalQueue({ nowMs: () => 0, random: () => 0, after });
  const ran: number[] = [];
  let isReady = false;
  const task = { from: "a", dependencies: [], isReady: () => isReady };
  const random = seededRandom(seedFor("causal queue"));
  // Each task fills a turn.
  const tasks = Array.from({ length: 100 }, (_, index) => ({
    index,
    sizeBytes: 2 ** 18 + randomBelow(random, 2 ** 20),
  }));
  for (const { index, sizeBytes } of tasks)
    queue.add({ ...task, sizeBytes, run: () => void ran.push(index) });
  const kept = newestWithin(tasks, 16 * 2 ** 20).map(({ index }) => index);
  isReady = true;
  queue.resume();
  expect(ran).toEqual([kept[0]]);
  for (const turn of turns) turn();
  expect(ran).toEqual(kept);
});

test("a transfer table over either limit drops the least recently used transfers", () => {
  const random = seededRandom(seedFor("transfers"));
  const table = new TransferTable(() => 0, 100_000);
  let model: { id: string; sizeBytes: number }[] = [];
  for (let step = 1; step <= 2000; step++) {
    // Small transfers reach the limit on their number, and then large ones reach the byte limit.
    const sizeBytes = randomBelow(random, step <= 1500 ? 50 : 2000);
    const transfer = { id: String(randomBelow(random, 5000)), sizeBytes };
    table.touch(transfer.id, transfer);
    const others = model.filter(({ id }) => id !== transfer.id);
    model = newestWithin([...others, transfer], 100_000).slice(-1024);
    expect(table.usedWithin(0).length).toBe(model.length);
  }
  expect(table.usedWithin(0)).toEqual(model);
});
