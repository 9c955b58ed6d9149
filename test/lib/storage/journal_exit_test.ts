/** Tests `flushSync()` at every moment of a journal's asynchronous work. */
import { expect, test } from "vitest";

import type { FileSystem } from "../../../lib/platform/file_system.ts";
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

/** Returns the disk's file system, in which a truncation takes effect at once, as in the real one. */
function fileSystemOf({ fileSystem }: SimulatedDisk): FileSystem {
  const open: FileSystem["open"] = async (path) => {
    const file = await fileSystem.open(path);
    return { ...file, truncate: async (length) => file.blocking.truncate(length) };
  };
  return { ...fileSystem, open };
}

/** Exits `steps` microtasks into some appends and a snapshot. Returns whether they were complete. */
async function exitAfter(steps: number, damage: string, lateCount: number): Promise<boolean> {
  const disk = createDisk();
  const first = await openJournal(DIRECTORY, { fileSystem: disk.fileSystem });
  first.append(Uint8Array.of(0));
  await first.close();
  DAMAGE[damage]!(disk);

  const journal = await openJournal(DIRECTORY, { fileSystem: fileSystemOf(disk) });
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
    journal.flushSync();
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

test.each(Object.keys(DAMAGE).flatMap((damage) => [0, 1].map((late) => [damage, late] as const)))(
  "flushSync() stores each record once in %s, with %i operations landing after it",
  async (damage, lateCount) => {
    let steps = 0;
    while (!(await exitAfter(steps, damage, lateCount))) steps++;
    expect(steps).toBeGreaterThan(100);
  },
);
