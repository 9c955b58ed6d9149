/**
 * Compares the built-in observed protocols between real and simulated robots, with the same settings.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { RunResult } from "../results/run_result.ts";
import { simulate } from "../lab/simulator/simulate.ts";
import { planSimulation } from "../lab/sweep/plan.ts";
import { formatObserved, type RunObservation } from "../lib/gossip/observation.ts";
import { settingArguments, type SettingValues } from "../robots/settings.ts";
import { mean, sum } from "../tools/statistics.ts";
import { atLeast, atMost, type Benchmark, type Row } from "./benchmark.ts";
import { realRun, runOnTwoHosts } from "./command.ts";
import { pluralize } from "../lib/format.ts";

interface Comparison {
  readonly settings: SettingValues;
  readonly runs: number;
  readonly figures: Readonly<Record<string, (observation: RunObservation) => number>>;
}

/** The means may differ by this fraction or by two standard errors, whichever is more. */
const TOLERANCE = 0.1;

const PUSH_SUM: Comparison["figures"] = { "rounds until done": ({ curve }) => curve.at(-1)!.round };
const CYCLON = {
  clustering: settled("clustering"),
  "deviation of in-degrees": settled("in_degree_sd"),
};
const SWIM: Comparison["figures"] = {
  "seconds until suspicion": ({ values }) => values["suspicion_s"]!,
  "seconds until the verdict": ({ values }) => values["verdict_s"]!,
};

export const observedProcesses = agreement(
  "processes",
  "10 processes",
  { robots: 10, seeds: 200 },
  [
    { settings: { protocol: "push-sum", gossipMs: 200 }, runs: 8, figures: PUSH_SUM },
    {
      settings: { protocol: "cyclon:size=4:swap=2:rounds=60", topology: "ring", gossipMs: 200 },
      runs: 3,
      figures: CYCLON,
    },
    { settings: { protocol: "swim", crash: 0.1, crashAtMs: 1000 }, runs: 8, figures: SWIM },
  ],
);

export const observedGroups = agreement(
  "groups",
  "1,000 grouped robots on two hosts",
  { robots: 1000, seeds: 10, hasTwoHosts: true },
  [
    { settings: { protocol: "push-sum", gossipMs: 500 }, runs: 2, figures: PUSH_SUM },
    {
      settings: { protocol: "cyclon:rounds=40:observeEvery=4", topology: "ring", gossipMs: 2500 },
      runs: 1,
      figures: CYCLON,
    },
    {
      settings: {
        protocol: "swim:probeMs=5000:timeoutMs=2500:spreadMs=1000",
        crash: 0.01,
        crashAtMs: 1000,
        gossipMs: 1000,
      },
      runs: 1,
      figures: SWIM,
    },
  ],
);

function agreement(
  part: string,
  size: string,
  { robots, seeds, hasTwoHosts = false }: { robots: number; seeds: number; hasTwoHosts?: boolean },
  comparisons: readonly Comparison[],
): Benchmark {
  return {
    name: `observed:${part}`,
    description: `observed protocols, ${size}`,
    async run({ redisUrl, quick, progress }) {
      const rows: Row[] = [];
      for (const { settings, runs, figures } of quick ? comparisons.slice(0, 1) : comparisons) {
        const name = settings.protocol!.split(":")[0];
        const given = { ...settings, robots };
        const { base } = planSimulation(given).series;
        const simulated = Array.from(
          { length: quick ? 2 : seeds },
          (_, i) => simulate({ ...base, seed: String(i + 1) }).result!.observation!,
        );
        const results: RunResult[] = [];
        for (let seed = 1; seed <= (quick ? 1 : runs); seed++) {
          progress(`${name}, run ${seed}`);
          const options = settingArguments({ ...given, seed: String(seed) });
          const result = await (hasTwoHosts
            ? runOnTwoHosts(
                redisUrl,
                [...options, `--robots-per-process=${robots / 2}`],
                robots / 2,
              )
            : realRun(redisUrl, options));
          assert.deepEqual(result.observation!.curve[0], simulated[seed - 1]!.curve[0]);
          results.push(result);
        }
        for (const [figure, read] of Object.entries(figures)) {
          const real = results.map(({ observation }) => read(observation!));
          const overloaded = results.filter(({ overload }) => overload !== null).length;
          rows.push(compare(`${name}, ${figure}`, real, simulated.map(read), overloaded));
        }
      }
      return { rows };
    },
  };
}

function compare(label: string, real: number[], simulated: number[], overloaded: number): Row {
  const expected = mean(simulated);
  // There are too few real runs to estimate their variance.
  const variance = sum(simulated.map((value) => (value - expected) ** 2)) / (simulated.length - 1);
  const error = Math.sqrt(variance / real.length + variance / simulated.length);
  const percent = Math.floor(100 * Math.max(TOLERANCE, (2 * error) / expected));
  const value = mean(real) / expected;
  return {
    label,
    ours: `${formatObserved(mean(real))} in ${pluralize(real.length, "run")}${overloaded > 0 ? `, ${overloaded} overloaded` : ""}`,
    baseline: `${formatObserved(expected)} in ${simulated.length} simulations`,
    value,
    target: value < 1 ? atLeast((100 - percent) / 100) : atMost((100 + percent) / 100),
  };
}

/** Returns a function that averages a value over the second half of a run. */
function settled(name: string): (observation: RunObservation) => number {
  return ({ curve }) => mean(curve.slice(curve.length >> 1).map(({ values }) => values[name]!));
}
