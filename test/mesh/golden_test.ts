/**
 * Tests that a data directory of the current format stays readable. Regenerate a golden directory
 * only together with a new format version.
 *
 * golden/v2_collections holds a snapshot followed by deltas. Nodes `a` (two generations) and `b`
 * wrote it, with overwrites, deletes, concurrent writes, a reset sum and an ephemeral key.
 * golden/v2 holds entries with the longest possible TTL, and the eviction of an expired one.
 */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";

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
