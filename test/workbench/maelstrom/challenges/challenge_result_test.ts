/** Tests how verdicts and metrics are aggregated across seeds and challenges. */
import { describe, expect, it } from "vitest";

import {
  type SeedResult,
  type ChallengeResult,
  verdictOf,
  verdictOfAll,
  worstFigures,
} from "../../../../workbench/maelstrom/challenges/challenge_result.ts";
import { ROWS } from "../../../../workbench/maelstrom/challenges/rows.ts";
import { NO_EVIDENCE } from "../fixtures.ts";

function seed(valid: SeedResult["valid"], msgsPerOp?: number, availability = 1): SeedResult {
  const figures = { msgsPerOp, medianMs: msgsPerOp, maxMs: undefined, availability };
  return {
    seed: "1",
    valid,
    evidence: NO_EVIDENCE,
    lacksOnlyFaults: false,
    targets: [],
    loggedErrors: [],
    problem: undefined,
    warning: undefined,
    figures,
    directory: undefined,
  };
}

function result(seeds: number, ...done: SeedResult[]): ChallengeResult {
  return { row: ROWS[0]!, faults: "", skipped: [], missing: undefined, seeds, done };
}

describe("challenge verdicts", () => {
  it("gives a challenge the worst verdict among its runs", () => {
    expect(verdictOf(result(2, seed(true), seed(true)))).toBe(true);
    expect(verdictOf(result(2, seed(true), seed("unknown")))).toBe("unknown");
    expect(verdictOf(result(3, seed(true), seed("unknown"), seed(false)))).toBe(false);
  });

  it("marks an unfinished challenge as unknown unless a run has already failed", () => {
    expect(verdictOf(result(2, seed(true)))).toBe("unknown");
    expect(verdictOf(result(1))).toBe("unknown");
    expect(verdictOf(result(2, seed(false)))).toBe(false);
  });

  it("fails a challenge whose program is missing", () => {
    expect(verdictOf({ ...result(1), missing: "gone" })).toBe(false);
  });

  it("returns the worst verdict of all challenges, or unknown if there are none", () => {
    const good = result(1, seed(true));
    expect(verdictOfAll([good, good])).toBe(true);
    expect(verdictOfAll([good, result(1)])).toBe("unknown");
    expect(verdictOfAll([good, result(1), result(1, seed(false))])).toBe(false);
    expect(verdictOfAll([])).toBe("unknown");
  });
});

describe("worstFigures()", () => {
  it("returns the worst value of each metric and skips missing values", () => {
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
