/**
 * Goal: a row is valid when all of its seeds were run and are, and its figures are the worst of them.
 */
import { describe, expect, it } from "vitest";

import {
  type SeedResult,
  type ChallengeResult,
  verdictOf,
  verdictOfAll,
  worstFigures,
} from "../../../../coordinator/workbench/challenges/challenge_result.ts";
import { ROWS } from "../../../../coordinator/workbench/challenges/rows.ts";

function seed(valid: SeedResult["valid"], msgsPerOp?: number, availability = 1): SeedResult {
  const figures = { msgsPerOp, medianMs: msgsPerOp, maxMs: undefined, availability };
  return { seed: "1", valid, complaint: undefined, figures, directory: undefined };
}

function result(seeds: number, ...done: SeedResult[]): ChallengeResult {
  return { row: ROWS[0]!, faults: "", missing: undefined, seeds, done };
}

describe("the verdict", () => {
  it("on a row is that of all its seeds", () => {
    expect(verdictOf(result(2, seed(true), seed(true)))).toBe(true);
    expect(verdictOf(result(2, seed(true), seed("unknown")))).toBe("unknown");
    expect(verdictOf(result(3, seed(true), seed("unknown"), seed(false)))).toBe(false);
  });

  it("on a row that was not run to its end is unknown, unless it failed already", () => {
    expect(verdictOf(result(2, seed(true)))).toBe("unknown");
    expect(verdictOf(result(1))).toBe("unknown");
    expect(verdictOf(result(2, seed(false)))).toBe(false);
  });

  it("on a row without a program is false", () => {
    expect(verdictOf({ ...result(1), missing: "gone" })).toBe(false);
  });

  it("on the matrix is the worst, and unknown when there is nothing", () => {
    const good = result(1, seed(true));
    expect(verdictOfAll([good, good])).toBe(true);
    expect(verdictOfAll([good, result(1)])).toBe("unknown");
    expect(verdictOfAll([good, result(1), result(1, seed(false))])).toBe(false);
    expect(verdictOfAll([])).toBe("unknown");
  });
});

describe("figures", () => {
  it("are the worst of all seeds, of those that have them", () => {
    const done = [seed(true, 0.5, 0.9), seed(true), seed(true, 0.7, 0.95)];
    expect(worstFigures(done)).toEqual({
      msgsPerOp: 0.7,
      medianMs: 0.7,
      maxMs: undefined,
      availability: 0.9,
    });
    expect(worstFigures([])).toMatchObject({ msgsPerOp: undefined, availability: undefined });
  });
});
