/** Tests the journal on a simulated disk that crashes, corrupts data, fails and fills up. */
import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";

import { systemError } from "../../../workbench/cluster/simulated_directories.ts";
import type { SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import { seededRandom, shuffle } from "../../../lib/random.ts";
import { openJournal } from "../../../lib/storage/journal.ts";
import type { Journal } from "../../../lib/storage/journal_contract.ts";
import { runs, seeds } from "../../support/runs.ts";
import {
  createDisk,
  DIRECTORY,
  expectRecovery,
  JOURNAL_PATH,
  range,
  type Store,
  testCorruption,
  testCrashes,
} from "./durability.ts";

function open({ fileSystem }: SimulatedDisk): Promise<Journal> {
  return openJournal(DIRECTORY, { fileSystem });
}

/** Opens the journal on a file system that, like Windows, cannot replace a file that is open. */
function openOnWindows(disk: SimulatedDisk, isOpenElsewhere = false): Promise<Journal> {
  const { fileSystem } = disk;
  const renameSync = (from: string, to: string): void => {
    // The lock and the replacement account for two handles.
    const isOpen = isOpenElsewhere || disk.handleCount > 2;
    if (isOpen && disk.directories.find(to)) throw systemError("EPERM", to);
    fileSystem.renameSync(from, to);
  };
  return openJournal(DIRECTORY, { fileSystem: { ...fileSystem, renameSync } });
}

function encode(number: number): Uint8Array {
  return Uint8Array.of(number);
}

function ignore(): void {}

/** Appends before, during and after a snapshot, and continues after write errors. */
const storeOf = (openForWriting: typeof open, writesDuringCommits = true): Store => ({
  async write(disk, onFlush) {
    const journal = await openForWriting(disk);
    let count = [...journal.records].length;
    // Vary the batch size, so that a frame can be shorter than the torn tail that it replaces.
    const appendBatches = async (...sizes: number[]): Promise<void> => {
      for (const size of sizes) {
        for (let i = 0; i < size; i++) journal.append(encode(count++));
        const flushedCount = count;
        const flushed = journal.flush().then(() => onFlush(flushedCount), ignore);
        // Frames that are written during a commit can be torn together with its slot.
        for (let i = writesDuringCommits ? 1 : size; i < size; i++) {
          for (let step = 0; step < 5; step++) await Promise.resolve();
          journal.append(encode(count++));
          journal.write();
        }
        await flushed;
      }
    };
    await appendBatches(1, 5);
    const snapshot = journal.snapshot(range(count).map(encode));
    await appendBatches(2, 1, 3, 1);
    await snapshot.catch(ignore);
    await appendBatches(2);
    await journal.close();
  },
  async read(disk) {
    const journal = await open(disk);
    const numbers = Array.from(journal.records, (record) => record[0]!);
    await journal.close();
    return numbers;
  },
});

const store = storeOf(open);

// With several frames in the last commit, two faults can go unnoticed; see record_file.ts.
testCorruption(storeOf(open, false));

it("reports damage to any one byte of a commit that has several frames", async () => {
  const disk = createDisk();
  const journal = await open(disk);
  for (const number of range(3)) {
    journal.append(encode(number));
    journal.write();
  }
  await journal.close();
  const bytes = disk.copy().get(JOURNAL_PATH)!;
  for (const [offset, byte] of bytes.entries()) {
    disk.restore(new Map([[JOURNAL_PATH, bytes.with(offset, byte ^ 1)]]));
    expect(await store.read(disk).then(String, String)).toMatch(/^(0,1,2$|Storage\w+Error)/);
  }
});

describe.each([
  ["POSIX", store],
  ["Windows", storeOf(openOnWindows)],
  ["Windows while another program reads the file", storeOf((disk) => openOnWindows(disk, true))],
])("on %s", (_, subject) => {
  testCrashes(subject, runs(20, 400));

  it.each([1, 2, 5, Infinity])(
    "loses and leaks nothing if %d consecutive operations fail at any point",
    async (failures) => {
      for (let nth = 1, hasFailed = true; hasFailed; nth++) {
        const disk = createDisk(`${nth} ${failures}`);
        hasFailed = false;
        disk.beforeOperation(nth, () => {
          hasFailed = true;
          disk.isFailing = true;
          disk.beforeOperation(failures, () => (disk.isFailing = false));
        });
        let flushed = 0;
        await subject
          .write(disk, (count) => (flushed = count))
          .catch((error: unknown) => expect(String(error)).toContain("EIO"));
        expect(disk.handleCount).toBe(0);
        disk.crash();
        await expectRecovery(subject, disk, flushed);
      }
    },
  );
});

it.each([
  ["compacts the journal on Windows", false, [1, 2]],
  ["keeps appending on Windows if another program prevents compaction", true, [0, 2]],
])("%s", async (_, isOpenElsewhere, expected) => {
  const disk = createDisk();
  const journal = await openOnWindows(disk, isOpenElsewhere);
  journal.append(encode(0));
  await journal.snapshot([encode(1)]).catch(ignore);
  journal.append(encode(2));
  await journal.flush();
  disk.crash();
  expect(await store.read(disk)).toEqual(expected);
});

it("resumes writing on a full disk without room for a snapshot", async () => {
  const disk = createDisk();
  const journal = await open(disk);
  disk.capacityBytes = disk.usedBytes + 3;
  for (const number of range(3)) {
    journal.append(encode(number));
    await expect(journal.flush()).rejects.toMatchObject({ code: "ENOSPC" });
  }
  // Each failed flush has sealed a frame of 10 bytes.
  disk.capacityBytes += 30;
  await expect(journal.snapshot(range(3).map(encode))).rejects.toMatchObject({ code: "ENOSPC" });
  expect([...disk.copy().keys()]).toEqual([JOURNAL_PATH]);
  await journal.flush();
  disk.crash();
  expect(await store.read(disk)).toEqual(range(3));
});

it.each<[string, (disk: SimulatedDisk, journal: Journal) => Promise<void>]>([
  ["the file is removed", (disk) => disk.fileSystem.remove(JOURNAL_PATH)],
  [
    "the retry buffer overflows",
    async (disk, journal) => {
      disk.isFailing = true;
      journal.append(encode(9));
      await journal.flush().catch(ignore);
      journal.append(new Uint8Array(16 * 2 ** 20));
      disk.isFailing = false;
    },
  ],
])("rejects flushes until a snapshot succeeds if %s", async (_, breakJournal) => {
  const disk = createDisk();
  const journal = await open(disk);
  await breakJournal(disk, journal);
  journal.append(encode(0));
  for (let i = 0; i < 2; i++) await expect(journal.flush()).rejects.toThrow(/EIO|was removed/);
  const snapshot = journal.snapshot([encode(0)]);
  journal.append(encode(1));
  await snapshot;
  journal.append(encode(2));
  await journal.flush();
  disk.crash();
  expect(await store.read(disk)).toEqual(range(3));
});

it("leaves even a torn tail unchanged if nothing is appended", async () => {
  const disk = createDisk();
  await store.write(disk, ignore);
  const image = new Map([[JOURNAL_PATH, Uint8Array.of(...disk.copy().get(JOURNAL_PATH)!, 1, 2)]]);
  disk.restore(image);
  await store.read(disk);
  expect(disk.copy()).toEqual(image);
});

it.each(seeds(1, 20))(
  "keeps records of any size through a full disk with seed %s",
  async (seed) => {
    const random = seededRandom(seed);
    const disk = createDisk(seed);
    const journal = await open(disk);
    const records: Uint8Array[] = [];
    // A flush can retry up to 16 MiB. Beyond that, only a snapshot repairs the journal.
    for (const mebibytes of shuffle([0.1, 2, 17], random)) {
      disk.capacityBytes = 0;
      for (let left = mebibytes * 2 ** 20; left > 0; left -= records.at(-1)!.length) {
        records.push(new Uint8Array(2 ** (21 * random())).fill(records.length));
        journal.append(records.at(-1)!);
        if (left === mebibytes * 2 ** 20) await expect(journal.flush()).rejects.toThrow("ENOSPC");
      }
      disk.capacityBytes = Infinity;
      if (mebibytes > 16) {
        await expect(journal.flush()).rejects.toThrow("ENOSPC");
        await journal.snapshot(records);
      }
      await journal.flush();
    }
    disk.crash();
    const stored = Array.from((await open(disk)).records, (record) => crc32(record));
    expect(stored).toEqual(records.map((record) => crc32(record)));
  },
);
