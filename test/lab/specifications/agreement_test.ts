/** Compares two protocols with timers, written from their specifications, with independent models. */
import { join } from "node:path";
import { expect, test } from "vitest";

import { type ExperimentRun, runExperiment } from "../../../lab/mod.ts";
import { dandelion, generator, trickle, type TrickleCase } from "./models.ts";

const SEEDS = 200;
const MODEL_RUNS = 1000;

/** The permitted difference in standard errors. All seeds are fixed. */
const ERRORS_MAX = 3.5;

const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value) / values.length;

/** Compares each value's mean, and the shares of the runs above the model's median and p95. */
function expectAgreement(
  runs: readonly ExperimentRun[],
  model: () => Record<string, number>,
): void {
  const references = Array.from({ length: MODEL_RUNS }, model);
  for (const name of Object.keys(references[0]!)) {
    const expected = references.map((values) => values[name]!).sort((a, b) => a - b);
    const actual = runs.map(({ values }) => values[name]!);
    const above = (rank: number) => (value: number) =>
      Number(value > expected[rank * MODEL_RUNS]! + 0.001);
    for (const [label, statistic] of Object.entries({
      mean: Number,
      median: above(0.5),
      p95: above(0.95),
    })) {
      const [ours = [], theirs = []] = [actual, expected].map((all) => all.map(statistic));
      const mean = meanOf(theirs);
      const variance = meanOf([...ours, ...theirs].map((value) => (value - mean) ** 2));
      const error = Math.sqrt(variance / SEEDS + variance / MODEL_RUNS);
      expect(Math.abs(meanOf(ours) - mean), `${label} of ${name}`).toBeLessThanOrEqual(
        ERRORS_MAX * error,
      );
    }
  }
}

test.for<TrickleCase>([
  { robots: 4, topology: "complete", k: 1, loss: 0 },
  { robots: 16, topology: "complete", k: 2, loss: 0.2 },
  { robots: 8, topology: "line", k: 1, loss: 0.2 },
])("Trickle's traffic and propagation time agree with the model: %j", async (given) => {
  const { k, ...settings } = given;
  const protocol = join(import.meta.dirname, `trickle.mjs:k=${k}`);
  const runs = await runExperiment({
    ...settings,
    protocol,
    latency: "5ms",
    seeds: SEEDS,
    jobs: 1,
  });
  const random = generator();
  expectAgreement(runs, () => trickle(given, random));
});

test.for([0, 0.3])(
  "Dandelion++'s embargo agrees with the model, with %d black holes",
  async (holes) => {
    const protocol = join(import.meta.dirname, `dandelion.mjs:holes=${holes}`);
    const runs = await runExperiment({
      protocol,
      robots: 12,
      latency: "50ms",
      seeds: SEEDS,
      jobs: 1,
    });
    const random = generator();
    expectAgreement(runs, () => dandelion(12, holes, random));
  },
);
