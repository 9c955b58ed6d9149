/**
 * Measures real runs with up to 100,000 robots.
 *
 * @module
 */
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { figure } from "./report.ts";
import {
  measureHeap,
  measureRun,
  measureTicks,
  type RunCost,
  type ScaleResults,
  type TickCost,
} from "./scale_measures.ts";

const FULL_PLAN = {
  robotsMin: 100,
  robotsMax: 10_000,
  /** About the most processes that two cores run at the full gossip rate. */
  processesMax: 50,
  /** The size of the groups in the largest run, which has ten of them. */
  groupSizeMax: 10_000,
  windowMs: 8000,
  heapTimesMs: [20_000, 40_000, 60_000, 80_000],
};

const QUICK_PLAN: typeof FULL_PLAN = {
  robotsMin: 100,
  robotsMax: 1000,
  processesMax: 10,
  groupSizeMax: 200,
  windowMs: 1000,
  heapTimesMs: [3000, 4000],
};

/** Number of robot processes, unless a measurement varies it. */
const PROCESSES = 2;

export const scaleRuns: Benchmark = {
  name: "scale:runs",
  description: "cost of real runs with up to 100,000 robots",
  async run(context) {
    const results = await measure(context);
    return { rows: [...largeRunRows(results), ...tickRows(results), heapRow(results)] };
  },
};

async function measure({ quick, progress }: BenchContext): Promise<ScaleResults> {
  const plan = quick ? QUICK_PLAN : FULL_PLAN;
  const { robotsMin, robotsMax } = plan;
  // Discard the first run, which builds the robot bundle and fills the compile cache.
  await measureRun({ robots: robotsMin, processes: PROCESSES, shards: 1 });
  const largeRun = (groups: number, size: number, shards: number): Promise<RunCost> => {
    progress(`${groups * size} robots in groups of ${size} on ${describeShards(shards)}`);
    return measureRun({ robots: groups * size, processes: groups, shards });
  };
  const largeRuns = {
    oneGroup: await largeRun(1, plan.groupSizeMax, 1),
    sharded: await largeRun(12, plan.groupSizeMax / 10, 3),
    tenGroups: await largeRun(10, plan.groupSizeMax, 1),
  };
  const tickCost = (robots: number, processes: number): Promise<TickCost> => {
    progress(`ticks of ${robots} robots, ${robots / processes} per process`);
    return measureTicks({ robots, processes, shards: 1 }, plan.windowMs);
  };
  const ticks = {
    smallest: await tickCost(robotsMin, PROCESSES),
    largest: await tickCost(robotsMax, PROCESSES),
    oneProcess: await tickCost(1000, 1),
    processEach: await tickCost(plan.processesMax, plan.processesMax),
  };
  progress(`heap of ${robotsMax} robots`);
  const layout = { robots: robotsMax, processes: PROCESSES, shards: 1 };
  return { largeRuns, ticks, heap: await measureHeap(layout, plan.heapTimesMs) };
}

/** Returns the CPU time of a run per robot. */
export const cpuUs = (run: RunCost): number => (1000 * run.cpuMs) / run.robots;

export function describeShards(shards: number): string {
  return shards === 1 ? "one Redis" : `${shards} shards`;
}

function largeRunRows({ largeRuns: { oneGroup, tenGroups, sharded } }: ScaleResults): Row[] {
  const meanBytes = sharded.trafficBytes / sharded.shards;
  return [
    {
      label: `CPU per robot for a whole run, ${figure(tenGroups.robots)} robots`,
      ours: `${figure(cpuUs(tenGroups))} us`,
      baseline: `${figure(cpuUs(oneGroup))} us, ${figure(oneGroup.robots)} robots`,
      value: cpuUs(tenGroups) / cpuUs(oneGroup),
      target: atMost(1.5),
    },
    {
      label: `traffic of the busiest shard, ${sharded.processes} groups on ${sharded.shards} shards`,
      ours: `${figure(sharded.busiestShardBytes / 1e6)} MB`,
      baseline: `${figure(meanBytes / 1e6)} MB, mean of the shards`,
      value: sharded.busiestShardBytes / meanBytes,
      target: atMost(1.25),
    },
  ];
}

function tickRows({ ticks: { oneProcess, processEach, smallest, largest } }: ScaleResults): Row[] {
  const cpuRow = (scope: string, cost: "robotCpuUs" | "totalCpuUs"): Row => ({
    label: `CPU per tick, ${figure(oneProcess.robots)} robots in one process: ${scope}`,
    ours: `${figure(oneProcess[cost])} us`,
    baseline: `${figure(processEach[cost])} us, ${processEach.robots} robots with a process each`,
    value: processEach[cost] / oneProcess[cost],
    target: atLeast(20),
  });
  return [
    cpuRow("robots only", "robotCpuUs"),
    cpuRow("total", "totalCpuUs"),
    {
      label: `Redis traffic per tick, ${figure(largest.robots)} robots`,
      ours: `${figure(largest.trafficBytes)} bytes`,
      baseline: `${figure(smallest.trafficBytes)} bytes, ${smallest.robots} robots`,
      value: largest.trafficBytes / smallest.trafficBytes,
      target: atMost(1.5),
    },
  ];
}

function heapRow({ heap, ticks }: ScaleResults): Row {
  const previous = heap.at(-2)!;
  const last = heap.at(-1)!;
  return {
    label: `heap per robot after ${Math.round(last.atMs / 1000)} s, ${figure(ticks.largest.robots)} robots`,
    ours: `${figure(last.bytesPerRobot / 1000)} kB`,
    baseline: `${figure(previous.bytesPerRobot / 1000)} kB after ${Math.round(previous.atMs / 1000)} s`,
    value: last.bytesPerRobot / previous.bytesPerRobot,
    target: atMost(1.05),
  };
}
