/**
 * Measures the whole `hearsay experiment` command, including its startup and its output files.
 *
 * Averaging has an ordinary size and many seeds. Its floor is a plain loop that runs the same protocol
 * file, and only delivers messages.
 *
 * Anti-entropy has one large run. Its floor is a process that only calls `simulate()` without checkers.
 * Its protocol file sends the same messages as the built-in push-pull exchange, so the difference is the
 * cost of the interface.
 *
 * This module also compares the workers of `--queue` with the command's own threads.
 *
 * @module
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { formatGigabytes } from "../lib/format.ts";
import { Redis } from "ioredis";
import { median } from "../tools/statistics.ts";
import { atMost, type Benchmark, type Row } from "./benchmark.ts";
import { CLI, temporaryDirectory } from "./command.ts";
import { Peer, track } from "./peer.ts";
import { exitedChildrenCpuMs, peakRssBytes } from "./proc.ts";
import { figure } from "./report.ts";
import { interleave, ratio } from "./rounds.ts";
import type { SimulatorRequest } from "./simulator_peer.ts";

const PROTOCOL_FILE = join(import.meta.dirname, "experiment_protocol.ts");
const AVERAGE_FILE = join(import.meta.dirname, "simulator_average.mjs");
const PLAIN_LOOP = join(import.meta.dirname, "simulator_loop.mjs");

/** The kernel keeps the peak, so polling can miss only what a process allocates as it exits. */
const MEMORY_POLL_MS = 100;

export const simulator: Benchmark = {
  name: "simulator",
  description: "a protocol file vs. a plain loop that runs it",
  headlineRowCount: 1,
  async run({ quick, progress }) {
    const robots = quick ? 100 : 1000;
    const seeds = quick ? 2 : 50;
    const size = `${figure(robots)} robots, ${seeds} seeds`;
    const options = [`--protocol=${AVERAGE_FILE}`, "--jobs=1"];
    progress(size);
    // The first command fills the compile cache.
    await runExperiment(options);
    const { ours, loop } = await interleave(
      quick ? 1 : 5,
      {
        ours: () =>
          cpuSecondsOf(() => runExperiment([...options, `--robots=${robots}`, `--seeds=${seeds}`])),
        loop: () =>
          cpuSecondsOf(async () =>
            execFileSync(process.execPath, [PLAIN_LOOP, `${robots}`, `${seeds}`]),
          ),
      },
      { skipWarmUp: true },
    );
    const row = {
      label: `CPU for 30 rounds of averaging, ${size}`,
      ours: `${figure(median(ours))} s`,
      baseline: `${figure(median(loop))} s plain loop`,
      ...ratio(ours, loop),
      // The goal is half of the CPU that PeerSim needs, which is about 3.2 times the loop's.
      target: atMost(1.6),
    };
    return { rows: [row] };
  },
};

export const experimentCpu: Benchmark = {
  name: "experiment:cpu",
  description: "the command vs. simulate(), and a protocol file",
  headlineRowCount: 2,
  async run({ quick, progress }) {
    const robots = quick ? 2000 : 100_000;
    const options = [`--robots=${robots}`, "--words=64", "--copies=1", "--loss=0.1"];
    progress(`${figure(robots)} robots`);
    // The first command fills the compile cache.
    await runExperiment(["--robots=10"]);
    const { bare, builtIn, file } = await interleave(
      quick ? 1 : 3,
      {
        bare: () => cpuSecondsOf(() => runSimulation(robots)),
        builtIn: () => cpuSecondsOf(() => runExperiment(options)),
        file: () => cpuSecondsOf(() => runExperiment([...options, `--protocol=${PROTOCOL_FILE}`])),
      },
      { skipWarmUp: true },
    );
    const rows = [
      {
        label: `CPU of the command, ${figure(robots)} robots`,
        ours: `${figure(median(builtIn))} s`,
        baseline: `${figure(median(bare))} s bare simulate()`,
        ...ratio(builtIn, bare),
        target: atMost(1.1),
      },
      {
        label: `CPU with a protocol file, ${figure(robots)} robots`,
        ours: `${figure(median(file))} s`,
        baseline: `${figure(median(builtIn))} s built in`,
        ...ratio(file, builtIn),
        target: atMost(2),
      },
    ];
    return { rows };
  },
};

export const experimentMillion: Benchmark = {
  name: "experiment:million",
  description: "peak memory of a million simulated robots",
  async run({ quick, progress }) {
    const robots = quick ? 10_000 : 1_000_000;
    progress(`${figure(robots)} robots`);
    const options = [`--robots=${robots}`, "--words=64", "--topology=random-regular"];
    const bytes = await runExperiment(options);
    const row = {
      label: `peak bytes per robot, ${figure(robots)} robots, random regular graph`,
      ours: `${formatGigabytes(bytes)} in total`,
      value: bytes / robots,
      unit: "count" as const,
      target: atMost(4000),
    };
    return { rows: [row] };
  },
};

