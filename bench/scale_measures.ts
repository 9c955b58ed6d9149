/**
 * The measurements of the scale benchmark: complete runs, the cost of a tick, and the heap.
 *
 * @module
 */
import { monotonicNowMs } from "../lib/platform/clock.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { median, sum } from "../tools/statistics.ts";
import { cpuMs, exitedChildrenCpuMs, machineCpuMs, peakRssBytes } from "./proc.ts";
import { type Layout, ScaleRun } from "./scale_run.ts";

/** A process's peak memory is unavailable after it exits, so it is sampled this often. */
const MEMORY_SAMPLE_MS = 50;

/** Time between convergence and a measurement of ticks, in multiples of the measurement's length. */
const WARM_UP_WINDOWS = 0.25;
const WARM_UP_WINDOWS_PER_PROCESS = 0.08;

/** Probes per heap measurement. Their median smooths out the messages in flight. */
const HEAP_PROBES = 5;

/** Totals of one run from launch to exit, including the coordinator and Redis. */
export interface RunCost extends Required<Layout> {
  readonly elapsedMs: number;
  readonly cpuMs: number;
  /** Sum of the peak resident set sizes of all processes. */
  readonly memoryBytes: number;
  readonly trafficBytes: number;
  readonly busiestShardBytes: number;
  /** CPU time of all other processes on the machine, which inflates `elapsedMs`. */
  readonly backgroundCpuMs: number;
}

/** Costs per robot tick after convergence. */
export interface TickCost extends Required<Layout> {
  readonly robotCpuUs: number;
  /** CPU time of the robots, Redis and the coordinator. */
  readonly totalCpuUs: number;
  readonly trafficBytes: number;
  /** Redis commands, including those inside scripts. */
  readonly commands: number;
  readonly messages: number;
}

export interface HeapSample {
  /** Time since the launch of the run. */
  readonly atMs: number;
  readonly bytesPerRobot: number;
}

export interface ScaleResults {
  readonly largeRuns: Readonly<Record<"oneGroup" | "sharded" | "tenGroups", RunCost>>;
  readonly ticks: Readonly<Record<"processEach" | "oneProcess" | "smallest" | "largest", TickCost>>;
  /** The heap of the largest run over time. */
  readonly heap: readonly HeapSample[];
}

export function measureRun(layout: Layout): Promise<RunCost> {
  return ScaleRun.use({ ...layout, mode: "complete" }, async (run) => {
    const runCpuMs = (): number => exitedChildrenCpuMs() + sum(run.shards.pids.map(cpuMs));
    const before = { atMs: monotonicNowMs(), runCpuMs: runCpuMs(), machineCpuMs: machineCpuMs() };
    const robotPids = await run.robotPids();
    const pids = [run.coordinatorPid, ...run.shards.pids, ...robotPids];
    let peaks = pids.map(peakRssBytes);
    const sampler = setInterval(() => {
      peaks = pids.map((pid, i) => peakRssBytes(pid) || peaks[i]!);
    }, MEMORY_SAMPLE_MS);
    const { robotsComplete, restarts } = await run.result().finally(() => clearInterval(sampler));
    if (restarts > 0) throw new Error(`cannot measure memory: ${restarts} processes restarted`);
    if (robotsComplete !== layout.robots)
      throw new Error(`only ${robotsComplete} of ${layout.robots} robots completed`);
    const usedCpuMs = runCpuMs() - before.runCpuMs;
    const shardBytes = await run.shards.trafficBytes();
    return {
      ...layout,
      elapsedMs: monotonicNowMs() - before.atMs,
      processes: robotPids.length,
      cpuMs: usedCpuMs,
      memoryBytes: sum(peaks),
      trafficBytes: sum(shardBytes),
      busiestShardBytes: Math.max(...shardBytes),
      backgroundCpuMs: Math.max(0, machineCpuMs() - before.machineCpuMs - usedCpuMs),
    };
  });
}

export function measureTicks(layout: Required<Layout>, windowMs: number): Promise<TickCost> {
  return ScaleRun.use({ ...layout, mode: "endless" }, async (run) => {
    const robotPids = await run.robotPids();
    const readCounters = async () => ({
      trafficBytes: sum(await run.shards.trafficBytes()),
      commands: await run.shards.commands(),
      atMs: monotonicNowMs(),
      robotCpuUs: cpuUs(robotPids),
      totalCpuUs: cpuUs([...robotPids, ...run.shards.pids, run.coordinatorPid]),
    });
    await run.converged();
    // Every process compiles its own hot code, so more processes take longer to reach a steady state.
    await sleep(windowMs * (WARM_UP_WINDOWS + WARM_UP_WINDOWS_PER_PROCESS * layout.processes));
    const before = await readCounters();
    await sleep(windowMs);
    const after = await readCounters();
    // Read the events after the window, so that reading them does not count as traffic.
    const { ticked, sent } = await run.countBetween(before.atMs, after.atMs);
    const perTick = (name: keyof typeof before): number => (after[name] - before[name]) / ticked;
    return {
      ...layout,
      robotCpuUs: perTick("robotCpuUs"),
      totalCpuUs: perTick("totalCpuUs"),
      trafficBytes: perTick("trafficBytes"),
      commands: perTick("commands"),
      messages: sent / ticked,
    };
  });
}

/** Samples the heap at each of `timesMs` after launch, but not before convergence. */
export function measureHeap(layout: Layout, timesMs: readonly number[]): Promise<HeapSample[]> {
  return ScaleRun.use({ ...layout, mode: "endless" }, async (run) => {
    const startedMs = monotonicNowMs();
    await run.converged();
    const samples: HeapSample[] = [];
    for (const timeMs of timesMs) {
      await sleep(Math.max(0, startedMs + timeMs - monotonicNowMs()));
      const atMs = monotonicNowMs() - startedMs;
      const probes: number[] = [];
      while (probes.length < HEAP_PROBES) probes.push(await run.heapBytes());
      samples.push({ atMs, bytesPerRobot: median(probes) / layout.robots });
    }
    return samples;
  });
}

function cpuUs(pids: readonly number[]): number {
  return 1000 * sum(pids.map(cpuMs));
}
