/**
 * Tests that a data directory of the current format stays readable. Regenerate a golden directory
 * only together with a new format version.
 *
 * golden/v2_collections holds a snapshot followed by deltas. Nodes `a` (two generations) and `b`
 * wrote it, with overwrites, deletes, concurrent writes, a reset sum and an ephemeral key.
 * golden/v2 holds entries with the longest possible TTL, and the eviction of an expired one.
 */
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";

import { FileDisk } from "../../lib/storage/file_disk.ts";
import { Mesh } from "../../mesh/mod.ts";
import { tempDirectory } from "../support/hearsay.ts";

test("a version 2 directory restores every collection type and accepts new writes", async () => {
  const dir = tempDirectory();
  await cp(join(import.meta.dirname, "golden/v2_collections"), dir, { recursive: true });
  for (const visits of [111, 112]) {
    await using mesh = await Mesh.open({ id: "a", dir });
    expect(Object.fromEntries(mesh.entries())).toEqual({
      bytes: Uint8Array.of(0, 255),
      json: { text: "é😀", list: [1.5, null, true], big: 2n ** 64n },
      overwritten: "new",
    });
    expect(mesh.map("names").siblings("ann")).toEqual([
      { value: "Anna", origin: "b" },
      { value: "Ann", origin: "a" },
    ]);
    expect([...mesh.map("best", { merge: "max" }).entries()]).toEqual([["ann", 9]]);
    expect([...mesh.map("points", { merge: "sum" }).entries()]).toEqual([["ann", 1]]);
    expect([...mesh.map<number>("flags", { merge: (a, b) => a | b }).entries()]).toEqual([
      ["ann", 3],
    ]);
    expect([...mesh.valueSet("bans").values()]).toEqual([{ user: 1, room: 2 }]);
    expect(mesh.valueSet("bans").has({ user: 1, room: 2 })).toBe(true);
    expect([...mesh.log("jobs").entries()]).toMatchObject([
      { value: "first", origin: "a" },
      { value: Uint8Array.of(2), origin: "b" },
    ]);
    expect(mesh.counter("visits").value).toBe(visits);
    mesh.counter("visits").add();
  }
});

test("a version 2 directory restores expiring entries but not evicted ones", async () => {
  const dir = tempDirectory();
  await cp(join(import.meta.dirname, "golden/v2"), dir, { recursive: true });
  await using mesh = await Mesh.open({ id: "a", dir });
  expect(Object.fromEntries(mesh.entries())).toEqual({ permanent: 1, expiring: 2 });
  expect(mesh.map("hits", { merge: "sum" }).get("ann")).toBe(3);
  expect(mesh.status().storage.entries).toBe(3);
});

test.each([
  ["an older file format", "ERR_STORAGE_VERSION", overwrite(0, "hearsay1")],
  ["a newer file format", "ERR_STORAGE_VERSION", overwrite(0, "hearsay9")],
  ["a wrong checksum", "ERR_STORAGE_CORRUPT", overwrite(50, "damage")],
  ["an older record", "ERR_STORAGE_VERSION", appendRecord(-1)],
  ["a newer record", "ERR_STORAGE_VERSION", appendRecord(1)],
  ["a malformed record", "ERR_STORAGE_CORRUPT", appendRecord(0)],
])("a directory with %s is refused and left untouched", async (_, code, damage) => {
  const dir = tempDirectory();
  const mesh = await Mesh.open({ dir });
  mesh.set("key", "value");
  await mesh.close();
  damage(dir);
  // A crash leaves these behind, and they may help to rescue the data.
  appendFileSync(join(dir, "journal"), "a torn tail");
  writeFileSync(join(dir, "journal.new"), "an unfinished snapshot");
  const readFiles = () => readdirSync(dir).map((name) => [name, readFileSync(join(dir, name))]);
  const before = readFiles();
  await expect(Mesh.open({ dir })).rejects.toMatchObject({ code });
  expect(readFiles()).toEqual(before);
});

function overwrite(offset: number, text: string): (dir: string) => void {
  return (dir) => {
    const bytes = readFileSync(join(dir, "journal"));
    bytes.write(text, offset);
    writeFileSync(join(dir, "journal"), bytes);
  };
}

/** Appends a malformed record, whose version is relative to the current one. */
function appendRecord(versionOffset: number): (dir: string) => void {
  return (dir) => {
    const disk = new FileDisk(dir);
    const [first] = disk.records("journal");
    disk.append("journal", Uint8Array.of(first![0]! + versionOffset, 2, 9, 9));
    disk.close();
  };
}
