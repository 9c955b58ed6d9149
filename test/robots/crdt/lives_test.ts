/**
 * Goal: a life has a name that no other one has, and one origin stands for all that have ended.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";

import {
  endedGenerationsOf,
  forgetEnded,
  hasEnded,
  isEndedGenerations,
  generationName,
  nodeOf,
  numberOfGeneration,
} from "../../../robots/crdt/lives.ts";

test("a name says whose life it is, and which", () => {
  const ids = fc.stringMatching(/^[a-z0-9._]{1,8}$/);
  fc.assert(
    fc.property(ids, fc.maxSafeNat(), fc.maxSafeNat(), (id, generation, other) => {
      const name = generationName({ id, generation });
      expect([nodeOf(name), numberOfGeneration(name)]).toEqual([id, generation]);
      expect([isEndedGenerations(name), isEndedGenerations(endedGenerationsOf(id))]).toEqual([
        false,
        true,
      ]);
      expect(hasEnded(new Map([[endedGenerationsOf(id), other]]), name)).toBe(generation <= other);
    }),
  );
});

test("only lives of that node have ended, and no other names", () => {
  const vector = new Map([["a.", 36]]);
  const names = ["a.1", "a.10", "a.11", "a.", "a", "a.b.1", "b.1", ".1", ""];
  expect(names.filter((name) => hasEnded(vector, name))).toEqual(["a.1", "a.10"]);
  const known = new Map(names.map((name) => [name, true]));
  forgetEnded(known, vector);
  expect([...known.keys()]).toEqual(names.slice(2));
});
