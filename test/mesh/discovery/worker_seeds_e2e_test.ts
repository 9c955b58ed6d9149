/** Tests `peers: ["workers"]` in real node:cluster workers. The package tests use PM2 itself. */
import cluster, { type Worker } from "node:cluster";
import { once } from "node:events";
import { chownSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { InvalidValueError, Mesh, type MeshOptions } from "../../../mesh/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { requires } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";
import type { WorkerReport } from "./worker_program.ts";

const WAIT = { timeout: 30_000 };

/** Starts a worker that writes `key` once it has joined. Resolves when its mesh is open. */
async function start(directory: string, key: string, env: object = {}): Promise<Worker> {
  const exec = join(import.meta.dirname, "worker_program.ts");
  cluster.setupPrimary({ exec, args: [], execArgv: [], silent: true });
  const worker = cluster.fork({ TMPDIR: directory, TEMP: directory, KEY: key, ...env });
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  let stderr = "";
  worker.process.stderr!.on("data", (data) => (stderr += String(data)));
  return new Promise((resolve, reject) => {
    worker.once("message", () => resolve(worker));
    worker.process.once("close", () => reject(new Error(stderr)));
  });
}

async function reportOf(worker: Worker): Promise<WorkerReport> {
  worker.send("report");
  return (await once(worker, "message"))[0] as WorkerReport;
}

function expectReport(worker: Worker, expected: Partial<WorkerReport>): Promise<void> {
  return expect.poll(() => reportOf(worker), WAIT).toMatchObject(expected);
}

async function stop(worker: Worker, signal: NodeJS.Signals): Promise<void> {
  worker.process.kill(signal);
  await once(worker, "exit");
}

function withOptions(options: MeshOptions): object {
  return { OPTIONS: JSON.stringify(options) };
}

/** Returns the path of the only registry in `directory`. */
function registryIn(directory: string): string {
  return join(directory, readdirSync(directory)[0]!);
}

test("workers that start together form one mesh, which outlives them and leaves no file", async () => {
  const directory = tempDirectory();
  const keys = ["a", "b", "c"];
  const workers = await Promise.all(keys.map((key) => start(directory, key)));
  for (const worker of workers) await expectReport(worker, { keys });
  const successor = await start(directory, "d");
  await expectReport(successor, { keys: [...keys, "d"] });
  await Promise.all(workers.map((worker, i) => stop(worker, i === 0 ? "SIGKILL" : "SIGINT")));
  await expectReport(successor, { seedCount: 0 });
  await stop(successor, "SIGINT");
  expect(readdirSync(directory)).toEqual([]);
});

test("a worker finds only those of its PM2 application and cluster, whatever its TMPDIR", async () => {
  const pm2 = { pm_id: "0", name: "shop", namespace: "default", PM2_HOME: tempDirectory() };
  await start(tempDirectory(), "a", pm2);
  const differences = [{ name: "blog" }, { namespace: "test" }, withOptions({ cluster: "b" }), {}];
  const seedCounts = differences.map(async (env) => {
    const worker = await start(tempDirectory(), "b", { ...pm2, ...env });
    return (await reportOf(worker)).seedCount;
  });
  expect(await Promise.all(seedCounts)).toEqual([0, 0, 0, 1]);
});

test.each([
  { reason: "seed-silent", signal: "SIGSTOP", options: { seedTimeoutMs: 1000 } },
  { reason: "refused", signal: "SIGCONT", options: { keys: ["a key of the new release"] } },
] as const)("workers wait ($reason) only until the old one exits", async (row) => {
  const directory = tempDirectory();
  const old = await start(directory, "old");
  old.process.kill(row.signal);
  const env = withOptions(row.options);
  const workers = await Promise.all(["a", "b"].map((key) => start(directory, key, env)));
  for (const worker of workers) await expectReport(worker, { join: row.reason });
  await stop(old, "SIGKILL");
  for (const worker of workers) await expectReport(worker, { join: "joined", keys: ["a", "b"] });
});

test("workers start a new mesh if the old one dies while it sends the data", LONG, async () => {
  const directory = tempDirectory();
  const faults = { rules: [{ kind: "delay", delayMs: 100 }] };
  const options = { OPTIONS: JSON.stringify({ faults }), BALLAST_KEYS: "400" };
  const old = await start(directory, "old", options);
  await expectReport(old, { keys: ["old"] });
  const workers = await Promise.all(["a", "b"].map((key) => start(directory, key)));
  for (const worker of workers) await expectReport(worker, { join: "receiving" });
  await stop(old, "SIGKILL");
  for (const worker of workers) await expectReport(worker, { keys: ["a", "b"] });
});

test("the registry recovers from its deletion, and from a process ID that was reused", async () => {
  const directory = tempDirectory();
  const old = await start(directory, "old");
  const registry = registryIn(directory);
  const [file] = readdirSync(registry);
  rmSync(registry, { recursive: true });
  await expect.poll(() => readdirSync(registry), WAIT).toEqual([file]);
  await stop(old, "SIGKILL");
  renameSync(join(registry, file!), join(registry, file!.replace(/\d+/, String(process.pid))));
  expect(await reportOf(await start(directory, "new"))).toMatchObject({ seedCount: 0 });
});

test(
  "rejects a registry that another user owns",
  requires("root", process.geteuid?.() === 0),
  async () => {
    const directory = tempDirectory();
    await stop(await start(directory, "a"), "SIGKILL");
    chownSync(registryIn(directory), 1, 1);
    await expect(start(directory, "b")).rejects.toThrow("another user owns it");
  },
);

test.each<[MeshOptions, string]>([
  [{}, "this process is not a node:cluster worker"],
  [{ bind: 7946 }, 'cannot combine bind with the peer "workers"'],
  [{ advertise: "10.0.0.1" }, 'cannot combine advertise with the peer "workers"'],
  [{ peers: ["workers", "a:7946"] }, '"workers" must be the only peer'],
])("open() with %j rejects", async (options, message) => {
  const opening = Mesh.open({ peers: ["workers"], ...options });
  await expect(opening).rejects.toThrow(InvalidValueError);
  await expect(opening).rejects.toThrow(message);
});
