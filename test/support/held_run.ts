/**
 * A small run for tests that inject Redis faults. It is cheap enough to run several at once, and a
 * fault plan holds it before the first claim until the test calls `unblockClaims`.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { expect, vi } from "vitest";

import type { RunResult } from "../../coordinator/results/run_result.ts";
import type { RedisClient } from "../../robots/redis/client.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import type { RunKeys } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { readWinner } from "../../robots/redis/winner_key.ts";
import type { EventKind } from "../../lib/events.ts";
import { BOUNDED_MS } from "./eventually.ts";
import { resultOf, type Running, startHearsay, tempDirectory } from "./hearsay.ts";
import { freshRun } from "./redis.ts";

/**
 * Arguments that isolate r1, which has words that no other robot has. The other robots keep
 * gossiping, and the run can be won only if gossip still works after the test's faults.
 */
const ISOLATE_R1 = [
  "--faults",
  JSON.stringify({ rules: ["deaf", "mute"].map((kind) => ({ kind, robots: ["r1"] })) }),
];

const SECRET = "the primary may fail,\n  but the file is the same\tbyte for byte";
const SETTINGS = [
  "--copies",
  "1",
  "--gossip-interval",
  "250ms",
  "--quiet-period",
  "300ms",
  "--json",
  "--log-level",
  "info",
];
const POLLING = { timeout: 300_000, interval: 100 };

export class HeldRun {
  readonly name = freshRun();
  readonly url: string;
  readonly #robots: number;
  readonly running: Running;

  /** @param faults Arguments that keep the run from finishing. */
  constructor(url: string, robots = 3, faults: readonly string[] = ISOLATE_R1) {
    this.url = url;
    this.#robots = robots;
    const location = ["--run", this.name, "--redis", url, "--runs-dir", tempDirectory()];
    const job = ["--secret", SECRET, "--robots", String(robots)];
    this.running = startHearsay(["run", ...location, ...job, ...SETTINGS, ...faults]);
  }

  /** Returns the log entries for `event`. Logs do not pass through Redis, so none can be lost. */
  logged(event: string): string[] {
    const lines = this.running.stderr().split("\n");
    return lines.filter((line) => line.includes(`"event":"${event}"`));
  }

  /** Polls until `check` returns true. Fails with the run's log if the run exits first. */
  async waitFor(check: () => boolean | Promise<boolean>): Promise<void> {
    await vi.waitUntil(() => {
      if (this.running.process.exitCode !== null) {
        throw new Error(`the run exited early: ${this.running.stderr()}`);
      }
      return check();
    }, POLLING);
  }

  /** Waits until `redis` holds an event of the given kind from every robot. */
  waitForAll(kind: EventKind, redis: RedisClient, keys: RunKeys): Promise<void> {
    return this.waitFor(async () => {
      const entries = await redis.xrange(keys.events, "-", "+");
      const robots = entries.flatMap(([, fields]) => (fields[1] === kind ? [fields[3]] : []));
      return new Set(robots).size === this.#robots;
    });
  }
}

/** Checks that the run succeeds and that exactly one robot writes the file. */
export async function expectOneWinner(run: HeldRun): Promise<void> {
  await expectWriters(run, 1);
}

/** Checks that two robots write the file and that the run fails for that reason. */
export async function expectDoubleWrite(run: HeldRun): Promise<void> {
  await expectWriters(run, 2);
  expect(run.running.stderr()).toMatch(/the run failed: .*double write: r\d and r\d/);
}

async function expectWriters(run: HeldRun, count: number): Promise<void> {
  const done = await run.running.finished;
  const result = resultOf(done);
  // A winner whose announcement Redis has lost is restarted, and reports its file again.
  const writers = new Set(run.logged("written").map((line) => /"winner":"(\w+)"/.exec(line)![1]));
  expect({ code: done.code, claims: result.claims, writers: writers.size }, done.stderr).toEqual({
    code: count === 1 ? 0 : 1,
    claims: count,
    writers: count,
  });
  expect(await readFile(result.file!, "utf8")).toBe(SECRET);
  await expectStored(run, result);
}

async function expectStored(run: HeldRun, { winner, file, sha256 }: RunResult): Promise<void> {
  const redis = connect(run.url, { commandTimeoutMs: BOUNDED_MS });
  try {
    await whenReady(redis, BOUNDED_MS);
    const store = new RunStore(redis, run.name);
    const claim = await readWinner(redis, store.keys);
    expect(claim).toMatchObject({ claimant: winner, digest: sha256 });
    expect(await store.runFields()).toMatchObject({ state: "won", winner, file, sha256 });
  } finally {
    await close(redis);
  }
}
