/**
 * Tests the per-origin index of stored and seen versions.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { VersionIndex, SupersedingVersionIndex } from "../../../crdt/types/version_index.ts";

test("stored and seen versions match a Set-based reference model", () => {
  const step = fc.record({ version: fc.integer({ min: 1, max: 12 }), isHeld: fc.boolean() });
  fc.assert(
    fc.property(fc.array(step, { size: "max", maxLength: 40 }), fc.nat(13), (steps, from) => {
      const versions = new VersionIndex();
      const held = new Set<number>();
      let seen = 0;
      for (const { version, isHeld } of steps) {
        if (isHeld) versions.add("a", version, `k${version}`);
        else versions.remove("a", version, `k${version}`);
        if (isHeld) held.add(version);
        else held.delete(version);
        if (isHeld && version === seen + 1)
          do seen += 1;
          while (held.has(seen + 1));
        expect(versions.seenOf("a")).toBe(seen);
      }
      const ascending = [...held].sort((x, y) => x - y);
      expect([...versions.above("a", from)]).toEqual(
        ascending.filter((version) => version > from).map((version) => [version, `k${version}`]),
      );
      const runs = versions.beyond();
      const inRuns = runs.flatMap((run) =>
        Array.from({ length: run.to - run.from + 1 }, (_, at) => run.from + at),
      );
      expect(inRuns).toEqual(ascending.filter((version) => version > seen));
      for (const [at, run] of runs.entries()) {
        expect(run.from).toBeGreaterThan((runs[at - 1]?.to ?? seen) + (at === 0 ? 0 : 1));
      }
    }),
  );
});

test("keeps the latest key when a faulty node reuses a version number", () => {
  const versions = new VersionIndex();
  versions.add("a", 1, "x");
  versions.add("a", 1, "y");
  versions.remove("a", 1, "x");
  expect([versions.keyOf("a", 1), [...versions.newer(new Map())].length]).toEqual(["y", 1]);
});

test("never reuses a version number for local writes, and rejects an empty node name", () => {
  const versions = new SupersedingVersionIndex("a");
  expect(versions.nextOwn()).toBe(1);
  versions.add("a", 1, "x");
  versions.remove("a", 1, "x");
  expect(versions.nextOwn()).toBe(2);
  expect(() => new SupersedingVersionIndex("")).toThrow("node name must not be empty");
});
