/**
 * Entry point of `npm run bench [-- NAME …]`, which produces the results quoted in the
 * documentation.
 *
 * @module
 */
import { cpus } from "node:os";
import { parseArgs } from "node:util";
import { withDeadline } from "../lib/platform/deadline.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { PageDirectory } from "../tools/docs/page_command.ts";
import { type Benchmark, type BenchContext, meetsTarget, type Row } from "./benchmark.ts";
import { checkers } from "./checkers.ts";
import { hop } from "./hop.ts";
import { failureDetection } from "./failure_detection.ts";
import { MESH_BENCHMARKS } from "./mesh/mod.ts";
import { killChildren } from "./peer.ts";
import { rateLimit } from "./rate_limit.ts";
import { updateReadme } from "./readme.ts";
import { startRedis } from "./redis_server.ts";
import { report } from "./report.ts";
import { reconcile } from "./reconcile.ts";
import { scale } from "./scale.ts";
import { scores } from "./scores.ts";
import { simulator } from "./simulator.ts";
import { start } from "./start.ts";
import { transport } from "./transport.ts";
import { workbench } from "./workbench.ts";

const BENCHMARKS: readonly Benchmark[] = [
  ...MESH_BENCHMARKS,
  transport,
  hop,
  start,
  scale,
  simulator,
  reconcile,
  workbench,
  checkers,
  failureDetection,
  rateLimit,
  scores,
];

const NAMES = BENCHMARKS.map(({ name }) => name);

/** Timeout for one benchmark. The longest takes about half of it. */
const BENCHMARK_TIMEOUT_MS = 600_000;

const HELP = `npm run bench [-- [--json] [--quick] [NAME …]]

Measures hearsay against baselines in the same run. A full run takes about 50 minutes.
Each benchmark updates its rows in bench/README.md. The name "mesh" selects all mesh parts.

${BENCHMARKS.map(({ name, description }) => `  ${name.padEnd(17)}${description}`).join("\n")}

  --json      print one JSON object instead of tables
  --quick     run fewer, shorter rounds and update no documents (smoke test)
  --help      show this help

Exit codes: 0 completed (even if a target is missed), 1 measurement failed, 2 usage error.
`;

interface Options {
  readonly benchmarks: readonly Benchmark[];
  readonly json: boolean;
  readonly quick: boolean;
  readonly help: boolean;
}

interface Result {
  readonly name: string;
  readonly rows: readonly Row[];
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

function parseOptions(args: string[]): Options {
  const flag = { type: "boolean", default: false } as const;
  let parsed;
  try {
    parsed = parseArgs({
      args,
      options: { json: flag, quick: flag, help: flag },
      allowPositionals: true,
    });
  } catch (error) {
    throw new UserError((error as Error).message.split("\n")[0]!, 2);
  }
  const { values, positionals } = parsed;
  for (const selector of positionals) {
    if (NAMES.some((name) => matches(name, selector))) continue;
    throw new UserError(`unknown benchmark ${selector}: expected one of ${NAMES.join(", ")}`, 2);
  }
  const isSelected = (name: string): boolean =>
    positionals.length === 0 || positionals.some((selector) => matches(name, selector));
  return { ...values, benchmarks: BENCHMARKS.filter(({ name }) => isSelected(name)) };
}

function matches(name: string, selector: string): boolean {
  return name === selector || name.startsWith(`${selector}:`);
}

async function measure({ benchmarks, json, quick }: Options): Promise<void> {
  // Exit explicitly so that the "exit" handlers run and kill all child processes.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));
  const redis = await startRedis();
  const machine = describeMachine(redis.info.version);
  const results: Result[] = [];
  try {
    if (!json)
      process.stdout.write(`${machine}${quick ? ", quick mode: results are not reliable" : ""}\n`);
    for (const benchmark of benchmarks) {
      const { name } = benchmark;
      const progress = progressLine(name);
      const context: BenchContext = {
        redisUrl: redis.url,
        machine,
        quick,
        progress,
      };
      const startMs = performance.now();
      const result = await runOne(benchmark, context);
      const title = `${name} (${Math.round((performance.now() - startMs) / 1000)} s)`;
      results.push(result);
      if (result.error !== undefined) {
        process.stderr.write(`\n${title} failed: ${result.error}\n`);
        continue;
      }
      if (!json) process.stdout.write(`\n${report(title, result.rows)}\n`);
      if (!quick) saveResult(result, machine);
    }
  } finally {
    await redis.stop();
  }
  if (json) process.stdout.write(`${JSON.stringify(asJson(machine, quick, results))}\n`);
  const failed = results.filter(({ error }) => error !== undefined).map(({ name }) => name);
  if (failed.length > 0) throw new Error(`${failed.join(", ")} failed`);
}

/** Runs a benchmark and returns any failure as a value, so that the remaining ones still run. */
async function runOne(benchmark: Benchmark, context: BenchContext): Promise<Result> {
  const { name } = benchmark;
  const { promise: crash, reject } = Promise.withResolvers<never>();
  process.on("uncaughtException", reject);
  try {
    const running = Promise.race([benchmark.run(context), crash]);
    return { name, rows: await withDeadline(running, BENCHMARK_TIMEOUT_MS, name) };
  } catch (error) {
    return { name, rows: [], error: String(error) };
  } finally {
    process.off("uncaughtException", reject);
    killChildren();
    context.progress("");
  }
}

function saveResult({ name, rows }: Result, machine: string): void {
  new PageDirectory(import.meta.dirname).update("README.md", (page) =>
    updateReadme(page, NAMES, { name, rows, machine, date: today() }),
  );
}

function today(): string {
  return new Date().toISOString().slice(0, 10);
}

function describeMachine(redisVersion: string): string {
  const cores = cpus();
  const model = cores[0]?.model ?? "unknown";
  return `${today()}, ${cores.length} cores (${model}), Node ${process.versions.node}, Redis ${redisVersion}`;
}

function asJson(machine: string, quick: boolean, results: readonly Result[]): object {
  const benchmarks = results.map(({ rows, ...result }) => ({
    ...result,
    rows: rows.map((row) => ({ ...row, reached: meetsTarget(row) ?? null })),
  }));
  return { machine, quick, benchmarks };
}

/** Returns a function that displays the current benchmark step. It prints only to a terminal. */
function progressLine(name: string): (step: string) => void {
  return (step) => {
    if (!process.stderr.isTTY) return;
    process.stderr.write(step === "" ? "\r\x1b[K" : `\r\x1b[K${name}: ${step}…`);
  };
}
