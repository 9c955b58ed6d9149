/**
 * Implements `npm run test:release`. The steps run one at a time, because simulations would
 * otherwise take the CPU from the tests that run in real time.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { globSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { durationArgument, formatDuration, parseDuration } from "../lib/format.ts";
import { signalProcess } from "../lib/platform/signal_process.ts";

const ROOT = join(import.meta.dirname, "..");
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const MINUTE_MS = 60_000;
const SIMULATE = "test/simulation/main.ts";
const VITEST = [process.execPath, "node_modules/vitest/vitest.mjs", "run"];
const LONG_TESTS = ["--tags-filter", "long and not nightly"];

/** More seeds than a simulation can use, so that only its time budget ends it. */
const SEEDS_MAX = 1_000_000_000;

/** Distance between the first seeds of a sweep's rounds. No test uses more consecutive seeds. */
const SEEDS_PER_ROUND = 10_000;

/** The step that runs a file's long tests: the first one whose pattern matches its path. */
const LONG_TEST_STEPS = {
  scale: /^test\/mesh\/scale_e2e/,
  packages: /^test\/tools\/(package|docs\/site)/,
  gallery: /^test\/tools\/docs\/gallery/,
  processes: /e2e/,
  scenarios: /./,
};

interface Step {
  readonly name: string;
  readonly summary: string;
  /** The default time budget. Only sweeps have one. */
  readonly budgetMs?: number;
  /** Runs the step and returns whether it passed. */
  readonly run: (firstSeed: number, budgetMs: number) => Promise<boolean>;
}

const STEPS: readonly Step[] = [
  { name: "gate", summary: "the checks and tests of every push", run: () => execute([".ci/run"]) },
  longTests("processes", "long tests with real processes, Redis or a browser"),
  longTests("scenarios", "long tests that run in one process, mostly in virtual time"),
  longTests("gallery", "the gallery against new runs of its experiments"),
  longTests("packages", "both packages, each way to install, and the documentation site"),
  {
    name: "docker",
    summary: "docker-compose.yml and sim.redis on a real Docker engine",
    run: () => execute(["test/docker/check.sh"]),
  },
  longTests("scale", "a mesh of 30 processes"),
  simulationSweep("job", [SIMULATE, "job"], 4 * MINUTE_MS),
  simulationSweep("mesh", [SIMULATE, "mesh"], 4 * MINUTE_MS),
  simulationSweep("secret", ["bin/hearsay.mjs", "sim", "--swarm", "--seeds", String(SEEDS_MAX)]),
  simulationSweep("scores", [SIMULATE, "scores"]),
  simulationSweep("chat", [SIMULATE, "chat"]),
  testSweep("fuzz", "mutated network input", "test/fuzz/"),
  testSweep("checkers", "the checkers against brute force", "brute_force"),
];

const HELP = `Usage: npm run test:release -- [options] [steps...]

Run the release check, which takes up to three hours on two cores, or some of its
steps. A step that fails does not stop the later ones.

Steps ("sweep" selects every sweep):
${STEPS.map(({ name, summary, budgetMs }) => `  ${name.padEnd(16)}${summary}${budgetMs ? `, for ${formatDuration(budgetMs)}` : ""}`).join("\n")}

Options:
  --duration <duration>  time after which each sweep starts no more seeds
  --seed <n>             first seed of each sweep (default: a new one)
  -h, --help             show this help

Examples:
  npm run test:release -- gate docker
  npm run test:release -- sweep:mesh --duration 30m`;

const interruption = new AbortController();

process.chdir(ROOT);
process.exitCode = await main();

async function main(): Promise<number> {
  let options;
  try {
    options = parseOptions();
  } catch (error) {
    console.error(`test:release: ${(error as Error).message}`);
    return 2;
  }
  if (options.wantsHelp) {
    console.log(HELP);
    return 0;
  }
  for (const signal of SIGNALS) process.on(signal, () => interruption.abort(signal));

  const { steps, firstSeed, durationMs } = options;
  const summary: string[] = [];
  const repeats: string[] = [];
  for (const [index, { name, run, budgetMs }] of steps.entries()) {
    let repeat = `npm run test:release -- ${name}`;
    if (budgetMs !== undefined)
      repeat += ` --seed ${firstSeed} --duration ${durationArgument(durationMs ?? budgetMs)}`;
    if (interruption.signal.aborted) {
      summary.push(`${name.padEnd(16)}not run`);
      continue;
    }
    console.log(`\n== Step ${index + 1} of ${steps.length}\n${repeat}`);
    const startMs = performance.now();
    const hasPassed = await run(firstSeed, durationMs ?? budgetMs ?? 0);
    const outcome = interruption.signal.aborted ? "interrupted" : hasPassed ? "passed" : "FAILED";
    summary.push(
      name.padEnd(16) + outcome.padEnd(13) + formatDuration(performance.now() - startMs),
    );
    if (outcome === "FAILED") repeats.push(repeat);
  }
  console.log(`\n${summary.join("\n")}`);
  if (repeats.length > 0) console.log(`\nRepeat what failed:\n${repeats.join("\n")}`);
  if (interruption.signal.aborted)
    return 128 + constants.signals[interruption.signal.reason as NodeJS.Signals];
  return repeats.length > 0 ? 1 : 0;
}

