/**
 * Entry point of `npm run bench [-- NAME …]`, which produces the results quoted in the
 * documentation.
 *
 * @module
 */
import { cpus } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { findRedis } from "../coordinator/run/redis_server/find.ts";
import { UserError } from "../robots/platform/user_error.ts";
import { type Benchmark, type BenchContext, meetsTarget, type Row } from "./benchmark.ts";
import { chat } from "./chat.ts";
import { checkers } from "./checkers.ts";
import { codec } from "./codec.ts";
import { hop } from "./hop.ts";
import { journal } from "./journal.ts";
import { pages } from "./pages.ts";
import { failureDetection } from "./failure_detection.ts";
import { mesh } from "./mesh.ts";
import { meshSize } from "./mesh_size.ts";
import { report } from "./report.ts";
import { reconcile } from "./reconcile.ts";
import { scale } from "./scale.ts";
import { scores } from "./scores.ts";
import { simulator } from "./simulator.ts";
import { start } from "./start.ts";
import { ticks } from "./ticks.ts";
import { transport } from "./transport.ts";
import { udp } from "./udp.ts";
import { workbench } from "./workbench.ts";

const BENCHMARKS: readonly Benchmark[] = [
  transport,
  hop,
  udp,
  codec,
  ticks,
  start,
  scale,
  simulator,
  reconcile,
  workbench,
  checkers,
  journal,
  pages,
  mesh,
  meshSize,
  failureDetection,
  scores,
  chat,
];

/** Overall timeout. A full run takes about 25 minutes. */
const BENCH_TIMEOUT_MS = 3_600_000;

const HELP = `npm run bench [-- [--json] [--quick] [NAME …]]

Measures hearsay against baselines in the same run. A full run takes about 25 minutes.

${BENCHMARKS.map(({ name, description }) => `  ${name.padEnd(12)}${description}`).join("\n")}

  --json      print one JSON object instead of tables
  --quick     run fewer, shorter rounds (smoke test)
  --help      show this help

Exit codes: 0 completed (even if a target is missed), 1 measurement failed, 2 usage error.
`;

interface Options {
  readonly benchmarks: readonly Benchmark[];
  readonly json: boolean;
  readonly quick: boolean;
  readonly help: boolean;
}

process.exitCode = await main(process.argv.slice(2));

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
  const known = BENCHMARKS.map(({ name }) => name);
  for (const name of positionals) {
    if (known.includes(name)) continue;
    throw new UserError(`unknown benchmark ${name}: expected one of ${known.join(", ")}`, 2);
  }
  const isSelected = (name: string): boolean =>
    positionals.length === 0 || positionals.includes(name);
  return { ...values, benchmarks: BENCHMARKS.filter(({ name }) => isSelected(name)) };
}

async function measure({ benchmarks, json, quick }: Options): Promise<void> {
  const limit = setTimeout(() => {
    process.stderr.write(`bench: timed out after ${BENCH_TIMEOUT_MS / 1000} s\n`);
    process.exit(1);
  }, BENCH_TIMEOUT_MS).unref();
  // Exit explicitly so that the "exit" handlers run and kill all child processes.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));
  const redis = await findRedis({
    env: { ...process.env, HEARSAY_REDIS_PRIVATE: "1", HEARSAY_REDIS: "", REDIS_URL: "" },
    cacheDir: join(import.meta.dirname, "..", ".cache"),
    log: (line) => process.stderr.write(`${line}\n`),
  });
  const machine = describeMachine(redis.info.version);
  const results: { name: string; rows: Row[] }[] = [];
  try {
    if (!json)
      process.stdout.write(`${machine}${quick ? ", quick mode: results are not reliable" : ""}\n`);
    for (const benchmark of benchmarks) {
      const { name } = benchmark;
      const progress = progressLine(name);
      const context: BenchContext = {
        redisUrl: redis.url,
        redisPid: redis.info.pid ?? 0,
        machine,
        quick,
        progress,
      };
      const rows = await benchmark.run(context);
      progress("");
      results.push({ name, rows });
      if (!json) process.stdout.write(`\n${report(name, rows)}\n`);
    }
  } finally {
    clearTimeout(limit);
    await redis.stop();
  }
  if (json) process.stdout.write(`${JSON.stringify(asJson(machine, quick, results))}\n`);
}

function describeMachine(redisVersion: string): string {
  const cores = cpus();
  const date = new Date().toISOString().slice(0, 10);
  const model = cores[0]?.model ?? "unknown";
  return `${date}, ${cores.length} cores (${model}), Node ${process.versions.node}, Redis ${redisVersion}`;
}

function asJson(machine: string, quick: boolean, results: { name: string; rows: Row[] }[]): object {
  const benchmarks = results.map(({ name, rows }) => ({
    name,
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
