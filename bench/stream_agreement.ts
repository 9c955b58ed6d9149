/**
 * Compares streams of words between real and simulated robots, with the same settings and seeds.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { RunResult } from "../results/run_result.ts";
import { simulate } from "../lab/simulator/simulate.ts";
import { planSimulation } from "../lab/sweep/plan.ts";
import { formatDuration, pluralize } from "../lib/format.ts";
import type { GossipResult } from "../lib/gossip/result.ts";
import { settingArguments, type SettingValues } from "../robots/settings.ts";
import { mean } from "../tools/statistics.ts";
import { atLeast, atMost, type Benchmark, type Row } from "./benchmark.ts";
import { runOnTwoHosts } from "./command.ts";

/** The simulator does not predict CPU time, so the latency is long enough to dwarf it. */
const COMMON = {
  robots: 20,
  topology: "random-regular:degree=4",
  latency: "300ms..500ms",
  gossipMs: 500,
  words: 40,
  chunkBytes: 1000,
  publishEveryMs: 500,
  warmUpMs: 2000,
  coolDownMs: 5000,
} satisfies SettingValues;

/** For protocols that send many copies at once, which then wait for the CPU. */
const SLOWER = { latency: "600ms..1s", coolDownMs: 6000 } satisfies SettingValues;

const SEEDS = ["1", "2"];

/** The wall clock of the second host is this far ahead. */
const SKEW_MS = 3_600_000;

const FIGURES = [
  { name: "duplicates", label: "duplicates", percent: 12, format: (n: number) => n.toFixed(3) },
  { name: "p50Ms", label: "median", percent: 8, format: formatDuration },
  { name: "p99Ms", label: "99th percentile", percent: 15, format: formatDuration },
] as const;

export const streamAgreements: readonly Benchmark[] = [
  agreement("flood", "flooding", { ...SLOWER, protocol: "flood" }),
  agreement("bandwidth", "flooding at 100 kbit/s", { protocol: "flood", mbitPerSec: 0.1 }),
  // Overlapping words make the tree, and with it the duplicates, vary more than the tolerance.
  agreement("plumtree", "Plumtree", {
    protocol: "plumtree:graftAfterMs=4000",
    sources: "1",
    words: 10,
    publishEveryMs: 3000,
  }),
  // With ten neighbors, half of the robots are one hop away, and the median jumps between one and two.
  agreement("gossipsub", "gossipsub", {
    ...SLOWER,
    protocol: "gossipsub:heartbeatMs=2000",
    topology: "random-regular:degree=8",
    warmUpMs: 10_000,
    // The last word is announced for three more heartbeats, so a shorter run would be cut off.
    coolDownMs: 10_000,
  }),
];

function agreement(part: string, subject: string, settings: SettingValues): Benchmark {
  return {
    name: `streams:${part}`,
    description: `${subject}, 20 real robots and the simulator`,
    async run({ redisUrl, quick, progress }) {
      const given = { ...COMMON, ...settings, ...(quick && { words: 2 }) };
      const { base } = planSimulation(given).series;
      const seeds = quick ? SEEDS.slice(0, 1) : SEEDS;
      const simulated = seeds.map((seed) => simulate({ ...base, seed }).result!);
      const real: RunResult[] = [];
      for (const seed of seeds) {
        progress(`seed ${seed}`);
        const options = settingArguments({ ...given, seed, robotsPerProcess: 1 });
        const result = await runOnTwoHosts(redisUrl, options, COMMON.robots / 2, SKEW_MS);
        assert.equal(result.deliveriesNote, null);
        assert.equal(result.deliveries!.delivered, 1);
        real.push(result);
      }
      const overloaded = real.filter(({ overload }) => overload !== null).length;
      const rows = FIGURES.map(({ name, label, percent, format }): Row => {
        const meanOf = (results: readonly GossipResult[]): number =>
          mean(results.map(({ deliveries }) => deliveries![name] ?? Infinity));
        const value = meanOf(real) / meanOf(simulated);
        return {
          label: `${subject}, ${label}`,
          ours: `${format(meanOf(real))} in ${pluralize(real.length, "run")}${overloaded > 0 ? `, ${overloaded} overloaded` : ""}`,
          baseline: `${format(meanOf(simulated))} simulated`,
          value,
          target: value < 1 ? atLeast((100 - percent) / 100) : atMost((100 + percent) / 100),
        };
      });
      return { rows };
    },
  };
}
