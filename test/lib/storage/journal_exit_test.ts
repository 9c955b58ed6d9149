/** Tests `write()` and `flushSync()` at every moment of a journal's asynchronous work. */
import { describe, expect, test } from "vitest";

import { openJournal } from "../../../lib/storage/journal.ts";
import { slotOffset } from "../../../lib/storage/record_file.ts";
import type { SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import { createDisk, DIRECTORY, JOURNAL_PATH, range } from "./durability.ts";

/** The states in which an earlier process can leave the file. */
const DAMAGE: Readonly<Record<string, (disk: SimulatedDisk) => void>> = {
  "an intact file": () => {},
  "a torn tail": (disk) => {
    const file = disk.directories.file(JOURNAL_PATH);
    file.write(file.bytes.length, new Uint8Array(100).fill(7));
  },
  "a torn slot": (disk) =>
    disk.directories.file(JOURNAL_PATH).write(slotOffset(0), new Uint8Array(4).fill(7)),
};

/** Exits `steps` microtasks into some appends and a snapshot. Returns whether they were complete. */
async function exitAfter(
  steps: number,
  method: "write" | "flushSync",
  damage: string,
  lateCount: number,
): Promise<boolean> {
  const disk = createDisk();
  const first = await openJournal(DIRECTORY, { fileSystem: disk.fileSystem });
  first.append(Uint8Array.of(0));
  await first.close();
  DAMAGE[damage]!(disk);

  const journal = await openJournal(DIRECTORY, { fileSystem: disk.fileSystem });
  let count = 1;
  let hasExited = false;
  let isComplete = false;
  const append = (): void => journal.append(Uint8Array.of(count++));
  void (async () => {
    for (const round of range(8)) {
      if (hasExited) return;
      append();
      if (round === 2) void journal.snapshot(range(count).map((each) => Uint8Array.of(each)));
      await journal.flush();
    }
    isComplete = true;
  })();
  for (let step = 0; step < steps; step++) await Promise.resolve();
  const wasComplete = isComplete;
  hasExited = true;
  for (let flushes = 0; flushes < 3; flushes++) {
    append();
    journal[method]();
  }
  // The thread pool may still perform the operation that was pending.
  disk.beforeOperation(1 + lateCount, () => disk.kill());
  await new Promise(setImmediate);
  disk.beforeOperation(0, () => {});
  disk.kill();

  const { records } = await openJournal(DIRECTORY, { fileSystem: disk.fileSystem });
  expect(
    Array.from(records, ([number]) => number),
    `exit after ${steps} steps`,
  ).toEqual(range(count));
  return wasComplete;
}

describe.each(["write", "flushSync"] as const)("%s()", (method) => {
  test.each(Object.keys(DAMAGE).flatMap((damage) => [0, 1].map((late) => [damage, late] as const)))(
    "stores each record once in %s, with %i operations landing after it",
    async (damage, lateCount) => {
      let steps = 0;
      while (!(await exitAfter(steps, method, damage, lateCount))) steps++;
      expect(steps).toBeGreaterThan(100);
    },
  );
});
