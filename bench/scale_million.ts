/**
 * Measures `hearsay run --robots 1000000 --wait-for-all` against the same command with a tenth of
 * the robots, on one Redis and on three shards, and extrapolates to 100 million robots.
 *
 * @module
 */
import { markdownTable } from "../tools/docs/markdown_parts.ts";
import { atMost, type Benchmark, type Row } from "./benchmark.ts";
import { figure } from "./report.ts";
import { cpuUs } from "./scale.ts";
import { measureRun, type RunCost } from "./scale_measures.ts";
import { describeShards, runTable } from "./scale_page.ts";

const ESTIMATE_ROBOTS = 1e8;

export const scaleMillion: Benchmark = {
  name: "scale:million",
  description: "a real run with a million robots, in 5 GB of memory",
  page: "scale.md",
  async run({ quick, progress }) {
    const robotsMax = quick ? 10_000 : 1_000_000;
    const measure = (robots: number, shards: number): Promise<RunCost> => {
      progress(`${figure(robots)} robots on ${describeShards(shards)}`);
      return measureRun({ robots, shards });
    };
    // Discard the first run, which builds the robot bundle and fills the compile cache.
    await measureRun({ robots: 100, processes: 2, shards: 1 });
    const pairs: [small: RunCost, large: RunCost][] = [];
    for (const shards of [1, 3]) {
      pairs.push([await measure(robotsMax / 10, shards), await measure(robotsMax, shards)]);
    }
    return {
      rows: pairs.map(([small, large]) => cpuRow(small, large)),
      sections: { runs: runTable(pairs.flat()), estimate: estimateTable(pairs[0]![1]) },
    };
  },
};

function cpuRow(small: RunCost, large: RunCost): Row {
  return {
    label: `CPU per robot, ${figure(large.robots)} robots on ${describeShards(large.shards)}`,
    ours: `${figure(cpuUs(large))} us`,
    baseline: `${figure(cpuUs(small))} us, ${figure(small.robots)} robots`,
    value: cpuUs(large) / cpuUs(small),
    target: atMost(1.2),
  };
}

/** Memory grows with the robots, rounds with their logarithm, and work with both. */
function estimateTable(run: RunCost): string {
  const robotsFactor = ESTIMATE_ROBOTS / run.robots;
  const roundsFactor = Math.log(ESTIMATE_ROBOTS) / Math.log(run.robots);
  const workFactor = robotsFactor * roundsFactor;
  const rows = [
    ["Rounds", run.rounds, roundsFactor],
    ["Memory (GB)", run.memoryBytes / 1e9, robotsFactor],
    ["CPU time outside Redis (seconds)", (run.cpuMs - run.redisCpuMs) / 1000, workFactor],
    ["CPU time of Redis (seconds)", run.redisCpuMs / 1000, workFactor],
    ["Redis traffic (GB)", run.trafficBytes / 1e9, workFactor],
  ] as const;
  return markdownTable(
    ["One run", `Measured: ${figure(run.robots)} robots`, "Factor", "Estimate: 100 million robots"],
    rows.map(([name, value, factor]) => [
      name,
      figure(value),
      figure(factor),
      figure(value * factor, 2),
    ]),
  );
}
