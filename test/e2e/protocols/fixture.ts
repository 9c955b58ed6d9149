/** Starts runs and hosts with a protocol or topology. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";

import { RunStore } from "../../../robots/redis/run_store.ts";
import { eventually } from "../../support/eventually.ts";
import { resultOf, type Running, startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../../support/redis.ts";

export const RELAY = join(import.meta.dirname, "relay.ts");

/** A directory whose main.mjs imports a file, JSON and a built-in protocol. */
export const RENAMED = join(import.meta.dirname, "renamed");

/** Options for a single word that starts at a single robot, and must reach all. */
export const ONE_WORD = "--words 1 --copies 1 --wait-for-all";

/** Prepares a run without faults. Its commands share a working directory that contains `files`. */
export async function setUp(files: Record<string, string> = {}) {
  const name = freshRun();
  const cwd = tempDirectory();
  const write = (file: string, text: string): void => writeFileSync(join(cwd, file), text);
  for (const [file, text] of Object.entries(files)) write(file, text);
  const start = (line: string): Running =>
    startHearsay(line.trim().split(/ +/), { cwd, env: { HEARSAY_REDIS: redisUrl() } });
  const run = (options: string): Running =>
    start(`run --run ${name} --json --seed 1 --loss 0 ${options}`);
  return { name, cwd, write, start, run, store: new RunStore(await openRedis(), name) };
}

/** Returns a protocol file whose `start` function has `body` on line 2. */
export function protocolWith(body: string, promisesConvergence = false): string {
  return `export default { promisesConvergence: ${promisesConvergence}, start(robot) {\n${body}\n} };`;
}

/** Waits for a run, checks its exit code, and returns its result. */
export async function finish(running: Running, code = 0) {
  const done = await running.finished;
  expect(done.code, done.stderr).toBe(code);
  return { ...resultOf(done), stderr: done.stderr };
}

export async function printed(running: Running, text: string): Promise<void> {
  await eventually(() => running.stderr().includes(text) || running.process.exitCode !== null);
  expect(running.stderr()).toContain(text);
}
