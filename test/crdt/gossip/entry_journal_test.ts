/**
 * Tests that `EntryJournal` restores saved state, batches new entries and stays bounded in size.
 */
import { describe, expect, it } from "vitest";
import { GCounter } from "../../../crdt/types/g_counter.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { EntryJournal } from "../../../crdt/gossip/entry_journal.ts";
import { MemoryDisk } from "../../../lib/storage/disk.ts";
import { DiskJournal } from "../../../lib/storage/disk_journal.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { FullDisk } from "../../apps/glomers/disks.ts";
import { equalStates } from "../../support/equal_states.ts";

const FILE = "entries";

/**
 * Opens a set that is backed by a journal. Calling it again with the same disk simulates a restart.
 */
function openSet(disk: MemoryDisk) {
  const set = new GSet();
  return { set, journal: new EntryJournal(new DiskJournal(disk, FILE), new Reconcilable(set)) };
}

function openCounter(disk: MemoryDisk, name: string) {
  const counter = new GCounter(name);
  return {
    counter,
    journal: new EntryJournal(new DiskJournal(disk, FILE), new Reconcilable(counter)),
  };
}

describe("EntryJournal", () => {
  it("restores only the saved entries after a restart", () => {
    const disk = new MemoryDisk();
    const { set, journal } = openSet(disk);
    set.add("x");
    set.add("é\ud800\n");
    journal.save();
    set.add("z");
    const next = openSet(disk);
    expect([...next.set.elements()]).toEqual(["x", "é\ufffd\n"]);
    next.set.add("z");
    next.journal.save();
    expect(equalStates(openSet(disk).set, set)).toBe(true);
  });

  it("batches new entries into one record and skips empty batches", () => {
    const disk = new MemoryDisk();
    const { set, journal } = openSet(disk);
    for (let n = 0; n < 50; n++) set.add(`element ${n}`);
    journal.save();
    journal.save();
    expect([...disk.records(FILE)]).toHaveLength(1);
    const next = openSet(disk);
    next.journal.save();
    next.set.add("element 7");
    next.journal.save();
    expect([...disk.records(FILE)]).toHaveLength(1);
  });

  it("keeps a counter's journal compact and up to date across restarts", () => {
    const disk = new MemoryDisk();
    for (let generation = 1; generation <= 3; generation++) {
      const { counter, journal } = openCounter(disk, `node ${generation}`);
      expect(counter.value).toBe(10_000 * (generation - 1));
      for (let n = 0; n < 10_000; n++) {
        counter.increment();
        journal.save();
      }
      const bytes = [...disk.records(FILE)].reduce((sum, { length }) => sum + length, 0);
      expect(bytes).toBeLessThan(70_000);
    }
    expect(openCounter(disk, "another").counter.value).toBe(30_000);
  });

  it("throws on every save() while the disk is full", () => {
    const disk = new FullDisk();
    const { set, journal } = openSet(disk);
    set.add("x");
    for (let tries = 0; tries < 2; tries++) expect(() => journal.save()).toThrow("no space left");
  });

  it.each([[], [0, 0], [3, 1, 1, 98]])(
    "rejects a record that does not contain valid entries: %j",
    (...bytes) => {
      const disk = new MemoryDisk();
      disk.append(FILE, Uint8Array.from(bytes));
      expect(() => openSet(disk)).toThrow(
        "a record contains entries that are not valid for this data type",
      );
    },
  );
});
