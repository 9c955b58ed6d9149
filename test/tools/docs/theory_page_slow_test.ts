/**
 * Tests the generator of docs/results/theory.md with a small measurement plan.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { chartFiles } from "../../../tools/docs/theory_charts.ts";
import { FULL_PLAN, type Plan, trialsOf } from "../../../tools/docs/theory_plan.ts";
import { comparisons, RATIO_MAX, tablesOf, withTables } from "../../../tools/docs/theory_table.ts";
import {
  type TrialResults,
  runTrial,
  runTrials,
  type Trial,
  trialKey,
  TIMINGS,
} from "../../../tools/docs/theory_trials.ts";

const ROOT = join(import.meta.dirname, "../../..");

const TABLES = /<!-- begin: made[^]*<!-- end: made/;

const SMALL_PLAN: Plan = {
  seeds: new Map([
    [100, 1],
    [1000, 1],
  ]),
  lossRobots: 100,
  wordRobots: 100,
};

describe("rumor-spreading trials", () => {
  const trial: Trial = {
    timing: "synchronous",
    robots: 300,
    words: 1,
    exchange: "push-pull",
    loss: 0.2,
    lossOf: "messages",
    seeds: 5,
  };

  test.each(TIMINGS)("runTrial is deterministic with %s robots", (timing) => {
    const measured = runTrial({ ...trial, timing });
    expect(runTrial({ ...trial, timing })).toEqual(measured);
    expect(measured.rounds).toBeGreaterThan(5);
    expect(measured.payloads).toBeGreaterThan(0.9);
  });

  test("trialKey() depends on the trial's parameters but not on its seed count", () => {
    const keys = trialsOf(FULL_PLAN).map(trialKey);
    expect(new Set(keys).size).toBeGreaterThan(100);
    expect(trialKey({ ...trial, seeds: 7 })).toBe(trialKey(trial));
    expect(trialKey({ ...trial, lossOf: "updates" })).not.toBe(trialKey(trial));
    // `lossOf` is irrelevant when the loss rate is zero.
    expect(trialKey({ ...trial, loss: 0, lossOf: "updates" })).toBe(
      trialKey({ ...trial, loss: 0 }),
    );
  });
});

describe("theory page", () => {
  let results: TrialResults;
  let completed = 0;

  beforeAll(() => {
    results = runTrials(trialsOf(SMALL_PLAN), () => (completed += 1));
  });

  test("runs each distinct trial exactly once", () => {
    const keys = new Set(trialsOf(SMALL_PLAN).map(trialKey));
    expect(new Set(results.keys())).toEqual(keys);
    expect(completed).toBe(keys.size);
    const [last] = trialsOf(SMALL_PLAN).slice(-1);
    expect(results.get(trialKey(last!))).toEqual(runTrial(last!));
  });

  test("plots one point per measurement", () => {
    const files = chartFiles(SMALL_PLAN, results);
    expect([...files.keys()]).toEqual([
      "theory-rounds.svg",
      "theory-loss.svg",
      "theory-payload.svg",
    ]);
    for (const [name, svg] of files) {
      expect(svg).not.toMatch(/NaN|undefined|Infinity/);
      // There are 2 panels with 3 exchange modes each. Each mode has a point for every x value (6
      // loss rates or 2 cluster sizes). The legend adds one more point.
      const points = name === "theory-loss.svg" ? 36 : 12;
      expect(svg.match(/<circle r="3.5"/g)).toHaveLength(points + 1);
      expect(svg.match(/<circle r="4"/g)).toHaveLength(points + 1);
    }
    expect(chartFiles(SMALL_PLAN, results)).toEqual(files);
  });

  test("measured round and message counts are close to the predictions", () => {
    const rows = comparisons(SMALL_PLAN, results);
    expect(rows).toHaveLength(9);
    for (const { synchronous, asynchronous, expected } of rows) {
      // The bounds are loose because each trial uses only one seed.
      expect(synchronous.rounds / expected.rounds).toBeLessThan(1.5);
      expect(synchronous.rounds / expected.rounds).toBeGreaterThan(0.6);
      expect(asynchronous.rounds).toBeLessThan(1.5 * expected.rounds);
      expect(synchronous.payloads / expected.payloads).toBeCloseTo(1, 0);
    }
  });

  test("replaces the tables and preserves the surrounding text", () => {
    const page = readFileSync(join(ROOT, "docs/results/theory.md"), "utf8");
    const changed = withTables(page, SMALL_PLAN, results);
    expect(changed).toContain(tablesOf(SMALL_PLAN, results));
    expect(withTables(changed, SMALL_PLAN, results)).toBe(changed);
    expect(changed.replace(TABLES, "")).toBe(page.replace(TABLES, ""));
    expect(() => withTables("# no markers", SMALL_PLAN, results)).toThrow(
      'missing marker "<!-- begin',
    );
  });
});

test("docs/results/theory.md links to every chart and shows measurements close to the predictions", () => {
  const page = readFileSync(join(ROOT, "docs/results/theory.md"), "utf8");
  const ratios = /ratio .*: ([\d.]+) synchronous, ([\d.]+) asynchronous/.exec(page);
  expect(Number(ratios?.[1])).toBeLessThanOrEqual(RATIO_MAX);
  expect(Number(ratios?.[2])).toBeLessThanOrEqual(RATIO_MAX);
  for (const robots of ["1,000", "10,000", "100,000"]) expect(page).toContain(`| ${robots} |`);
  for (const chart of chartFiles(FULL_PLAN, placeholderResults()).keys()) {
    expect(page).toContain(`(${chart})`);
    const svg = readFileSync(join(ROOT, "docs/results", chart), "utf8");
    expect(svg).toMatch(/^<svg [^]*prefers-color-scheme:dark[^]*<\/svg>\n$/);
  }
});

/** Returns placeholder results, which are enough to get the chart file names. */
function placeholderResults(): TrialResults {
  const placeholder = { rounds: 1, payloads: 1 };
  return new Map(trialsOf(FULL_PLAN).map((trial) => [trialKey(trial), placeholder]));
}
