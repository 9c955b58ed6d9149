/**
 * Tests that flushed records survive a crash at every I/O step, and that `flush()` reports disk
 * failures.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";

import { type Journal, openJournal } from "../../../robots/storage/journal.ts";
import { tempDirectory } from "../../support/hearsay.ts";

/** Performs one disk operation. A write stores only the given fraction of its bytes. */
type DiskOperation = (fraction: number) => Promise<unknown>;

/** Intercepts every disk operation made in its async context. */
const interceptor = new AsyncLocalStorage<(operation: DiskOperation) => Promise<unknown>>();

/** Open file and directory handles, with the number of bytes synced for each file. */
const opened: { readonly file: FileHandle; synced?: number }[] = [];

/** Reverts the last rename if it has not been synced. */
let undoRename = (): void => {};

function step(operation: DiskOperation): Promise<unknown> {
  return interceptor.getStore()?.(operation) ?? operation(1);
}

vi.mock("node:fs/promises", async (importReal) => {
  const real = await importReal<typeof import("node:fs/promises")>();
  return {
    ...real,
    rename: (from: string, to: string) =>
      step(async () => {
        const before = existsSync(to) ? readFileSync(to) : undefined;
        await real.rename(from, to);
        undoRename = () => {
          renameSync(to, from);
          if (before !== undefined) writeFileSync(to, before);
        };
      }),
    async open(path: string, flags: string, mode?: number) {
      const file = await real.open(path, flags, mode);
      const append = file.appendFile.bind(file);
      const datasync = file.datasync.bind(file);
      const stats = await file.stat();
      const known = stats.isFile() ? { file, synced: stats.size } : { file };
      opened.push(known);
      return Object.assign(file, {
        sync: () => step(async () => void (undoRename = () => {})),
        appendFile: (bytes: Uint8Array) =>
          step((fraction) => append(bytes.subarray(0, fraction * bytes.length))),
        datasync: () =>
          step(async () => {
            const { size } = await file.stat();
            await datasync();
            known.synced = size;
          }),
      });
    },
  };
});

afterEach(async () => {
  for (const { file } of opened.splice(0)) await file.close();
});

function add(journal: Journal, number: number): void {
  journal.append(Buffer.from(String(number)));
}

/** Reads the journal from a copy of the directory, because the original may still be locked. */
async function readNumbers(directory: string): Promise<number[]> {
  const copy = join(tempDirectory(), "copy");
  cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith(".lock") });
  const journal = await openJournal(copy);
  const numbers = Array.from(journal.records, (record) => Number(Buffer.from(record).toString()));
  await journal.close();
  return numbers;
}

/**
 * Appends numbers to a journal and takes a snapshot partway through. Calls `flushed` with the
 * latest number after each flush.
 */
async function runWorkload(directory: string, flushed: (last: number) => void): Promise<void> {
  const journal = await openJournal(directory);
  const append = async (number: number): Promise<void> => {
    add(journal, number);
    await journal.flush();
    flushed(number);
  };
  await append(1);
  await append(2);
  const replaced = journal.snapshot([Buffer.from("2")]);
  for (const number of [3, 4, 5, 6]) await append(number);
  await replaced;
  await append(7);
  await journal.close();
}

/**
 * Runs the workload until the disk halts midway through an operation.
 *
 * @param steps Number of disk operations that complete before the halt.
 */
async function runUntilHalt(
  steps: number,
  directory: string,
): Promise<{ flushed: number; isDone: boolean }> {
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
  const inFlight: Promise<unknown>[] = [];
  let left = steps;
  let flushed = 0;
  const limited = (operation: DiskOperation): Promise<unknown> => {
    left -= 1;
    if (left >= -1) inFlight.push(operation(left >= 0 ? 1 : 0.5));
    if (left >= 0) return inFlight.at(-1)!;
    if (left === -1) void Promise.all(inFlight).then(() => stop());
    return new Promise(() => {});
  };
  const working = interceptor.run(limited, () =>
    runWorkload(directory, (last) => (flushed = last)),
  );
  await Promise.race([working, stopped]);
  return { flushed, isDone: left >= 0 };
}

async function discardUnsynced(): Promise<void> {
  for (const { file, synced } of opened)
    if (file.fd >= 0 && synced !== undefined) await file.truncate(synced);
  undoRename();
  undoRename = () => {};
}

it.each([
  ["a process crash", async () => {}],
  ["a power failure", discardUnsynced],
])("flushed records survive %s at every I/O step", async (_, crash) => {
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const directory = tempDirectory();
    const result = await runUntilHalt(steps, directory);
    await crash();
    const numbers = await readNumbers(directory);
    expect(numbers).toEqual(numbers.map((__, i) => numbers[0]! + i));
    expect([undefined, 1, 2]).toContain(numbers[0]);
    expect(numbers.at(-1) ?? 0).toBeGreaterThanOrEqual(result.flushed);
    ({ isDone } = result);
  }
});

describe("a journal on a failing disk", () => {
  it.each([
    ["partial write", 0, 0.5],
    ["failed fsync", 1, 1],
  ])("rejects all later flushes after a single %s", async (_, successes, fraction) => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    add(journal, 1);
    await journal.flush();
    failAfter(successes, fraction);
    add(journal, 2);
    await expect(journal.flush()).rejects.toThrow("simulated disk failure");
    add(journal, 3);
    await expect(journal.flush()).rejects.toThrow("simulated disk failure");
    expect((await readNumbers(directory)).slice(0, 1)).toEqual([1]);
    await expect(journal.close()).rejects.toThrow("simulated disk failure");
  });

  it("keeps the existing records if writing a snapshot fails", async () => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    add(journal, 1);
    await journal.flush();
    failAfter(1, 0);
    await expect(journal.snapshot([Buffer.from("0")])).rejects.toThrow("simulated disk failure");
    expect(readdirSync(directory)).toEqual([".lock", "journal"]);
    add(journal, 2);
    await journal.close();
    expect(await readNumbers(directory)).toEqual([1, 2]);
  });
});

/**
 * Makes one disk operation fail partway.
 *
 * @param successes Number of operations that succeed first.
 * @param fraction Fraction of the failing operation that completes.
 */
function failAfter(successes: number, fraction: number): void {
  let left = successes;
  interceptor.enterWith(async (operation) => {
    left -= 1;
    if (left !== -1) return operation(1);
    await operation(fraction);
    throw new Error("simulated disk failure");
  });
}
