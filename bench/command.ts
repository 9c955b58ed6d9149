/**
 * Runs the `hearsay` command as a user would, for benchmarks that need only its result.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { RunResult } from "../coordinator/results/run_result.ts";

export const CLI = join(import.meta.dirname, "../bin/hearsay.mjs");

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

/** Runs real robots, and discards their files. */
export async function realRun(redisUrl: string, options: readonly string[]): Promise<RunResult> {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-bench-"));
  try {
    return await hearsayJson(["run", `--runs-dir=${directory}`, `--redis=${redisUrl}`, ...options]);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