export const experimentQueue: Benchmark = {
  name: "experiment:queue",
  description: "two workers vs. two threads, and the CPU per queued run",
  async run({ redisUrl, quick, progress }) {
    const redis = new Redis(redisUrl);
    const workers = await Promise.all([startWorker(redisUrl), startWorker(redisUrl)]);
    const queue = ["--queue", `--redis=${redisUrl}`];
    const rounds = quick ? 1 : 3;
    try {
      const robots = quick ? 100 : 40_000;
      const runs = quick ? 4 : 60;
      const options = [`--robots=${robots}`, "--words=64", `--seeds=${runs}`];
      progress(`${runs} runs of ${figure(robots)} robots`);
      const { local, queued } = await interleave(
        rounds,
        {
          local: async () => (await costOf(redis, [...options, "--jobs=2"])).seconds,
          queued: async () => (await costOf(redis, [...options, ...queue])).seconds,
        },
        { skipWarmUp: true },
      );
      const rows: Row[] = [
        {
          label: `time on two workers with one thread each, ${runs} runs of ${figure(robots)} robots`,
          ours: `${figure(median(queued))} s`,
          baseline: `${figure(median(local))} s with --jobs 2`,
          ...ratio(queued, local),
          target: atMost(1.15),
        },
      ];
      // The size of a row does not depend on the robots, so small runs can imitate many workers.
      const smallRuns = quick ? 10 : 5000;
      for (const protocol of quick ? ["anti-entropy"] : ["anti-entropy", "push-sum"]) {
        progress(`${figure(smallRuns)} small runs of ${protocol}`);
        const small = [`--protocol=${protocol}`, `--seeds=${smallRuns}`, ...queue];
        const { costs } = await interleave(
          rounds,
          { costs: () => costOf(redis, small) },
          { skipWarmUp: true },
        );
        for (const [where, key] of [
          ["the command", "commandMs"],
          ["Redis", "redisMs"],
        ] as const) {
          const value = median(costs.map((cost) => cost[key])) / smallRuns;
          const label = `CPU per run in ${where}, ${figure(smallRuns)} runs of ${protocol}`;
          rows.push({ label, ours: `${figure(1000 / value)} runs/s per core`, value, unit: "ms" });
        }
      }
      return { rows };
    } finally {
      redis.disconnect();
      await Promise.all(
        workers.filter((worker) => worker.kill()).map((worker) => once(worker, "exit")),
      );
    }
  },
};

/** Starts a worker with one thread, and waits for its first log line. */
async function startWorker(redisUrl: string): Promise<ChildProcess> {
  const args = [CLI, "worker", "--jobs=1", `--redis=${redisUrl}`];
  const child = track(spawn(process.execPath, args, { stdio: ["ignore", "ignore", "pipe"] }));
  await once(child.stderr, "data");
  return child;
}

/** Returns the duration of an experiment, and the CPU time of the whole command and of Redis. */
async function costOf(
  redis: Redis,
  options: readonly string[],
): Promise<{ seconds: number; commandMs: number; redisMs: number }> {
  const readRedisMs = async (): Promise<number> =>
    (await redis.info("cpu"))
      .matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm)
      .reduce((sum, [, seconds]) => sum + 1000 * Number(seconds), 0);
  const redisBeforeMs = await readRedisMs();
  const startMs = performance.now();
  const commandMs = 1000 * (await cpuSecondsOf(() => runExperiment(options)));
  const seconds = (performance.now() - startMs) / 1000;
  return { seconds, commandMs, redisMs: (await readRedisMs()) - redisBeforeMs };
}

async function cpuSecondsOf(runProcess: () => Promise<unknown>): Promise<number> {
  const beforeMs = exitedChildrenCpuMs();
  await runProcess();
  return (exitedChildrenCpuMs() - beforeMs) / 1000;
}

async function runSimulation(robots: number): Promise<void> {
  const peer = new Peer("simulator_peer.ts", {});
  await peer.request({ robots } satisfies SimulatorRequest);
  await peer.end();
}

/** Runs an experiment with one seed by default, and returns its peak resident set size in bytes. */
async function runExperiment(options: readonly string[]): Promise<number> {
  using directory = temporaryDirectory();
  const out = join(directory.path, "runs.csv");
  const args = [CLI, "experiment", "--seeds=1", `--out=${out}`, ...options];
  const child = track(spawn(process.execPath, args, { stdio: ["ignore", "ignore", "pipe"] }));
  let peakBytes = NaN;
  const timer = setInterval(
    () => (peakBytes = peakRssBytes(child.pid!) || peakBytes),
    MEMORY_POLL_MS,
  );
  try {
    const [errors] = await Promise.all([text(child.stderr), once(child, "exit")]);
    if (child.exitCode !== 0) throw new Error(`the experiment failed: ${errors}`);
    return peakBytes;
  } finally {
    clearInterval(timer);
  }
}
