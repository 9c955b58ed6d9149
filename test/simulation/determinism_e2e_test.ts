/**
 * Tests that a seed produces the same trace across processes, thread counts, observers and message
 * encodings.
 *
 * To test more seeds: `HEARSAY_TEST_SEEDS=10000 npx vitest run test/simulation/determinism_e2e_test.ts`.
 */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";

import type { RobotSeries } from "../../lab/simulator/series.ts";
import { sweep } from "../../lab/sweep/sweep.ts";
import { DEFAULT_SCENARIO } from "../../lab/simulator/scenario.ts";
import { simulate } from "../../lab/simulator/simulate.ts";
import { firstDifference, recordRun } from "./first_difference.ts";
import { hashesOf } from "./hashes.ts";
import { scenarioOfSeed } from "./series.ts";
import { runs } from "../support/runs.ts";
import { Tally } from "../../lib/simulation/tally.ts";

const SEEDS = Number(process.env["HEARSAY_TEST_SEEDS"] ?? runs(20, 300));

/** Long enough for 10,000 seeds on a busy machine. */
const TIMEOUT_MS = 600_000;

/** Output buffer size, large enough for 10,000 hashes of 19 bytes each. */
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

const PROGRAM = fileURLToPath(new URL("print_hashes.ts", import.meta.url));

const recorder = (): void => {};

let hashes: string[];

beforeAll(() => {
  hashes = hashesOf(SEEDS);
}, TIMEOUT_MS);

async function hashesOfProcess(): Promise<string[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, String(SEEDS)], {
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  return JSON.parse(stdout) as string[];
}

/** Returns the first seed whose hash differs from the baseline, if any. */
function firstMismatch(others: readonly string[]): number | undefined {
  expect(others).toHaveLength(SEEDS);
  const index = hashes.findIndex((hash, i) => hash !== others[i]);
  return index < 0 ? undefined : index + 1;
}

describe("trace hash", () => {
  test("differs between seeds", () => {
    expect(new Set(hashes).size).toBe(SEEDS);
  });

  test(
    "running the same seed twice produces the same trace hash",
    () => {
      expect(firstMismatch(hashesOf(SEEDS))).toBeUndefined();
    },
    TIMEOUT_MS,
  );

  test(
    "the same seed produces the same trace hash in separate processes",
    async () => {
      const [one, other] = await Promise.all([hashesOfProcess(), hashesOfProcess()]);
      expect(firstMismatch(one)).toBeUndefined();
      expect(firstMismatch(other)).toBeUndefined();
    },
    TIMEOUT_MS,
  );

  test(
    "serializing every message does not change the trace hash",
    () => {
      expect(firstMismatch(hashesOf(SEEDS, { wire: true }))).toBeUndefined();
    },
    TIMEOUT_MS,
  );

  test(
    "disabling the checkers does not change the trace hash",
    () => {
      expect(firstMismatch(hashesOf(SEEDS, { checked: false }))).toBeUndefined();
    },
    TIMEOUT_MS,
  );

  test(
    "recording every step does not change the trace hash",
    () => {
      expect(firstMismatch(hashesOf(SEEDS, { recorder }))).toBeUndefined();
    },
    TIMEOUT_MS,
  );

  test(
    "a sweep's trace hash does not depend on the worker count",
    async () => {
      const series: RobotSeries = { base: DEFAULT_SCENARIO, swarm: { fixed: [] } };
      const seeds = { first: 1, last: SEEDS };
      const one = await sweep({ series, seeds, jobs: 1 }, new Tally());
      const three = await sweep({ series, seeds, jobs: 3 }, new Tally());
      expect(one.tally.traceHash).toMatch(/^[0-9a-f]{16}$/);
      expect(three.tally.traceHash).toBe(one.tally.traceHash);
      expect(three.tally).toEqual(one.tally);
    },
    TIMEOUT_MS,
  );
});

describe("divergence reporting", () => {
  const scenario = { ...DEFAULT_SCENARIO, robots: 3, words: 6, convergenceRoundsMax: 60 };

  test("firstDifference() locates a skipped tick", () => {
    const skipping = { ...scenario, skippedTicks: [{ robot: 1, tick: 2 }] };
    const steps = recordRun(scenario).steps;
    const others = recordRun(skipping).steps;
    const index = steps.findIndex((step, i) => JSON.stringify(step) !== JSON.stringify(others[i]));
    expect(steps[index]).toMatchObject({ kind: "ticked", robot: 1 });
    const difference = firstDifference(scenario, skipping);
    expect(difference).toMatch(
      new RegExp(`^step ${index + 1} differs: \\d+\\.\\d+ ms {2}r2 ticks`),
    );
    expect(simulate(skipping).traceHash).not.toBe(simulate(scenario).traceHash);
  });

  test("finds no difference between identical scenarios", () => {
    expect(firstDifference(scenario, { ...scenario })).toBeUndefined();
    expect(firstDifference(scenarioOfSeed(6), scenarioOfSeed(6))).toBeUndefined();
  });
});
