/**
 * Benchmarks the delivery of gossip ticks at a rate of ten per second. BullMQ sends each tick to
 * the host process, which forwards it to its child processes. The children only record the ticks,
 * so the result reflects the cost of delivery alone.
 *
 * The baseline is a local timer in each process. The CPU usage of a full run is also reported.
 *
 * @module
 */
import { TickRelay } from "../coordinator/host/tick_relay.ts";
import { Ticks } from "../coordinator/bullmq/ticks.ts";
import { makeLogger } from "../lib/platform/logger.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { Peer } from "./peer.ts";
import { CpuMeter } from "./proc.ts";
import { mean, median, quantile, standardDeviation } from "../tools/statistics.ts";
import type { TickReply, TickRequest } from "./tick_listener.ts";
import { fullRunRows } from "./full_run.ts";

const PERIOD_MS = 100;

const ROBOTS = [1, 20, 100];

const MANY = 100;

/**
 * How long to wait before measuring. The first ticks are ignored because they arrive while BullMQ
 * is still connecting.
 */
const WARM_UP_MS = 1000;

export const ticks: Benchmark = {
  name: "ticks",
  description: "rate, jitter and CPU cost of gossip scheduling with BullMQ vs. local timers",
  run,
};

async function run(context: BenchContext): Promise<Row[]> {
  const { quick, progress } = context;
  const rows: Row[] = [];
  for (const robots of quick ? [1, 20] : ROBOTS) {
    progress(`${robots} robots`);
    const peers = Array.from({ length: robots }, () => new Peer("tick_listener.ts", {}));
    try {
      await requestAll(peers, { do: "end" });
      const ours: TickStats[] = [];
      const timers: TickStats[] = [];
      for (let round = 0; round < (quick ? 1 : 3); round++) {
        ours.push(await bullmqTicks(peers, context));
        timers.push(await timerTicks(peers, context));
      }
      rows.push(...rowsOf(robots, ours, timers));
    } finally {
      await Promise.all(peers.map((peer) => peer.end()));
    }
  }
  if (!quick) rows.push(...(await fullRunRows(MANY, context)));
  return rows;
}

async function bullmqTicks(peers: readonly Peer[], context: BenchContext): Promise<TickStats> {
  const { redisUrl, redisPid } = context;
  const pending = new Set<Peer>();
  // Skip a robot whose previous tick is still pending, as the real host process does.
  const relay = new TickRelay<Peer>((peer) => {
    if (pending.has(peer)) return;
    pending.add(peer);
    peer.send({ command: "tick" }, () => pending.delete(peer));
  });
  const source = new Ticks({
    prefix: "{hearsay:bench-ticks}",
    queue: "ticks-bench",
    everyMs: PERIOD_MS,
    redisUrl,
    onTick: (dueAtMs) => relay.spread(peers, dueAtMs, PERIOD_MS),
    logger: makeLogger("error"),
  });
  await source.start();
  try {
    await sleep(WARM_UP_MS);
    return await recordTicks(peers, {}, [process.pid, redisPid], context.quick);
  } finally {
    relay.close();
    await source.close();
  }
}

function timerTicks(peers: readonly Peer[], { quick }: BenchContext): Promise<TickStats> {
  return recordTicks(peers, { timerMs: PERIOD_MS }, [], quick);
}

/**
 * Records ticks for a few seconds and measures CPU usage. The measurement covers the child
 * processes and the processes in `otherPids`.
 */
async function recordTicks(
  peers: readonly Peer[],
  source: { timerMs?: number },
  otherPids: readonly number[],
  quick: boolean,
): Promise<TickStats> {
  const pids = [...peers.map(({ pid }) => pid), ...otherPids];
  await requestAll(peers, { do: "begin", ...source });
  const meter = new CpuMeter(pids);
  await sleep(quick ? 2000 : 4000);
  const cpuPercent = meter.percent();
  const replies = await requestAll(peers, { do: "end" });
  return tickStats(
    replies.map(({ ticksMs }) => ticksMs),
    PERIOD_MS,
    cpuPercent,
  );
}

function requestAll(peers: readonly Peer[], request: TickRequest): Promise<TickReply[]> {
  return Promise.all(peers.map((peer) => peer.request<TickReply>(request)));
}

function rowsOf(robots: number, ours: readonly TickStats[], timers: readonly TickStats[]): Row[] {
  const prefix = robots === 1 ? "1 robot" : `${robots} robots`;
  const row = (label: string, metric: keyof TickStats): Omit<Row, "value"> => ({
    label: `${prefix}: ${label}`,
    ours: percent(medianOf(ours, metric)),
    baseline: `${percent(medianOf(timers, metric))} timer`,
    unit: "%",
  });
  return [
    {
      ...row("ticks delivered (value: deviation)", "ratePercent"),
      value: Math.abs(medianOf(ours, "ratePercent") - 100),
      target: atMost(1),
    },
    {
      ...row("interval standard deviation", "sdPercent"),
      value: medianOf(ours, "sdPercent"),
      target: atMost(10),
    },
    {
      label: `${prefix}: interval p99, in periods`,
      ours: medianOf(ours, "p99Periods").toFixed(2),
      baseline: `${medianOf(timers, "p99Periods").toFixed(2)} timer`,
      value: medianOf(ours, "p99Periods"),
      target: atMost(1.5),
    },
    {
      ...row("tick CPU, % of one core", "cpuPercent"),
      value: medianOf(ours, "cpuPercent"),
      ...(robots === MANY && { target: atMost(50) }),
    },
  ];
}

function percent(value: number): string {
  return `${value.toFixed(1)}%`;
}

function medianOf(rounds: readonly TickStats[], metric: keyof TickStats): number {
  return median(rounds.map((round) => round[metric]));
}

interface TickStats {
  /** Percentage of scheduled ticks that were delivered. */
  readonly ratePercent: number;
  /** Standard deviation of the time between ticks, as a percentage of the configured period. */
  readonly sdPercent: number;
  /** P99 tick interval divided by the configured period. */
  readonly p99Periods: number;
  /** CPU usage of all processes involved, as a percentage of one core. */
  readonly cpuPercent: number;
}

/** Computes statistics from each robot's tick arrival times in milliseconds. */
function tickStats(
  robots: readonly (readonly number[])[],
  periodMs: number,
  cpuPercent: number,
): TickStats {
  const intervals = robots.flatMap((times) => times.slice(1).map((atMs, i) => atMs - times[i]!));
  return {
    ratePercent: (100 * periodMs) / mean(intervals),
    sdPercent: (100 * standardDeviation(intervals)) / periodMs,
    p99Periods: quantile(intervals, 0.99) / periodMs,
    cpuPercent,
  };
}
