/**
 * Runs real robot processes without a supervising host. The robots gossip on local timers, and the
 * run stays active throughout the measurement.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { tmpdir } from "node:os";
import type { Redis } from "ioredis";
import { primaries, type RedisClient } from "../redis/client.ts";
import { close, connect, whenReady } from "../redis/connect.ts";
import type { RunName } from "../robots/redis/keys.ts";
import { RunStore } from "../robots/redis/run_store.ts";
import {
  type ChildCommand,
  type ChildSettings,
  SETTINGS_VARIABLE,
} from "../robots/process/host_protocol.ts";
import { NO_FAULTS } from "../lib/faults/plan.ts";
import { type RobotId, robotId } from "../lib/ids.ts";
import { monotonicNowMs } from "../lib/platform/clock.ts";
import { encodeUpdate } from "../robots/secret/codec.ts";
import { withDeadline } from "../lib/platform/deadline.ts";
import { DEFAULT_PROTOCOL } from "../robots/protocols/choice.ts";
import { plainSettings } from "../robots/settings.ts";

export interface Program {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** Robot startup timeout, long enough for a busy machine. */
const START_TIMEOUT_MS = 30_000;

/** Slower than the default, so that the running robots do not delay those that are starting. */
const GOSSIP_MS = 500;

const DAY_MS = 86_400_000;

const slotName = (index: number): RobotId => robotId(`r${index + 1}`);

export class RobotPool {
  readonly #redisUrl: string;
  readonly #run: RunName;
  readonly #commands: RedisClient;
  readonly #children = new Set<ChildProcess>();
  readonly #waiting = new Map<RobotId, (atMs: number) => void>();
  #generation = 0;
  #monitor: Redis | undefined;
  readonly #killAll = (): void => {
    for (const child of this.#children) child.kill("SIGKILL");
  };

  constructor(redisUrl: string, run: string) {
    this.#redisUrl = redisUrl;
    this.#run = run as RunName;
    this.#commands = connect(redisUrl);
    process.on("exit", this.#killAll);
  }

  async prepare(robots: number): Promise<void> {
    await whenReady(this.#commands);
    const store = new RunStore(this.#commands, this.#run);
    const secret = { wordCount: robots, bytes: robots, sha256: "never compared" };
    const common = { version: "bench", seed: "bench", robots, copies: 1 };
    const times = { gossipMs: GOSSIP_MS, quietMs: DAY_MS, timeoutMs: DAY_MS };
    const modes = { protocol: DEFAULT_PROTOCOL, ticks: "timer" } as const;
    await store.create({ ...plainSettings({}, "real"), ...common, ...times, ...modes, secret });
    await store.faults.set(NO_FAULTS);
    const word = Uint8Array.of(120);
    await store.shares.write(
      new Map(
        Array.from({ length: robots }, (_, index) => [
          slotName(index),
          encodeUpdate([{ index, value: word }]),
        ]),
      ),
    );
    await store.open();
    await store.start();
    this.#monitor = await primaries(this.#commands)[0]!.monitor();
    this.#monitor.on("monitor", (time: string, [command, ...args]: string[]) => {
      if (command?.toLowerCase() !== "xread") return;
      const robot = /inbox:\{(.*)\}$/.exec(args.at(-2) ?? "")?.[1];
      this.#waiting.get(robot as RobotId)?.(Number(time) * 1000);
    });
  }

  /** Starts a robot and returns the time to its first inbox read, in milliseconds. */
  async start(program: Program, index: number): Promise<number> {
    const robot = slotName(index);
    const { promise: ready, resolve } = Promise.withResolvers<number>();
    this.#waiting.set(robot, resolve);
    this.#generation += 1;
    const settings: ChildSettings = {
      redisUrl: this.#redisUrl,
      run: this.#run,
      robot,
      generation: this.#generation,
      host: "bench",
      dir: tmpdir(),
      logLevel: "error",
    };
    const spawnedAtMs = monotonicNowMs();
    const child = spawn(process.execPath, program.args, {
      env: { ...process.env, ...program.env, [SETTINGS_VARIABLE]: JSON.stringify(settings) },
      stdio: ["ignore", 2, "inherit", "ipc"],
    });
    this.#children.add(child);
    const readyAtMs = await withDeadline(
      ready,
      START_TIMEOUT_MS,
      `starting ${program.args.at(-1)}`,
    );
    this.#waiting.delete(robot);
    return readyAtMs - spawnedAtMs;
  }

  get pids(): number[] {
    return [...this.#children].map(({ pid }) => pid ?? 0);
  }

  /** Stops all robots gracefully, because Node writes its compile cache only on a normal exit. */
  async stopAll(): Promise<void> {
    for (const child of this.#children) child.send({ command: "stop" } satisfies ChildCommand);
    await this.#waitForExit();
  }

  async clear(): Promise<void> {
    this.#killAll();
    await this.#waitForExit();
  }

  async #waitForExit(): Promise<void> {
    const exits = [...this.#children].map((child) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      if (child.exitCode !== null || child.signalCode !== null) resolve();
      child.once("exit", () => resolve());
      return promise;
    });
    await Promise.all(exits);
    this.#children.clear();
  }

  async end(): Promise<void> {
    await this.clear();
    process.off("exit", this.#killAll);
    this.#monitor?.disconnect();
    await close(this.#commands);
  }
}
