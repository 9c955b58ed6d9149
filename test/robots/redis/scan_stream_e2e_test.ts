import { expect, test } from "vitest";

import { scanEntries, newestEntries, newestId } from "../../../robots/redis/scan_stream.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";
import type { StreamEntry } from "../../../robots/transport/stream_entry.ts";
import { freshRun } from "../../support/redis.ts";
import { openStore } from "../../cli/fixture.ts";

/** Adds `length` entries with the IDs 1-0, 2-0, and so on. */
async function fill({ redis, keys }: RunStore, length: number): Promise<void> {
  const pipeline = redis.pipeline();
  for (let i = 1; i <= length; i++) pipeline.xadd(keys.events, `${i}-0`, "number", i);
  await pipeline.exec();
}

const numberOf = ({ fields }: StreamEntry): number => Number(fields.get("number"));

test("scanEntries() yields each entry of a multi-page stream once", async () => {
  const store = await openStore(freshRun());
  await fill(store, 2500);
  const numbers: number[] = [];
  for await (const entry of scanEntries(store.redis, store.keys.events))
    numbers.push(numberOf(entry));
  expect(numbers).toEqual(Array.from({ length: 2500 }, (_, i) => i + 1));
});

test("newestEntries() returns the last N matching entries in chronological order", async () => {
  const store = await openStore(freshRun());
  await fill(store, 2500);
  const predicate = (entry: StreamEntry): boolean => numberOf(entry) % 1000 === 0;
  const read = (count: number): Promise<StreamEntry[]> =>
    newestEntries(store.redis, store.keys.events, count, predicate);
  expect((await read(2)).map(numberOf)).toEqual([1000, 2000]);
  expect((await read(1)).map(numberOf)).toEqual([2000]);
  expect((await read(9)).map(numberOf)).toEqual([1000, 2000]);
});

test("treats a missing stream as empty", async () => {
  const { redis, keys } = await openStore(freshRun());
  expect(await newestEntries(redis, keys.events, 5)).toEqual([]);
  expect(await newestId(redis, keys.events)).toBe("0-0");
});