function parseOptions() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      duration: { type: "string" },
      seed: { type: "string" },
      help: { type: "boolean", short: "h" },
    },
  });
  const steps = positionals.length === 0 ? STEPS : [...new Set(positionals.flatMap(stepsNamed))];
  const { duration, seed, help } = values;
  if ((duration ?? seed) !== undefined && steps.every(({ budgetMs }) => budgetMs === undefined))
    throw new Error("--duration and --seed apply only to sweeps");
  const durationMs = duration === undefined ? undefined : parseDuration(duration);
  if (duration !== undefined && !durationMs)
    throw new Error(`--duration must be a duration such as 90s or 10m, got "${duration}"`);
  if (seed !== undefined && !/^\d{1,14}$/.test(seed))
    throw new Error(`--seed must be an integer of at most 14 digits, got "${seed}"`);
  if (process.platform === "win32" && !help)
    throw new Error("the release check needs bash and POSIX signals; on Windows, use WSL");
  return { steps, durationMs, firstSeed: Number(seed ?? randomInt(1e12)), wantsHelp: help };
}

function stepsNamed(wanted: string): Step[] {
  const steps = STEPS.filter(({ name }) => name === wanted || name.startsWith(`${wanted}:`));
  if (steps.length === 0) throw new Error(`unknown step "${wanted}"; --help lists the steps`);
  return steps;
}

/** Returns a step that runs only the tests tagged `long`, because the gate has run the others. */
function longTests(name: keyof typeof LONG_TEST_STEPS, summary: string): Step {
  const belongsHere = (path: string): boolean =>
    Object.entries(LONG_TEST_STEPS).find(([, pattern]) => pattern.test(path))?.[0] === name;
  const files = () => globSync("test/**/*_test.ts").filter(belongsHere);
  return { name, summary, run: () => execute([...VITEST, ...LONG_TESTS, ...files()]) };
}

function simulationSweep(name: string, command: readonly string[], budgetMs = MINUTE_MS): Step {
  const run: Step["run"] = (firstSeed, durationMs) => {
    const seed = ["--seed", String(firstSeed)];
    const duration = ["--duration", durationArgument(durationMs)];
    return execute([process.execPath, ...command, ...seed, ...duration]);
  };
  return { name: `sweep:${name}`, summary: `the ${name} simulation`, budgetMs, run };
}

/** Returns a sweep that repeats the test files that match `filter`, each time with other seeds. */
function testSweep(name: string, summary: string, filter: string): Step {
  const run: Step["run"] = async (firstSeed, durationMs) => {
    const endMs = performance.now() + durationMs;
    for (let seed = firstSeed; ; seed += SEEDS_PER_ROUND) {
      console.log(`HEARSAY_TEST_SEED=${seed} npx vitest run ${filter}`);
      if (!(await execute([...VITEST, filter], seed))) return false;
      if (performance.now() >= endMs) return true;
    }
  };
  return { name: `sweep:${name}`, summary, budgetMs: MINUTE_MS, run };
}

/** Runs a command and returns whether it succeeded. */
async function execute([program, ...args]: readonly string[], testSeed?: number): Promise<boolean> {
  const child = spawn(program!, args, {
    stdio: ["ignore", "inherit", "inherit"],
    env: { ...process.env, ...(testSeed !== undefined && { HEARSAY_TEST_SEED: String(testSeed) }) },
    // A process group lets an interruption reach the programs that a shell script has started.
    detached: true,
  });
  const interrupt = () => signalProcess(-child.pid!, "SIGINT");
  for (const signal of SIGNALS) process.on(signal, interrupt);
  const [code] = (await once(child, "exit")) as [number | null];
  for (const signal of SIGNALS) process.off(signal, interrupt);
  return code === 0 && !interruption.signal.aborted;
}
