/** Tests workers that share a `dir`. The package tests use PM2 itself. */
import cluster, { type Worker } from "node:cluster";
import { once } from "node:events";
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SessionData } from "express-session";
import { expect, onTestFinished, test, vi } from "vitest";

import { NODE_PLATFORM } from "../../../lib/platform/platform.ts";
import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { Mesh, type MeshOptions, StorageCorruptError } from "../../../mesh/mod.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { requires } from "../../support/requirements.ts";
import type { SessionCommand } from "./session_worker.ts";

async function start(dir: string): Promise<Worker> {
  const exec = join(import.meta.dirname, "session_worker.ts");
  cluster.setupPrimary({ exec, args: [], execArgv: [], silent: true });
  const worker = cluster.fork({ DIR: dir, TMPDIR: dir, TEMP: dir });
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  let stderr = "";
  worker.process.stderr!.on("data", (data) => (stderr += String(data)));
  return new Promise((resolve, reject) => {
    worker.once("message", () => resolve(worker));
    worker.process.once("close", () => reject(new Error(stderr)));
  });
}

async function call(worker: Worker, command: SessionCommand, user?: string): Promise<unknown> {
  worker.send([command, user]);
  return ((await once(worker, "message"))[0] as { result: unknown }).result;
}

async function stop(workers: readonly Worker[], signal: NodeJS.Signals): Promise<void> {
  for (const worker of workers) worker.process.kill(signal);
  await Promise.all(workers.map((worker) => once(worker, "exit")));
}

/** Opens a node in this process, which is not a node:cluster worker. */
function open(dir: string, options: MeshOptions = {}): Promise<Mesh> {
  return Mesh.open({ peers: ["workers"], dir, ...options });
}

function keysOf(mesh: Mesh): string[] {
  return Array.from(mesh.entries(), ([key]) => key);
}

/** Leaves the key "old" in the first journal, and returns the node that has the second one. */
async function reload(dir: string): Promise<Mesh> {
  await using first = await open(dir);
  first.set("old", true);
  const second = await open(dir);
  await second.joined();
  return second;
}

test("logins and logouts survive a reload that is followed by a crash of all workers", async () => {
  const dir = tempDirectory();
  const startTwo = () => Promise.all([start(dir), start(dir)]);
  const first = await startTwo();
  for (const user of ["ann", "bob"]) await call(first[0], "logIn", user);
  const second = await startTwo();
  await stop(first, "SIGINT");
  await Promise.all([call(second[0], "logOut", "bob"), call(second[1], "logIn", "eve")]);
  await stop(second, "SIGKILL");
  for (const worker of await startTwo())
    expect(await call(worker, "users")).toEqual(["ann", "eve"]);
});

test(
  "a worker that was paused sees the writes of one that has crashed meanwhile",
  requires("SIGSTOP", process.platform !== "win32"),
  async () => {
    const dir = tempDirectory();
    const paused = await start(dir);
    await call(paused, "logIn", "ann");
    await using other = await open(dir);
    const group = other.readGroup("express-session:sessions", { timeoutMs: 200 });
    await group.caughtUp();
    await call(paused, "users");
    paused.process.kill("SIGSTOP");
    // Otherwise, the write and the notice of leaving would wait in the paused worker's socket.
    other.partition("all");
    other.map("sessions").delete("ann");
    await group.replicated();
    await other.close();
    paused.process.kill("SIGCONT");
    expect(await call(paused, "users")).toEqual([]);
  },
);

test("a worker joins with the last writes of one that exits without ever answering", async () => {
  const dir = tempDirectory();
  await using silent = await reload(dir);
  silent.partition("all");
  silent.delete("old");
  silent.set("new", true);
  // A join promises only the writes that were flushed before it began.
  await silent.flush();
  await using successor = await open(dir);
  await silent.close();
  await successor.joined();
  expect(keysOf(successor)).toEqual(["new"]);
  expect(readdirSync(join(dir, "journal"))).toEqual(["0", "1"]);
});

test("a worker reads a journal again once it has a new owner, who need not answer", async () => {
  const dir = tempDirectory();
  await (await reload(dir)).close();
  await using reader = await open(dir);
  await using silent = await open(dir);
  await silent.joined();
  silent.partition("all");
  silent.delete("old");
  // A delta of this size is merged over several turns of the event loop.
  for (let index = 0; index < 20_000; index++) silent.set(String(index), index);
  await silent.flush();
  await reader.readGroup("group", { timeoutMs: 100 }).caughtUp();
  expect([reader.get("old"), reader.size]).toEqual([undefined, 20_000]);
});

test("a read group with a short timeout does not wait long for a silent worker", async () => {
  const dir = tempDirectory();
  const options = { peerTimeoutMs: 3_600_000 };
  await using reader = await open(dir, options);
  await using silent = await open(dir, options);
  await Promise.all([reader.joined(), silent.joined()]);
  silent.partition("all");
  // Long timers never fire, so the outcome does not depend on the speed of the machine.
  const { setTimeout } = globalThis;
  using _ = vi
    .spyOn(globalThis, "setTimeout")
    .mockImplementation((action, ms = 0) => setTimeout(ms > 500 ? () => {} : action, ms));
  const group = reader.readGroup("group", { timeoutMs: 100 });
  await expect(eventually(() => group.isCaughtUp, BOUNDED_MS)).resolves.toBeUndefined();
});

