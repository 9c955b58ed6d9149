/**
 * Goal: a run spread over machines survives the loss of any of them.
 */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import type { RunStatus } from "../../cli/run/status_snapshot.ts";
import { connect, whenReady } from "../../robots/redis/connect.ts";
import { sendControl } from "../../coordinator/run/host/control.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import type { RobotId } from "../../robots/engine/ids.ts";
import type { FaultPlan } from "../../robots/faults/plan.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import {
  tempDirectory,
  hearsay,
  onSharedRedis,
  resultOf,
  robotProcessesOf,
  skewedClock,
  startHearsay,
} from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";

const linux = process.platform === "linux";

/** Nobody can finish before {@linkcode RunStore.setFaults} allows it. */
const UNFINISHED: FaultPlan = { rules: [{ kind: "write-error", rate: 1 }] };

/** A run that hosts can join, and that does not end by itself. */
async function startRun(...more: string[]) {
  const [run, directory] = [freshRun(), tempDirectory()];
  const plan = join(directory, "plan.json");
  await writeFile(plan, JSON.stringify(UNFINISHED));
  const args = ["--faults", plan, "--quiet-ms", "300", "--json", ...more];
  const coordinator = startHearsay(["run", ...onSharedRedis(run, directory), ...args]);
  const redis = connect(redisUrl);
  onTestFinished(() => redis.disconnect());
  await whenReady(redis, BOUNDED_MS);
  const store = new RunStore(redis, run);
  await eventually(async () => (await store.describe())?.state === "running");
  const startHost = (name: string, robots: number, env = {}) => {
    const dir = tempDirectory();
    const where = ["--host-name", name, "--robots", `${robots}`, "--redis", redisUrl, "--dir", dir];
    return { dir, ...startHearsay(["host", run, ...where], { env }) };
  };
  /** The robots that run on a host. */
  const on = async (host: string): Promise<RobotId[]> =>
    [...(await store.roster())].flatMap(([robot, entry]) =>
      entry.host === host && entry.state === "running" ? [robot] : [],
    );
  return { run, coordinator, store, startHost, on };
}

test("hosts share the robots; those of one that stands still move, and their copies there end", async () => {
  const { run, coordinator, store, startHost, on } = await startRun(
    "--hosted",
    "0",
    "--robots",
    "6",
  );
  const [earth, mars] = [startHost("earth", 6), startHost("mars", 6)];
  // Whoever comes first takes all, and gives half of it up again.
  await eventually(async () => (await on("earth")).length === 3 && (await on("mars")).length === 3);
  earth.process.kill("SIGSTOP");
  await eventually(async () => (await on("mars")).length === 6);
  if (linux) await eventually(async () => (await robotProcessesOf(run)).length === 6);
  await store.setFaults({ rules: [] });
  const done = await coordinator.finished;
  expect(done.code, done.stderr).toBe(0);
  const { restarts, claims, file } = resultOf(done);
  expect({ claims, file }).toEqual({ claims: 1, file: join(mars.dir, run, "secret.txt") });
  expect(restarts).toBeGreaterThanOrEqual(3);
  earth.process.kill("SIGCONT");
  expect([(await earth.finished).code, (await mars.finished).code]).toEqual([0, 0]);
  if (linux) expect(await robotProcessesOf(run)).toEqual([]);
});

test("clocks of hosts may be wrong by ten minutes, either way", async () => {
  const { run, coordinator, store, startHost, on } = await startRun(
    "--hosted",
    "2",
    "--robots",
    "6",
  );
  const hosts = { pluto: -600_000, charon: 600_000 };
  for (const [name, skewMs] of Object.entries(hosts)) startHost(name, 2, skewedClock(skewMs));
  for (const name of Object.keys(hosts)) {
    await eventually(async () => (await on(name)).length === 2);
    // It comes back soon, by whichever host.
    const [victim] = await on(name);
    const { generation } = (await store.rosterEntry(victim!))!;
    await sendControl(store.redis, store.keys, { command: "kill", robot: victim! });
    await eventually(async () => {
      const now = await store.rosterEntry(victim!);
      return now?.state === "running" && now.generation > generation;
    });
  }
  await eventually(async () => {
    // A robot that has just begun has had no tick yet.
    const { robots } = await statusOf(run);
    return robots.every(({ tickAgeMs }) => tickAgeMs !== null && Math.abs(tickAgeMs) < 60_000);
  });
  await store.setFaults({ rules: [] });
  const done = await coordinator.finished;
  expect(done.code, done.stderr).toBe(0);
  const { convergedMs, elapsedMs } = resultOf(done);
  expect(convergedMs ?? 0).toBeGreaterThanOrEqual(0);
  expect(convergedMs ?? 0).toBeLessThan(elapsedMs);
});

async function statusOf(run: string): Promise<RunStatus> {
  const { stdout } = await hearsay(["status", run, "--redis", redisUrl, "--json"]);
  return JSON.parse(stdout) as RunStatus;
}

test("without the process that began it, and its robots, a run ends all the same", async () => {
  const { run, coordinator, store, startHost, on } = await startRun(
    "--hosted",
    "2",
    "--robots",
    "4",
  );
  const venus = startHost("venus", 4);
  await eventually(async () => (await on("venus")).length === 2);
  coordinator.process.kill("SIGKILL");
  await eventually(async () => (await on("venus")).length === 4);
  await store.setFaults({ rules: [] });
  expect((await venus.finished).code).toBe(0);
  const { config, state } = (await store.describe())!;
  expect(state).toBe("won");
  expect((await readFile(join(venus.dir, run, "secret.txt"))).length).toBe(config.secret.bytes);
});
