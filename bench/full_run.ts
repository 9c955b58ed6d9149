/**
 * Measures the CPU usage of a real `hearsay run` that keeps gossiping after convergence.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { close, connect, whenReady } from "../robots/redis/connect.ts";
import { runKeys, type RunName } from "../robots/redis/keys.ts";
import { RunStore } from "../robots/redis/run_store.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { watchRun } from "../coordinator/watch/watch_run.ts";
import { atMost, type BenchContext, type Row } from "./benchmark.ts";
import { CpuMeter } from "./proc.ts";
import { median } from "../tools/statistics.ts";

const ROOT = join(import.meta.dirname, "..");
const DAY_MS = 86_400_000;

/** Timeout for starting 100 robots. The running ones can saturate two cores and slow the rest. */
const START_TIMEOUT_MS = 240_000;

/** Time allowed for convergence after the last robot starts. */
const SETTLE_MS = 3000;

const MEASURE_MS = 5000;

const WATCHED_ROUNDS = 3;

const STOP_MS_MAX = 10_000;

/**
 * Runs the given number of robots at ten gossip rounds per second and measures their steady-state
 * CPU usage.
 */
export async function fullRunRows(robots: number, context: BenchContext): Promise<Row[]> {
  const { redisUrl, redisPid, progress } = context;
  progress(`full run with ${robots} robots`);
  const run = "bench-whole" as RunName;
  const dir = await mkdtemp(join(tmpdir(), "hearsay-bench-"));
  const args = ["run", "--robots", robots, "--run", run, "--redis", redisUrl, "--dir", dir];
  const flags = ["--quiet-ms", DAY_MS, "--timeout-ms", DAY_MS, "--json", "--log-level", "error"];
  const child = spawn(
    process.execPath,
    [join(ROOT, "bin/hearsay.mjs"), ...[...args, ...flags].map(String)],
    { stdio: ["ignore", "ignore", "ignore"] },
  );
  const stop = (): boolean => child.kill("SIGTERM");
  process.once("exit", stop);
  const exited = new Promise<void>((resolve) => {
    child.once("exit", () => resolve());
  });
  const redis = connect(redisUrl);
  try {
    await whenReady(redis);
    const store = new RunStore(redis, run);
    const deadlineMs = performance.now() + START_TIMEOUT_MS;
    let roster = await store.roster();
    while (roster.size < robots && performance.now() < deadlineMs) {
      await sleep(200);
      roster = await store.roster();
    }
    if (roster.size < robots) throw new Error(`only ${roster.size} of ${robots} robots started`);
    await sleep(SETTLE_MS);
    const robotPids = [...roster.values()].map(({ pid }) => pid);
    const measure = async (): Promise<[robots: number, redis: number, host: number]> => {
      const parts = [robotPids, [redisPid], [child.pid ?? 0]].map((pids) => new CpuMeter(pids));
      await sleep(MEASURE_MS);
      return parts.map((meter) => meter.percent()) as [number, number, number];
    };
    const [inRobots, inRedis, host] = await measure();
    const total = inRobots + inRedis + host;
    // Measure the CPU overhead of the live web page. The page adds load to Redis, but not to the
    // robots or the host. Machine speed varies over time, so alternate between measurements with
    // and without the page.
    const costs: number[] = [];
    for (let round = 0; round < (context.quick ? 1 : WATCHED_ROUNDS); round++) {
      const [, unwatched] = await measure();
      const page = await watchRun({ run, redisUrl, port: 0, host: "127.0.0.1", control: false });
      const reader = await fetch(`${page.url}events`);
      const [, watched] = await measure();
      await reader.body?.cancel();
      await page.close();
      costs.push((100 * (watched - unwatched)) / total);
    }
    return [
      {
        label: `${robots} robots: CPU overhead of the live page`,
        ours: `${median(costs).toFixed(1)}%`,
        baseline: "",
        value: median(costs),
        unit: "%",
        range: [Math.min(...costs), Math.max(...costs)],
        target: atMost(5),
      },
      {
        label: `${robots} robots: full run CPU, % of one core`,
        ours: `${Math.round(total)}%`,
        baseline: "",
        value: total,
        unit: "%",
      },
      {
        label: `  of which robots ${Math.round(inRobots)}%, Redis ${Math.round(inRedis)}%, host`,
        ours: `${Math.round(host)}%`,
        baseline: "",
        value: host,
        unit: "%",
      },
    ];
  } finally {
    stop();
    await Promise.race([exited, sleep(STOP_MS_MAX)]);
    child.kill("SIGKILL");
    process.off("exit", stop);
    await redis.unlink(runKeys(run).run).catch(() => 0);
    await close(redis);
    await rm(dir, { recursive: true, force: true });
  }
}
