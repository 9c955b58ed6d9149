/**
 * Runs the `hearsay` command as a user would, for benchmarks that need only its result.
 *
 * @module
 */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { RunResult } from "../results/run_result.ts";
import type { CombinationSummary, ExperimentSummary } from "../lab/charts/summary.ts";

export const CLI = join(import.meta.dirname, "../bin/hearsay.mjs");

const SKEWED_CLOCK = new URL("../test/support/skewed_clock.mjs", import.meta.url);

/** Creates a directory that `using` removes. */
export const temporaryDirectory = () => mkdtempDisposableSync(join(tmpdir(), "hearsay-bench-"));

/** Runs a command with `--json` and parses its output. @throws Error if the command fails. */
export async function hearsayJson<Result>(args: readonly string[]): Promise<Result> {
  const output = promisify(execFile)(process.execPath, [CLI, ...args, "--json"]);
  const terminate = (): void => void output.child.kill("SIGTERM");
  process.once("exit", terminate);
  try {
    return JSON.parse((await output).stdout) as Result;
  } finally {
    process.off("exit", terminate);
  }
}

/** Runs an experiment with one combination, returns its means, and discards its files. */
export async function simulateExperiment(
  options: readonly string[],
): Promise<CombinationSummary["estimates"]> {
  using directory = temporaryDirectory();
  const args = ["experiment", ...options, `--runs-dir=${directory.path}`];
  return (await hearsayJson<ExperimentSummary>(args)).combinations[0]!.estimates;
}

/** Runs real robots, and discards their files. */
export async function realRun(redisUrl: string, options: readonly string[]): Promise<RunResult> {
  using directory = temporaryDirectory();
  const args = ["run", `--runs-dir=${directory.path}`, `--redis=${redisUrl}`, ...options];
  return await hearsayJson(args);
}

/**
 * Runs real robots on the coordinator's host and on a second one.
 *
 * @param hostedRobots Number of robots on each host.
 * @param skewMs How far the wall clock of the second host and its robots is ahead.
 */
export async function runOnTwoHosts(
  redisUrl: string,
  options: readonly string[],
  hostedRobots: number,
  skewMs = 0,
): Promise<RunResult> {
  const run = `bench-${randomUUID()}`;
  const hosted = `--hosted=${hostedRobots}`;
  const args = [CLI, "host", run, hosted, `--redis=${redisUrl}`, "--wait=1m", "--host-name=second"];
  const skew = { NODE_OPTIONS: `--import ${SKEWED_CLOCK.href}`, HEARSAY_TEST_SKEW_MS: `${skewMs}` };
  const env = { ...process.env, ...(skewMs !== 0 && skew) };
  const host = spawn(process.execPath, args, { stdio: "ignore", env });
  const exited = once(host, "exit");
  try {
    const result = await realRun(redisUrl, [...options, hosted, `--run=${run}`]);
    assert.equal(result.hosts.length, 2);
    return result;
  } finally {
    host.kill();
    await exited;
  }
}
