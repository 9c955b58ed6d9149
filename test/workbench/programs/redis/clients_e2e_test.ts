/** Tests that real client libraries repeat against a Redis host. */
import { execFile, spawn } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { environmentOf, type RedisBinary } from "../../../../redis/server/binary.ts";
import { REDIS_SOURCES } from "../../../../redis/server/sources.ts";
import { runTool } from "../../../../redis/server/tool.ts";
import { simulate, type SimulationTest } from "../../../../workbench/programs/mod.ts";
import { ROOT } from "../../../../tools/entries.ts";
import { REQUIRES_SIM_REDIS } from "../../../support/requirements.ts";
import { LONG, runs } from "../../../support/runs.ts";
import { firstOnPath } from "./servers.ts";

const PRINT_HASHES = join(import.meta.dirname, "../fixtures/redis/print_hashes.ts");

/** Spins until the test ends it, its parent has gone, or ten minutes have passed. */
const BUSY_LOOP = `while (process.ppid === ${process.pid} && performance.now() < 600_000);`;

const BUSY_SEED_COUNT = runs(4, 50);

async function printHashes(seeds: number, env = process.env) {
  const args = [PRINT_HASHES, String(seeds)];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env });
  return JSON.parse(stdout) as { redis: string; hashes: Record<string, string[]> };
}

/** Returns a product's server from the first source that has it. Each download has its own cache. */
async function obtain(product: string): Promise<RedisBinary | undefined> {
  const attempts = [
    ["redis", "PATH"],
    ["redis", "cache"],
    ["redis-conda", "cache"],
    ["redis-apt", "cache"],
    // conda-forge provides Valkey, and a distribution provides Redis if it has both.
    product === "Valkey" ? ["redis-conda", "conda"] : ["redis-apt", "apt"],
  ];
  for (const [directory, name] of attempts) {
    const { find, get } = REDIS_SOURCES.find((source) => source.name === name)!;
    const context = { env: process.env, cached: join(ROOT, ".cache", directory!), progress() {} };
    for (const path of find(context)) {
      const binary = (await get(path, context)) as RedisBinary;
      const banner = await runTool(binary.path, ["--version"], { env: environmentOf(binary) });
      if (banner.startsWith(product)) return binary;
    }
  }
  return undefined;
}

it("a clock skew on every host skips the delay of a BullMQ job", REQUIRES_SIM_REDIS, async () => {
  const weekMs = 7 * 86_400_000;
  await simulate({ out: false, timeLimitMs: 60_000 }, async (sim) => {
    await sim.redis("redis");
    await sim.client("app", async () => {
      const { Queue, Worker } = await sim.import<typeof import("bullmq")>("bullmq");
      const options = { connection: { host: "redis" } };
      const queue = new Queue("reminders", options);
      const worker = new Worker("reminders", async () => {}, options);
      await queue.add("reminder", {}, { delay: weekMs });
      await sim.sleep(1000);
      for (const name of ["redis", "app"]) sim.setClockSkew(name, weekMs);
      await new Promise((resolve) => worker.once("completed", resolve));
      expect(await queue.getDelayedCount()).toBe(0);
      await Promise.all([queue.close(), worker.close()]);
    });
  });
});

it(
  "ioredis, node-redis and BullMQ give the same hashes in two processes",
  REQUIRES_SIM_REDIS,
  async () => {
    const [first, second] = await Promise.all([printHashes(2), printHashes(2)]);
    expect(new Set(Object.values(first.hashes).flat()).size).toBe(6);
    expect(second).toEqual(first);
  },
);

it.for(["Redis", "Valkey"])(
  `they do so for ${BUSY_SEED_COUNT} seeds beside busy loops, on %s`,
  { ...LONG, ...REQUIRES_SIM_REDIS },
  async (product, test) => {
    const binary = await obtain(product);
    test.skip(binary === undefined, `no source on this machine has ${product}`);
    const env = { ...process.env, ...firstOnPath(binary!) };
    const quiet = await printHashes(BUSY_SEED_COUNT, env);
    for (const _ of [1, 2]) {
      const loop = spawn(process.execPath, ["--eval", BUSY_LOOP], { stdio: "ignore" });
      onTestFinished(() => void loop.kill("SIGKILL"));
    }
    expect(await printHashes(BUSY_SEED_COUNT, env)).toEqual(quiet);
    expect(quiet.redis).toContain(product);
    expect(new Set(Object.values(quiet.hashes).flat()).size).toBe(3 * BUSY_SEED_COUNT);
  },
);

it("a BullMQ worker needs reconnectOnError to survive a failover", REQUIRES_SIM_REDIS, async () => {
  const url = pathToFileURL(join(ROOT, "docs/examples/failover/test.mjs"));
  const example = (await import(url.href)) as { default: SimulationTest };
  const options = { seed: 2, seeds: runs(1, 200), out: false, shrink: false } as const;
  await expect(simulate(options, example.default)).rejects.toMatchObject({
    code: "ERR_SIMULATION_FAILED",
    cause: { message: "the worker has stopped taking jobs" },
  });
  vi.stubEnv("FIXED", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  await simulate(options, example.default);
});
