/**
 * Goal: what was saved is what the next life begins with; what is new is written once and together; and
 * a state that changes for ever does not fill the disk.
 */
import { describe, expect, it } from "vitest";
import { equalStates } from "../../../robots/crdt/entries.ts";
import { GCounter } from "../../../robots/crdt/g_counter.ts";
import { GSet } from "../../../robots/crdt/g_set.ts";
import { EntryJournal } from "../../../robots/gossip/entry_journal.ts";
import { MemoryDisk } from "../../../robots/storage/disk.ts";
import { DiskJournal } from "../../../robots/storage/disk_journal.ts";
import { Reconcilable } from "../../../robots/reconcile/reconcilable.ts";
import { FullDisk } from "../../apps/glomers/lives.ts";

const FILE = "entries";

/** A set with its journal; the next one on the same disk is the next life. */
function setOn(disk: MemoryDisk) {
  const set = new GSet();
  return { set, journal: new EntryJournal(new DiskJournal(disk, FILE), new Reconcilable(set)) };
}

function counterOn(disk: MemoryDisk, name: string) {
  const counter = new GCounter(name);
  return {
    counter,
    journal: new EntryJournal(new DiskJournal(disk, FILE), new Reconcilable(counter)),
  };
}

describe("a journal", () => {
  it("gives the next life what was saved, and no more", () => {
    const disk = new MemoryDisk();
    const { set, journal } = setOn(disk);
    set.add("x");
    set.add("é\ud800\n");
    journal.save();
    set.add("z");
    const next = setOn(disk);
    expect([...next.set.elements()]).toEqual(["x", "é\ufffd\n"]);
    next.set.add("z");
    next.journal.save();
    expect(equalStates(setOn(disk).set, set)).toBe(true);
  });

  it("is written once for all that is new, and not when nothing is, nor for what it held", () => {
    const disk = new MemoryDisk();
    const { set, journal } = setOn(disk);
    for (let n = 0; n < 50; n++) set.add(`element ${n}`);
    journal.save();
    journal.save();
    expect([...disk.records(FILE)]).toHaveLength(1);
    const next = setOn(disk);
    next.journal.save();
    next.set.add("element 7");
    next.journal.save();
    expect([...disk.records(FILE)]).toHaveLength(1);
  });

  it("holds the last of what was replaced, and stays small over many lives", () => {
    const disk = new MemoryDisk();
    for (let generations = 1; generations <= 3; generations++) {
      const { counter, journal } = counterOn(disk, `life ${generations}`);
      expect(counter.value).toBe(10_000 * (generations - 1));
      for (let n = 0; n < 10_000; n++) {
        counter.increment();
        journal.save();
      }
      const bytes = [...disk.records(FILE)].reduce((sum, { length }) => sum + length, 0);
      expect(bytes).toBeLessThan(70_000);
    }
    expect(counterOn(disk, "another").counter.value).toBe(30_000);
  });

  it("lets nobody believe that it has saved when the disk is full, and tries again", () => {
    const disk = new FullDisk();
    const { set, journal } = setOn(disk);
    set.add("x");
    for (let tries = 0; tries < 2; tries++) expect(() => journal.save()).toThrow("no space left");
  });

  it.each([[], [0, 0], [3, 1, 1, 98]])("of something else is no state: %j", (...bytes) => {
    const disk = new MemoryDisk();
    disk.append(FILE, Uint8Array.from(bytes));
    expect(() => setOn(disk)).toThrow("the journal must hold entries of this state");
  });
});
