/**
 * Runs the CLI as a child process through bin/hearsay.mjs.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { onTestFinished } from "vitest";

import type { RunResult } from "../../results/run_result.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";
import { LONG_TIMEOUT } from "./long_timeout.ts";
import { redisUrl } from "./redis.ts";

const SHIM = join(import.meta.dirname, "../../bin/hearsay.mjs");

/** A launcher for Linux that runs a command under `nohup`, as the leader of its own process group. */
export const NOHUP = ["setsid", "nohup"] as const;

/** The exit code and output of a finished command. */
export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A handle to a running command. */
export interface Running {
  readonly process: ChildProcess;
  readonly pid: number;
  readonly finished: Promise<Finished>;
  /** Returns the output so far. */
  readonly stdout: () => string;
  readonly stderr: () => string;
}

export interface HearsayOptions {
  readonly env?: Record<string, string>;
  readonly cwd?: string;
  /** Whether to open a pipe to the command's stdin. @default false */
  readonly hasInput?: boolean;
  /** A command that executes the CLI, such as `ip netns exec NAME`. */
  readonly launcher?: readonly string[];
}

/** Starts `hearsay ARGS`. The process is killed when the test finishes. */
export function startHearsay(args: readonly string[], options: HearsayOptions = {}): Running {
  const { env = {}, cwd = process.cwd(), hasInput = false, launcher = [] } = options;
  const [program, ...programArgs] = [...launcher, process.execPath, SHIM, ...args];
  const child = spawn(program!, programArgs, {
    cwd,
    env: { ...cleanEnvironment(), ...LONG_TIMEOUT, HEARSAY_REDIS_PRIVATE: "1", ...env },
    stdio: [hasInput ? "pipe" : "ignore", "pipe", "pipe"],
  });
  let stdout = "";
  let stderr = "";
  child.stdout!.on("data", (data: Buffer) => (stdout += data.toString()));
  child.stderr!.on("data", (data: Buffer) => (stderr += data.toString()));
  const finished = new Promise<Finished>((resolve) => {
    child.once("close", (code) => resolve({ code, stdout, stderr }));
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  return {
    process: child,
    pid: child.pid!,
    finished,
    stdout: () => stdout,
    stderr: () => stderr,
  };
}

/** Returns environment variables that skew a process's wall clock by `byMs`. */
export function skewedClock(byMs: number): Record<string, string> {
  const module = pathToFileURL(join(import.meta.dirname, "skewed_clock.mjs")).href;
  return { NODE_OPTIONS: `--import ${module}`, HEARSAY_TEST_SKEW_MS: String(byMs) };
}

/** Runs `hearsay ARGS` to completion. */
export function hearsay(args: readonly string[], options?: HearsayOptions): Promise<Finished> {
  return startHearsay(args, options).finished;
}

/** Parses the result that `--json` printed on stdout. */
export function resultOf({ stdout, stderr, code }: Finished): RunResult & RunVerdict {
  try {
    return JSON.parse(stdout) as never;
  } catch {
    throw new Error(`no JSON on stdout (exit ${code}): ${stdout}\n${stderr}`);
  }
}

/** Creates a directory that is removed when the test finishes. */
export function tempDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-test-"));
  // Windows cannot remove the directory until files that are being closed are released.
  onTestFinished(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/** Returns arguments for a run that uses the shared Redis and writes its results to `directory`. */
export function onSharedRedis(run: string, directory: string): string[] {
  return ["--run", run, "--runs-dir", directory, "--redis", redisUrl()];
}

/** Returns the current environment without variables that affect hearsay or colored output. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) =>
      !/^(HEARSAY_|REDIS_URL$|VITEST|FORCE_COLOR$|NODE_OPTIONS$|npm_lifecycle_event$)/.test(name),
  );
  return Object.fromEntries(kept);
}
