/** Tests the naming and pruning of node generations (one per process start). */
import * as fc from "fast-check";
import { expect, test } from "vitest";

import {
  endedGenerationsOf,
  pruneEnded,
  hasEnded,
  isEndedGenerations,
  generationName,
  nodeOf,
  parseGeneration,
} from "../../../robots/crdt/generations.ts";

test("parses a generation name into its node ID and number", () => {
  const ids = fc.stringMatching(/^[a-z0-9._]{1,8}$/);
  fc.assert(
    fc.property(ids, fc.maxSafeNat(), fc.maxSafeNat(), (id, generation, other) => {
      const name = generationName({ id, generation });
      expect([nodeOf(name), parseGeneration(name)]).toEqual([id, generation]);
      expect([isEndedGenerations(name), isEndedGenerations(endedGenerationsOf(id))]).toEqual([
        false,
        true,
      ]);
      expect(hasEnded(new Map([[endedGenerationsOf(id), other]]), name)).toBe(generation <= other);
    }),
  );
});

test("prunes only the node generations that are marked as ended", () => {
  const vector = new Map([["a.", 36]]);
  const names = ["a.1", "a.10", "a.11", "a.", "a", "a.b.1", "b.1", ".1", ""];
  expect(names.filter((name) => hasEnded(vector, name))).toEqual(["a.1", "a.10"]);
  const known = new Map(names.map((name) => [name, true]));
  pruneEnded(known, vector);
  expect([...known.keys()]).toEqual(names.slice(2));
});
