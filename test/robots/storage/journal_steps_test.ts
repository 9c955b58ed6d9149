/**
 * Goal: a journal holds all that was flushed, at whichever step of its work the power fails; and of a disk that
 * fails whoever flushes hears, then and ever after.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";

import { type Journal, openJournal } from "../../../robots/storage/journal.ts";
import { tempDirectory } from "../../support/hearsay.ts";

/** Does a step of the disk, or a share of it where that is possible. */
type Act = (share: number) => Promise<unknown>;

/** Replaces all steps of those who run in its context. */
const power = new AsyncLocalStorage<(act: Act) => Promise<unknown>>();

/** All open files and folders, and how much of a file is synced. */
const opened: { readonly file: FileHandle; synced?: number }[] = [];

/** Undoes a rename that is not synced. */
let undoRename = (): void => {};

function step(act: Act): Promise<unknown> {
  return power.getStore()?.(act) ?? act(1);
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
          step((share) => append(bytes.subarray(0, share * bytes.length))),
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

/** What a copy of the folder holds: this process may still have the folder itself. */
async function numbersIn(directory: string): Promise<number[]> {
  const copy = join(tempDirectory(), "copy");
  cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith(".lock") });
  const journal = await openJournal(copy);
  const numbers = Array.from(journal.records, (record) => Number(Buffer.from(record).toString()));
  await journal.close();
  return numbers;
}

/** Appends numbers, with a snapshot in between; tells which are on the disk. */
async function work(directory: string, flushed: (last: number) => void): Promise<void> {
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

/** Works until the disk stops for ever, after so many steps and in the middle of the next one. */
async function workFor(
  steps: number,
  directory: string,
): Promise<{ flushed: number; isDone: boolean }> {
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
  const underWay: Promise<unknown>[] = [];
  let left = steps;
  let flushed = 0;
  const limited = (act: Act): Promise<unknown> => {
    left -= 1;
    if (left >= -1) underWay.push(act(left >= 0 ? 1 : 0.5));
    if (left >= 0) return underWay.at(-1)!;
    if (left === -1) void Promise.all(underWay).then(() => stop());
    return new Promise(() => {});
  };
  const working = power.run(limited, () => work(directory, (last) => (flushed = last)));
  await Promise.race([working, stopped]);
  return { flushed, isDone: left >= 0 };
}

async function forgetUnsynced(): Promise<void> {
  for (const { file, synced } of opened)
    if (file.fd >= 0 && synced !== undefined) await file.truncate(synced);
  undoRename();
  undoRename = () => {};
}

it.each([
  ["a process ends", async () => {}],
  ["the power fails", forgetUnsynced],
])("a journal holds what was flushed when %s, at every step", async (_, forget) => {
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const directory = tempDirectory();
    const worked = await workFor(steps, directory);
    await forget();
    const numbers = await numbersIn(directory);
    expect(numbers).toEqual(numbers.map((__, i) => numbers[0]! + i));
    expect([undefined, 1, 2]).toContain(numbers[0]);
    expect(numbers.at(-1) ?? 0).toBeGreaterThanOrEqual(worked.flushed);
    ({ isDone } = worked);
  }
});

describe("a disk that fails", () => {
  it.each([
    ["is full", 0, 0.5],
    ["cannot flush", 1, 1],
  ])("once, as it %s, is heard of for ever", async (_, good, share) => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    add(journal, 1);
    await journal.flush();
    failAfter(good, share);
    add(journal, 2);
    await expect(journal.flush()).rejects.toThrow("the disk fails");
    add(journal, 3);
    await expect(journal.flush()).rejects.toThrow("the disk fails");
    expect((await numbersIn(directory)).slice(0, 1)).toEqual([1]);
    await expect(journal.close()).rejects.toThrow("the disk fails");
  });

  it("during a snapshot leaves the journal as it was", async () => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    add(journal, 1);
    await journal.flush();
    failAfter(1, 0);
    await expect(journal.snapshot([Buffer.from("0")])).rejects.toThrow("the disk fails");
    expect(readdirSync(directory)).toEqual([".lock", "journal"]);
    add(journal, 2);
    await journal.close();
    expect(await numbersIn(directory)).toEqual([1, 2]);
  });
});

/** From now on in this test the disk fails once, after so many good steps and a share of the next one. */
function failAfter(good: number, share: number): void {
  let left = good;
  power.enterWith(async (act) => {
    left -= 1;
    if (left !== -1) return act(1);
    await act(share);
    throw new Error("the disk fails");
  });
}
