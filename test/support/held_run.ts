/**
 * A small run with a hidden secret and a separate host, for tests that inject Redis faults. It is
 * cheap enough to run several at once, and a fault plan holds it until the test releases it.
 *
 * @module
 */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { expect, vi } from "vitest";

import type { RunResult } from "../../results/run_result.ts";
import { primaries, type RedisClient } from "../../redis/client.ts";
import { runKeys } from "../../robots/redis/keys.ts";
import { unblockClaims } from "./blocked_run.ts";
import { resultOf, type Running, startHearsay, tempDirectory } from "./hearsay.ts";
import { freshRun, openRedis } from "./redis.ts";
import { winnerOf } from "./winner.ts";

/** The fault rules that hold a run in each phase. */
const HOLDS = {
  // Only r1 has its words, so the run can be won only if gossip still works after the test's faults.
  "during gossip": ["deaf", "mute"].map((kind) => ({ kind, robots: ["r1"] })),
  "just after the claim": [{ kind: "write-error", rate: 1 }],
};

export type HeldPhase = keyof typeof HOLDS;
export const HELD_PHASES = Object.keys(HOLDS) as HeldPhase[];

/** A part of every word, by which any of them can be found in Redis. */
const MARKER = "fish";
const SECRET = "swordfish catfish,\n  dogfish goldfish\tstarfish sunfish";
const ROBOTS = 3;
const SETTINGS = `--robots ${ROBOTS} --hosted 0 --copies 1 --gossip-interval 250ms --quiet-period 300ms --json`;
const POLLING = { timeout: 300_000, interval: 100 };

export class HeldRun {
  readonly name = freshRun();
  readonly keys = runKeys(this.name);
  readonly coordinator: Running;
  readonly host: Running;
  readonly url: string;
  readonly #phase: HeldPhase;
  readonly hostDirectory = tempDirectory();
  /** The IDs of the attempts that the test has seen in Redis. */
  readonly #attempts = new Set<string>();

  constructor(url: string, phase: HeldPhase = "during gossip", hostArgs = ["--wait", "5m"]) {
    this.url = url;
    this.#phase = phase;
    const start = (args: string[], directory: string): Running =>
      startHearsay([...args, "--redis", url, "--runs-dir", directory, "--log-level", "info"]);
    const job = ["--secret", SECRET, "--faults", JSON.stringify({ rules: HOLDS[phase] })];
    const settings = [...job, ...SETTINGS.split(" ")];
    this.coordinator = start(["run", "--run", this.name, ...settings], tempDirectory());
    this.host = start(["host", this.name, ...hostArgs], this.hostDirectory);
  }

  /** Returns the host's log entries for `event`. They do not pass through Redis, so none is lost. */
  logged(event: string): string[] {
    const lines = this.host.stderr().split("\n");
    return lines.filter((line) => line.includes(`"event":"${event}"`));
  }

  /** Polls until `check` returns true. Fails with the logs if the coordinator exits first. */
  async waitFor(check: () => boolean | Promise<boolean>): Promise<void> {
    await vi.waitUntil(() => {
      if (this.coordinator.process.exitCode !== null)
        throw new Error(`the run exited early: ${this.logs}`);
      return check();
    }, POLLING);
  }

  /** Waits until a new attempt is held. `redis` is a connection to the server with the control keys. */
  async waitForAttempt(redis: RedisClient): Promise<void> {
    const { keys } = this;
    await this.waitFor(async () => {
      const [id, state] = await redis.hmget(keys.run, "id", "state");
      if (!id || state !== "running" || this.#attempts.has(id)) return false;
      this.#attempts.add(id);
      return true;
    });
    await this.waitFor(async () => {
      if (this.#phase === "just after the claim") return (await redis.exists(keys.winner)) === 1;
      const entries = await redis.xrange(keys.events, "-", "+");
      const robots = entries.flatMap(([, fields]) => (fields[1] === "ticked" ? [fields[3]] : []));
      return new Set(robots).size === ROBOTS;
    });
    assert.ok((await keysWithWords(redis)).includes(keys.shares), "the search misses the shares");
  }

  /** Lets the current attempt finish. */
  release(): Promise<void> {
    return unblockClaims(this.url, this.name);
  }

  get logs(): string {
    return this.coordinator.stderr() + this.host.stderr();
  }
}

/**
 * Checks that both commands succeed, that every file is identical to the secret, and that no shard
 * has any of its words afterward.
 *
 * @param writers The number of robots that write the file, in all attempts together.
 */
export async function expectResult(
  run: HeldRun,
  attempts: number,
  writers = 1,
): Promise<RunResult> {
  const done = await run.coordinator.finished;
  expect(done.code, run.logs).toBe(0);
  const result = resultOf(done);
  expect(result, run.logs).toMatchObject({ attempts, claims: 1, violationCount: 0 });
  expect(result.lostAttempts).toHaveLength(attempts - 1);
  expect((await run.host.finished).code, run.logs).toBe(0);
  expect(run.logged("written"), run.logs).toHaveLength(writers);
  const files = globSync(`${run.hostDirectory}/*/secret.txt`);
  for (const path of [result.file!, result.copy!, ...files])
    expect(readFileSync(path, "utf8")).toBe(SECRET);

  const redis = await openRedis(run.url);
  const { file } = result;
  const winner = winnerOf(result);
  const claim: unknown = JSON.parse((await redis.get(run.keys.winner))!);
  expect(claim).toMatchObject({ claimant: winner, digest: "" });
  expect(await redis.hgetall(run.keys.run)).toMatchObject({
    state: "won",
    winner,
    file,
  });
  expect(await keysWithWords(redis)).toEqual([]);
  return result;
}

/** Returns the keys, on any shard, that contain a word of a held run's secret. */
export async function keysWithWords(redis: RedisClient): Promise<string[]> {
  const found: string[] = [];
  for (const server of primaries(redis)) {
    await server.config("SET", "rdbcompression", "no");
    for (const key of await server.keys("*"))
      if ((await server.dumpBuffer(key))?.includes(MARKER)) found.push(key);
  }
  return found;
}
