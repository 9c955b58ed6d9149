/**
 * Tests Roster lookups by position and ID.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { robotId } from "../../../lib/ids.ts";
import { Roster } from "../../../robots/engine/roster.ts";

const anyIds = fc.uniqueArray(fc.stringMatching(/^[A-Za-z0-9_.]{1,8}$/).map(robotId));

test("maps positions to IDs and IDs to positions", async () => {
  await fc.assert(
    fc.property(anyIds, (ids) => {
      const roster = new Roster(ids);
      expect(roster.size).toBe(ids.length);
      expect(ids.map((_, position) => roster.at(position))).toEqual(ids);
      for (const [position, id] of ids.entries()) expect(roster.positionOf(id)).toBe(position);
    }),
  );
});

test("returns -1 for unknown IDs, including Object.prototype property names", () => {
  const roster = new Roster(["a", "b"].map(robotId));
  for (const name of ["c", "A", "toString", "constructor", "__proto__", "0"]) {
    expect(roster.positionOf(robotId(name)), name).toBe(-1);
  }
  expect(new Roster([]).positionOf(robotId("a"))).toBe(-1);
});

test("is unaffected by later changes to the input array", () => {
  const ids = ["a", "b"].map(robotId);
  const roster = new Roster(ids);
  ids.reverse();
  ids.push(robotId("c"));
  expect([roster.size, roster.at(0), roster.positionOf(robotId("c"))]).toEqual([2, "a", -1]);
});

test("a roster with no robots has size 0", () => {
  expect(new Roster([]).size).toBe(0);
});
