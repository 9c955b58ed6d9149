/**
 * Tests that the simulator's checkers catch injected bugs. For the full run with 10,000 seeds and
 * shrinking, use `npm run docs:mutants`.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";

import { runMutants, type MutantResult, taskOf } from "./mutant_runner.ts";
import { MUTANTS } from "./mutants/all.ts";
import { applyEdit, editsOf, SETUPS } from "./mutants/mutant.ts";
import { PROTOCOL_MUTANTS } from "./mutants/protocols.ts";
import { TIMER_MUTANTS } from "./mutants/timers.ts";
import { LONG, NIGHTLY, runs } from "../support/runs.ts";

/**
 * Maximum number of seeds to try per mutant. Most mutants are caught within ten seeds, but the
 * hardest need a few hundred.
 */
const SEEDS = 400;

/**
 * Number of seeds used to test the unmutated code. This test cannot stop early at a failure, so by
 * default it uses fewer than `SEEDS` to save time.
 */
const BASELINE_SEEDS = runs(15, SEEDS);

/** Sampling interval: only every nth mutant is tested. */
const SAMPLE_INTERVAL = runs(24, 1);

/** Minimum fraction of mutants that must be caught. */
const CAUGHT_MIN = 0.99;

/** Limited to two workers because other tests run concurrently. */
const JOBS = 2;

function source(file: string): string {
  return readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");
}

function formatResult({ name, checker, what, seeds }: MutantResult): string {
  return `${name} (${checker ?? `survived ${seeds} seeds`}: ${what})`;
}

describe("mutant list", () => {
  test("has at least 100 mutants and no duplicate names", () => {
    expect(MUTANTS.length).toBeGreaterThanOrEqual(100);
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  });

  test("each mutant's search string occurs exactly once in its source file", () => {
    for (const mutant of MUTANTS) {
      for (const edit of editsOf(mutant)) {
        expect(() => applyEdit(source(edit.file), edit), mutant.name).not.toThrow();
      }
    }
  });

  test("rejects an edit whose search string is missing or occurs more than once", () => {
    const edit = { file: "a.ts", find: "x", replace: "y" };
    expect(applyEdit("1 x 2", edit)).toBe("1 y 2");
    expect(() => applyEdit("x x", edit)).toThrow("a.ts: expected 1 match, got 2");
    expect(() => applyEdit("", edit)).toThrow("a.ts: expected 1 match, got 0");
  });
});

describe("mutant loader", () => {
  const valid = editsOf(MUTANTS[0]!);
  const edit = { file: "lab/simulator/simulate.ts", find: "@module", replace: "" };

  test.each([
    ["is in a file that is not imported", { file: "mesh/mod.ts" }, "did not reload mesh/mod.ts"],
    ["does not match", { find: "no such text" }, "expected 1 match, got 0"],
    ["changes nothing", { replace: edit.find }, "it changes nothing"],
    ["breaks the syntax", { replace: "*/ )" }, "cannot load mutant broken"],
  ])("fails the whole run if one edit %s", async (_, change, message) => {
    const task = { name: "broken", edits: [...valid, { ...edit, ...change }], wire: false };
    await expect(runMutants([task], { seeds: 1, jobs: 1 })).rejects.toThrow(message);
  });

  test("rejects a second mutant of the same name, which would get the cached modules", async () => {
    const tasks = [valid, []].map((edits) => ({ name: "twice", edits, wire: false }));
    await expect(runMutants(tasks, { seeds: 1, jobs: 1 })).rejects.toThrow("already in use");
  });
});

describe("mutation testing", () => {
  test("finds no violations in unmutated code under any simulator configuration", async () => {
    const setups = Object.entries(SETUPS).map(([name, edits]) => ({ name, edits, wire: false }));
    const wire = { name: "wire", edits: [], wire: true };
    const found = await runMutants([wire, ...setups], { seeds: BASELINE_SEEDS, jobs: JOBS });
    expect(found.map(({ checker, seeds }) => [checker, seeds])).toEqual(
      found.map(() => [undefined, BASELINE_SEEDS]),
    );
  });

  test("catches at least 99% of mutants", async () => {
    const sample = MUTANTS.filter((_, at) => at % SAMPLE_INTERVAL === 0);
    const tasks = sample.map((mutant) => taskOf(mutant, editsOf(mutant)));
    const found = await runMutants(tasks, { seeds: SEEDS, jobs: JOBS });
    const survivors = found.filter(({ checker }) => checker === undefined);
    const caughtFraction = 1 - survivors.length / found.length;
    expect(caughtFraction, survivors.map(formatResult).join("; ")).toBeGreaterThanOrEqual(
      CAUGHT_MIN,
    );
  });

  test(
    "catches each mutant of topologies, protocols and streams with the intended checker",
    LONG,
    async () => {
      const tasks = PROTOCOL_MUTANTS.map((mutant) => taskOf(mutant, editsOf(mutant)));
      // The hardest of these needs 625 seeds; see docs/contributing/mutants.md.
      const found = await runMutants(tasks, { seeds: 1000, jobs: JOBS });
      expect(found.map(({ checker }) => checker)).toEqual([
        "neighbors_only",
        "exchange",
        "supervision",
        "immutable",
        "monotone",
        "monotone",
        "immutable",
        "convergence",
      ]);
    },
  );

  test("catches each mutant of timers and durable state by the promise that it breaks", async () => {
    const tasks = TIMER_MUTANTS.map((mutant) => taskOf(mutant, editsOf(mutant)));
    const found = await runMutants(tasks, { seeds: SEEDS, jobs: JOBS });
    expect(found.map(({ what }) => what.replace(/^r\d+ /, ""))).toEqual([
      "ran timers out of order",
      "ran a timer during a pause",
      "has lost a timer",
      "ran timers out of order",
      "has lost a timer",
      "has lost a timer",
      "does not restore its last write",
      "does not restore its last write",
      "has lost a write",
      "drew the same number twice",
      "does not restore its last write",
    ]);
  });

  test("reduces failing runs to at most 3 robots and 20 events", NIGHTLY, async () => {
    const names = ["replica-omits-last-word", "robot-does-not-wait", "claim-loser-writes"];
    const few = MUTANTS.filter(({ name }) => names.includes(name));
    const tasks = few.map((mutant) => taskOf(mutant, editsOf(mutant)));
    const found = await runMutants(tasks, { seeds: SEEDS, jobs: JOBS, shrinkMs: 20_000 });
    expect(found).toHaveLength(names.length);
    for (const { name, shrunk, events } of found) {
      expect(shrunk!.scenario.robots, name).toBeLessThanOrEqual(3);
      expect(shrunk!.scenario.plan.rules, name).toEqual([]);
      expect(events, name).toBeLessThanOrEqual(20);
    }
  });
});
