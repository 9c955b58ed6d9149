/**
 * Measures `hearsay run --robots 1000000 --wait-for-all` against the same command with a tenth of
 * the robots, on one Redis and on three shards.
 *
 * @module
 */
import { atMost, type Benchmark, type Row } from "./benchmark.ts";
import { figure } from "./report.ts";
import { cpuUs, describeShards } from "./scale.ts";
import { measureRun, type RunCost } from "./scale_measures.ts";

export const scaleMillion: Benchmark = {
  name: "scale:million",
  description: "a real run with a million robots, in 5 GB of memory",
  async run({ quick, progress }) {
    const robotsMax = quick ? 10_000 : 1_000_000;
    const measure = (robots: number, shards: number): Promise<RunCost> => {
      progress(`${figure(robots)} robots on ${describeShards(shards)}`);
      return measureRun({ robots, shards });
    };
    // Discard the first run, which builds the robot bundle and fills the compile cache.
    await measureRun({ robots: 100, processes: 2, shards: 1 });
    const rows: Row[] = [];
    for (const shards of [1, 3]) {
      rows.push(...rowsOf(await measure(robotsMax / 10, shards), await measure(robotsMax, shards)));
    }
    return { rows };
  },
};

function rowsOf(small: RunCost, large: RunCost): Row[] {
  const size = `${figure(large.robots)} robots on ${describeShards(large.shards)}`;
  const row = (name: string, unit: string, of: (run: RunCost) => number) => ({
    label: `${name}, ${size}`,
    ours: `${figure(of(large))}${unit}`,
    baseline: `${figure(of(small))}${unit}, ${figure(small.robots)} robots`,
    value: of(large) / of(small),
  });
  const load = Math.round((100 * large.backgroundCpuMs) / large.elapsedMs);
  return [
    row("time", " s", (run) => run.elapsedMs / 1000),
    { ...row("CPU per robot", " us", cpuUs), target: atMost(1.2) },
    row("peak memory", " MB", (run) => run.memoryBytes / 1e6),
    row("Redis traffic", " MB", (run) => run.trafficBytes / 1e6),
    row("share of the busiest shard", "%", (run) =>
      Math.round((100 * run.busiestShardBytes) / run.trafficBytes),
    ),
    row("robot processes", "", (run) => run.processes),
    { label: `background load, ${size}`, ours: `${load} %`, value: load, unit: "%" },
  ];
}
