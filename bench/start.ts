/**
 * Benchmarks a robot's memory usage and startup time (time to first inbox read). The baseline is
 * the same program in plain JavaScript, without a compile cache.
 *
 * @module
 */
import { join } from "node:path";
import { prepareRobotProgram, robotProgram } from "../coordinator/host/robot_program.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { atMost, type BenchContext, type Benchmark, type Measurement } from "./benchmark.ts";
import { writePlainJavascript } from "./plain_javascript.ts";
import { pssMb } from "./proc.ts";
import { type Program, RobotPool } from "./robot_pool.ts";
import { interleave, ratio } from "./rounds.ts";
import { mean, median } from "../tools/statistics.ts";

const ROOT = join(import.meta.dirname, "..");

/** Number of robots in a typical run. */
const TYPICAL_ROBOT_COUNT = 12;

/** Number of robots started concurrently, the same as in `hearsay host`. */
const START_CONCURRENCY = 4;

/** How long robots gossip before their memory is measured. */
const SETTLE_MS = 3000;

export const start: Benchmark = {
  name: "start",
  description: "robot startup time and memory vs. plain JavaScript",
  headlineRowCount: 1,
  run,
};

async function run({ redisUrl, quick, progress }: BenchContext): Promise<Measurement> {
  await prepareRobotProgram();
  const plain = writePlainJavascript();
  const ours = robotProgram();
  const programs = {
    ours,
    source: {
      ...ours,
      args: [...ours.args.slice(0, -1), join(ROOT, "robots/main.ts")],
    },
    plain: { args: [plain.path], env: {} },
  } satisfies Record<string, Program>;
  const pool = new RobotPool(redisUrl, "bench-start");
  try {
    await pool.prepare(TYPICAL_ROBOT_COUNT);
    progress("one robot at a time");
    // Warm up the compile cache by starting and cleanly stopping each program. Node writes the
    // cache only on a normal exit.
    for (const program of Object.values(programs)) {
      await pool.start(program, 0);
      await pool.stopAll();
    }
    const oneStart = (program: Program) => async (): Promise<number> => {
      const readyMs = await pool.start(program, 0);
      await pool.clear();
      return readyMs;
    };
    const ms = await interleave(quick ? 3 : 11, {
      ours: oneStart(programs.ours),
      plain: oneStart(programs.plain),
      source: oneStart(programs.source),
    });
    progress(`${TYPICAL_ROBOT_COUNT} robots`);
    const mb = {
      ours: await measureMemory(pool, programs.ours, TYPICAL_ROBOT_COUNT),
      plain: await measureMemory(pool, programs.plain, TYPICAL_ROBOT_COUNT),
    };
    const rows = [
      {
        label: "one robot, spawn to first inbox read",
        ours: inMs(ms.ours),
        baseline: `${inMs(ms.plain)} plain JavaScript`,
        ...ratio(ms.ours, ms.plain),
        target: atMost(0.7),
      },
      {
        label: "one robot, spawn to first inbox read, unbundled TypeScript",
        ours: inMs(ms.source),
        baseline: `${inMs(ms.plain)} plain JavaScript`,
        ...ratio(ms.source, ms.plain),
      },
      {
        label: `mean PSS of ${TYPICAL_ROBOT_COUNT} robots`,
        ours: `${mb.ours.toFixed(1)} MB`,
        baseline: `${mb.plain.toFixed(1)} MB plain JavaScript`,
        value: mb.ours / mb.plain,
      },
    ];
    return { rows };
  } finally {
    await pool.end();
    plain.remove();
  }
}

/**
 * Starts `count` robots, lets them gossip, and returns their mean memory usage (proportional set
 * size) in megabytes.
 */
async function measureMemory(pool: RobotPool, program: Program, count: number): Promise<number> {
  let next = 0;
  const startSome = async (): Promise<void> => {
    while (next < count) {
      next += 1;
      await pool.start(program, next - 1);
    }
  };
  await Promise.all(Array.from({ length: START_CONCURRENCY }, startSome));
  await sleep(SETTLE_MS);
  const sizesMb = pool.pids.map(pssMb);
  await pool.clear();
  return mean(sizesMb);
}

function inMs(samples: readonly number[]): string {
  return `${Math.round(median(samples))} ms`;
}
