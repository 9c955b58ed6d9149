/**
 * Entry point of `npm run bench [-- NAME …]`, which produces the results quoted in the
 * documentation.
 *
 * @module
 */
import { cpus } from "node:os";
import { join } from "node:path";
import { withDeadline } from "../lib/platform/deadline.ts";
import { UserError } from "../lib/platform/user_error.ts";
import type { RedisInfo } from "../redis/server/server_info.ts";
import { type Benchmark, type BenchContext, type Measurement, meetsTarget } from "./benchmark.ts";
import { HELP, type Options, parseOptions } from "./command_line.ts";
import { killChildren } from "./peer.ts";
import { record } from "./record.ts";
import { startRedis } from "./redis_server.ts";
import { report } from "./report.ts";

const RESULTS = join(import.meta.dirname, "../docs/results");

/** Timeout for one benchmark. The longest measures Redis Clusters, for about 20 minutes. */
const BENCHMARK_TIMEOUT_MS = 1_500_000;

interface Result extends Measurement {
  readonly name: string;
  /** The error message, if the benchmark failed. */
  readonly error?: string;
}

process.exitCode = await main(process.argv.slice(2));
// A failed benchmark may have left sockets or timers open.
if (process.exitCode !== 0) process.stdout.write("", () => process.exit());

async function main(args: string[]): Promise<number> {
  try {
    const options = parseOptions(args);
    if (options.help) process.stdout.write(HELP);
    else await measure(options);
    return 0;
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error);
    process.stderr.write(`bench: ${text}\n`);
    return error instanceof UserError ? error.exitCode : 1;
  }
}

async function measure({ benchmarks, clusters, isSummary, json, quick }: Options): Promise<void> {
  // Exit explicitly so that the "exit" handlers run and kill all child processes.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));
  const redis = await startRedis();
  const date = new Date().toISOString().slice(0, 10);
  const machine = describeMachine(redis.info);
  const isRecorded = !quick && Object.keys(clusters).length === 0;
  const results: Result[] = [];
  try {
    if (!json)
      process.stdout.write(`${machine}${quick ? ", quick mode: results are not reliable" : ""}\n`);
    for (const [i, benchmark] of benchmarks.entries()) {
      const { name, headlineRowCount = 0 } = benchmark;
      const progress = progressLine(`[${i + 1}/${benchmarks.length}] ${name}`);
      const startMs = performance.now();
      const context = { redisUrl: redis.url, redisServer: redis, clusters, quick, progress };
      const result = await runOne(benchmark, context);
      const title = `${name} (${Math.round((performance.now() - startMs) / 1000)} s)`;
      results.push(result);
      if (result.error !== undefined) {
        process.stderr.write(`\n${title} failed: ${result.error}\n`);
        continue;
      }
      const shown = result.rows.filter(
        (row, index) => !isSummary || index < headlineRowCount || meetsTarget(row) === false,
      );
      if (!json) process.stdout.write(`\n${report(title, shown)}\n\n`);
      if (isRecorded && !record(name, result, { directory: RESULTS, date, machine })) {
        const { skipReason } = result.rows.find((row) => row.skipReason !== undefined)!;
        process.stderr.write(`${name} was not recorded: ${skipReason}\n`);
      }
    }
  } finally {
    await redis.stop();
  }
  if (json) {
    const output = { date, machine, quick, benchmarks: results.map(asJson) };
    process.stdout.write(`${JSON.stringify(output)}\n`);
  }
  const failed = results.filter(({ error }) => error !== undefined).map(({ name }) => name);
  if (failed.length > 0) throw new Error(`${failed.join(", ")} failed`);
}

/** Runs a benchmark and returns any failure as a value, so that the remaining ones still run. */
async function runOne(benchmark: Benchmark, context: BenchContext): Promise<Result> {
  const { name } = benchmark;
  const { promise: crash, reject } = Promise.withResolvers<never>();
  process.on("uncaughtException", reject);
  try {
    context.progress("starting");
    const running = Promise.race([benchmark.run(context), crash]);
    return { name, ...(await withDeadline(running, BENCHMARK_TIMEOUT_MS, name)) };
  } catch (error) {
    return { name, rows: [], error: String(error) };
  } finally {
    process.off("uncaughtException", reject);
    killChildren();
    context.progress("");
  }
}

function describeMachine({ product, version }: RedisInfo): string {
  const cores = cpus();
  const model = cores[0]?.model ?? "unknown";
  return `${cores.length} cores (${model}), Node ${process.versions.node}, ${product} ${version}`;
}

function asJson({ name, rows, error }: Result): object {
  return { name, error, rows: rows.map((row) => ({ ...row, reached: meetsTarget(row) ?? null })) };
}

/**
 * Returns a function that displays the current step on stderr. A terminal shows only the latest
 * step, which an empty string erases. A log gets one line per step.
 */
function progressLine(prefix: string): (step: string) => void {
  return (step) => {
    const text = step === "" ? "" : `${prefix}: ${step}`;
    if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
    else if (text !== "") process.stderr.write(`${text}\n`);
  };
}
