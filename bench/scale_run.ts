/**
 * A real `hearsay run` on Redis servers of its own, observed from outside.
 *
 * @module
 */
import { type ChildProcess, execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { RunResult } from "../results/run_result.ts";
import type { HearsayEvent } from "../lib/events.ts";
import { close, connect, whenReady } from "../redis/connect.ts";
import { EventReader } from "../robots/redis/event_stream.ts";
import type { RunName } from "../robots/redis/keys.ts";
import { groupCount } from "../robots/redis/robot_groups.ts";
import { RunStore } from "../robots/redis/run_store.ts";
import { sum } from "../tools/statistics.ts";
import { CLI, temporaryDirectory } from "./command.ts";
import { waitFor } from "./poll.ts";
import { RedisShards } from "./scale_redis.ts";

const HEAP_PROBE = new URL("scale_heap_probe.mjs", import.meta.url).href;
const RUN = "scale" as RunName;

const MODE_FLAGS = {
  /** The run ends when every robot has the secret. */
  complete: ["--seed=1", "--wait-for-all"],
  /** The robots keep gossiping after convergence instead of electing a winner. */
  endless: ["--seed=1", "--timeout=1h", "--quiet-period=1h"],
};

/** A run that emits no event for this long has stalled. */
const EVENT_TIMEOUT_MS = 1000;

export interface Layout {
  readonly robots: number;
  /** @default as many as `hearsay run` chooses */
  readonly processes?: number;
  readonly shards: number;
}

export interface RunOptions extends Layout {
  readonly mode: keyof typeof MODE_FLAGS;
}

export class ScaleRun {
  readonly shards: RedisShards;
  readonly #directory: string;
  readonly #store: RunStore;
  readonly #coordinator: ChildProcess;
  readonly #output: Promise<{ stdout: string }>;
  readonly #exited: Promise<unknown>;

  /** Starts a run, passes it to `measure`, and then stops the run and its servers. */
  static async use<T>(options: RunOptions, measure: (run: ScaleRun) => Promise<T>): Promise<T> {
    const shards = new RedisShards();
    using directory = temporaryDirectory();
    try {
      await shards.start(options.shards);
      const run = new ScaleRun(options, shards, directory.path);
      return await measure(run).finally(() => run.#stop());
    } finally {
      await shards.stop();
    }
  }

  private constructor(options: RunOptions, shards: RedisShards, directory: string) {
    this.shards = shards;
    this.#directory = directory;
    this.#store = new RunStore(connect(shards.url), RUN);
    const args = [CLI, ...runArguments(options), "--redis", shards.url, "--runs-dir", directory];
    const probe = { NODE_OPTIONS: `--expose-gc --import ${HEAP_PROBE}`, HEAP_PROBE_DIR: directory };
    const output = promisify(execFile)(process.execPath, args, {
      env: { ...process.env, ...probe },
    });
    this.#coordinator = output.child;
    this.#output = output;
    this.#exited = Promise.allSettled([output]);
    process.once("exit", this.#terminate);
  }

  get coordinatorPid(): number {
    return this.#coordinator.pid!;
  }

  /** Waits for the run to end. @throws Error with the run's log if it fails. */
  async result(): Promise<RunResult> {
    return JSON.parse((await this.#output).stdout) as RunResult;
  }

  /** Waits until all robot processes have started and returns their PIDs. */
  robotPids(): Promise<number[]> {
    return this.#waitFor("the robots to start", async () => {
      const run = await this.#store.describe();
      const pids = [...(await this.#store.roster.all()).values()]
        .map(({ pid }) => pid)
        .filter(Boolean);
      return run !== undefined && pids.length === groupCount(run.config) && pids;
    });
  }

  /** Waits until every robot knows the whole secret. */
  async converged(): Promise<void> {
    const { length: processes } = await this.robotPids();
    const reader = new EventReader(this.#store.redis, this.#store.keys);
    const complete = new Set<string>();
    await this.#waitFor("convergence", async () =>
      (await reader.read(EVENT_TIMEOUT_MS)).some(
        (event) => isComplete(event) && complete.add(event.robot).size === processes,
      ),
    );
  }

  /** Counts what the robots reported between two past times of the monotonic clock. */
  async countBetween(fromMs: number, toMs: number): Promise<Record<"ticked" | "sent", number>> {
    const reader = new EventReader(this.#store.redis, this.#store.keys);
    const counts = { ticked: 0, sent: 0 };
    for (;;) {
      const events = await reader.read(EVENT_TIMEOUT_MS);
      const earlier = events.filter(({ atMs }) => atMs! < toMs);
      if (earlier.length === 0) return counts;
      for (const { kind, atMs, count } of earlier) {
        if ((kind === "ticked" || kind === "sent") && atMs! >= fromMs) counts[kind] += count ?? 1;
      }
    }
  }

  /** Returns the live heap of all robot processes after a full garbage collection. */
  async heapBytes(): Promise<number> {
    const sizes = (await this.robotPids()).map(async (pid) => {
      const file = join(this.#directory, String(pid));
      await writeFile(file, "");
      process.kill(pid, "SIGUSR2");
      return waitFor("the heap probe", async () => Number(await readFile(file, "utf8")));
    });
    return sum(await Promise.all(sizes));
  }

  /** Polls Redis, and fails with the run's log if the run fails first. */
  async #waitFor<T>(condition: string, check: () => Promise<T | false>): Promise<T> {
    await whenReady(this.#store.redis);
    return waitFor(condition, async () => {
      if (this.#coordinator.exitCode !== null) await this.#output;
      return check();
    });
  }

  readonly #terminate = (): void => void this.#coordinator.kill("SIGINT");

  async #stop(): Promise<void> {
    this.#terminate();
    await this.#exited;
    process.off("exit", this.#terminate);
    await close(this.#store.redis);
  }
}

function isComplete({ known, total }: HearsayEvent): boolean {
  return Boolean(total) && known === total;
}

function runArguments({ robots, processes, mode }: RunOptions): string[] {
  return [
    "run",
    "--json",
    "--log-level=error",
    `--run=${RUN}`,
    `--robots=${robots}`,
    ...(processes === undefined ? [] : [`--robots-per-process=${robots / processes}`]),
    ...MODE_FLAGS[mode],
  ];
}