test("one run alone collects all data in the first journal, and old ones undo nothing", async () => {
  const dir = tempDirectory();
  await using second = await reload(dir);
  second.set("new", true);
  await second.close();
  await using alone = await open(dir);
  alone.delete("old");
  await alone.close();
  await (await open(dir)).close();
  await using single = await Mesh.open({ dir: join(dir, "journal", "0") });
  expect(keysOf(single)).toEqual(["new"]);
});

test("a journal that is a week old undoes neither a renewal nor a delete", async () => {
  const dir = tempDirectory();
  const weekMs = 7 * 86_400_000;
  await using first = await open(dir);
  for (const key of ["renewed", "expired"]) first.set(key, true, { ttlMs: 600_000 });
  first.set("deleted", true);
  await using second = await open(dir);
  await second.joined();
  await first.close();
  second.touch("renewed", { ttlMs: 2 * weekMs });
  second.delete("deleted");
  await second.close();
  const platform = { ...NODE_PLATFORM, wallMs: () => Date.now() + weekMs };
  await using later = await open(dir, { platform });
  await later.joined();
  expect(keysOf(later)).toEqual(["renewed"]);
});

test("expired values are not held for a worker that has closed", async () => {
  const dir = tempDirectory();
  await using leaving = await open(dir);
  await using staying = await open(dir);
  await staying.joined();
  leaving.set("key", true, { ttlMs: 200 });
  await leaving.replicated();
  await leaving.close();
  await expect.poll(() => staying.status().storage.entries, { timeout: 30_000 }).toBe(0);
});

test("a worker's write to a read group fails with its disk, although a peer confirms it", async () => {
  const dir = tempDirectory();
  const { fileSystem } = NODE_PLATFORM;
  let isFull = false;
  const create: typeof fileSystem.create = async (path) => {
    const file = await fileSystem.create(path);
    return { ...file, sync: () => (isFull ? Promise.reject(new Error("disk full")) : file.sync()) };
  };
  const platform = { ...NODE_PLATFORM, fileSystem: { ...fileSystem, create } };
  await using writer = await open(dir, { platform });
  await using peer = await open(dir);
  for (const mesh of [writer, peer]) await mesh.readGroup("group").caughtUp();
  writer.on("error", () => {});
  isFull = true;
  writer.set("key", true);
  await expect(writer.readGroup("group").replicated()).rejects.toThrow("disk full");
  isFull = false;
});

test("a corrupt journal keeps every worker from serving until it is removed", async () => {
  const dir = tempDirectory();
  await using running = await open(dir);
  await running.joined();
  mkdirSync(join(dir, "journal", "7"));
  const path = join(dir, "journal", "7", "journal");
  writeFileSync(path, "damaged");
  await expect(open(dir)).rejects.toThrow(StorageCorruptError);
  const reported = new Promise((resolve) => running.on("error", resolve));
  const group = running.readGroup("group");
  expect(await reported).toBeInstanceOf(StorageCorruptError);
  expect(group.isCaughtUp).toBe(false);
  rmSync(path);
  await group.caughtUp();
});

test(
  "a worker whose directory was removed still reads sessions after a pause, but fails to save them",
  requires("removal of open files", process.platform !== "win32"),
  async () => {
    const dir = join(tempDirectory(), "data");
    const mesh = await open(dir);
    onTestFinished(() => mesh.close().catch(() => {}));
    const reported = new Promise((resolve) => mesh.on("error", resolve));
    const store = new MeshSessionStore(mesh);
    await store.set("ann", { cookie: {} } as unknown as SessionData);
    rmSync(dir, { recursive: true });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
    expect(await store.get("ann")).toEqual({ cookie: {} });
    await expect(store.set("bob", { cookie: {} } as unknown as SessionData)).rejects.toThrow(dir);
    expect(await reported).toHaveProperty("code", "ERR_STORAGE_UNAVAILABLE");
  },
);

test("a process that opens a copy of the directory does not join the original", async () => {
  const dir = tempDirectory();
  const copy = tempDirectory();
  await start(dir);
  cpSync(dir, copy, { recursive: true, filter: (path) => !path.endsWith(".lock") });
  await using mesh = await open(copy);
  expect(mesh.status().seeds).toEqual([]);
});

test("workers and single nodes refuse each other's directories", async () => {
  const dir = join(tempDirectory(), "data");
  await using single = await Mesh.open({ dir });
  single.set("key", true);
  await single.close();
  await expect(open(dir)).rejects.toThrow("move this one to journal/0");
  const shared = tempDirectory();
  mkdirSync(join(shared, "journal"));
  renameSync(dir, join(shared, "journal", "0"));
  await using worker = await open(shared);
  expect(keysOf(worker)).toEqual(["key"]);
  await expect(Mesh.open({ dir: shared })).rejects.toThrow('open it with the peer "workers"');
});
