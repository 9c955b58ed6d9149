/** Tests takeover between hosts in separate network namespaces, under `npm run test:long`. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { describe, expect, onTestFinished, test } from "vitest";

import { spawnGuarded } from "../../redis/server/guard.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { missingNamespaceSupport, NetworkNamespace } from "../support/network_namespaces.ts";
import { freshRun, redisBinary } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";

const SECRET = Array.from({ length: 60 }, (_, i) => `word${i}`).join(" ");
const PROCESSES = 6;
const POLLING = { timeout: 2 * BOUNDED_MS, interval: 100 };

/**
 * Arguments that give each word to one robot and drop all messages. Until the faults are cleared,
 * no word spreads, so the run can be won only if the lost robots are taken over.
 */
const HOLD_GOSSIP = ["--copies", "1", "--loss", "1"];

describe("one host takes over from a partitioned and a killed host", LONG, () => {
  test.for([1, 50])("with --robots-per-process %i", async (groupSize, { skip }) => {
    const reason = missingNamespaceSupport();
    skip(reason !== undefined, reason);
    const robots = PROCESSES * groupSize;
    const { store, coordinator, startHost } = await startRun(robots, groupSize);
    const earth = startHost("earth");
    const mars = startHost("mars");
    const venus = startHost("venus");
    await expect
      .poll(() => processesByHost(store), POLLING)
      .toEqual({ earth: 2, mars: 2, venus: 2 });

    mars.namespace.partition();
    venus.namespace.killProcesses();
    await expect.poll(() => processesByHost(store), POLLING).toEqual({ earth: PROCESSES });
    await store.faults.set({ rules: [] });

    const done = await coordinator.finished;
    expect(done.code, done.stderr).toBe(0);
    expect(resultOf(done)).toMatchObject({
      host: "earth",
      claims: 1,
      robotsComplete: robots,
      violationCount: 0,
    });
    expect(readFileSync(earth.file, "utf8")).toBe(SECRET);

    mars.namespace.heal();
    const remainingPids = () => [earth, mars, venus].flatMap(({ namespace }) => namespace.pids());
    await expect.poll(remainingPids, POLLING).toEqual([]);
    expect([mars.file, venus.file].filter((file) => existsSync(file))).toEqual([]);
  });
});

test("a hidden secret stays out of another machine's open Redis", LONG, async ({ skip }) => {
  const reason = missingNamespaceSupport();
  skip(reason !== undefined, reason);
  const hub = new NetworkNamespace();
  const client = new NetworkNamespace();
  const redis = await startRedisIn(hub);
  // Without CONFIG, only the address shows that the server is on the network.
  await redis.acl("SETUSER", "default", "-config");
  const args = ["run", "--secret", SECRET, "--redis", `redis://${hub.link(client)}`];
  const { finished } = startHearsay(args, { launcher: client.launcher, cwd: tempDirectory() });
  expect(await finished).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("without a password"),
  });
  expect(await redis.dbsize()).toBe(0);
});

/** Starts Redis and a coordinator without robots in a namespace to which the hosts are linked. */
async function startRun(robots: number, groupSize: number) {
  const run = freshRun();
  const hub = new NetworkNamespace();
  const store = new RunStore(await startRedisIn(hub), run);
  const location = ["--run", run, "--redis", "redis://127.0.0.1", "--runs-dir", tempDirectory()];
  const flags = `--robots ${robots} --robots-per-process ${groupSize} --hosted 0 --wait-for-all --json --show-secret`;
  const coordinator = startHearsay(
    ["run", ...location, ...flags.split(" "), "--secret", SECRET, ...HOLD_GOSSIP],
    { launcher: hub.launcher },
  );
  await eventually(async () => (await store.describe())?.state === "running", BOUNDED_MS);
  const startHost = (name: string) => {
    const namespace = new NetworkNamespace();
    const dir = tempDirectory();
    const url = `redis://${hub.link(namespace)}`;
    const args = ["--host-name", name, "--hosted", `${robots}`, "--redis", url, "--runs-dir", dir];
    startHearsay(["host", run, ...args], { launcher: namespace.launcher });
    return { namespace, file: join(dir, run, "secret.txt") };
  };
  return { store, coordinator, startHost };
}

/** Starts Redis and connects through a Unix socket, the only way in from outside the namespaces. */
async function startRedisIn({ launcher: [path, ...args] }: NetworkNamespace): Promise<Redis> {
  const binary = redisBinary();
  const dir = tempDirectory();
  const socket = join(dir, "redis.sock");
  const settings = ["--unixsocket", socket, "--protected-mode", "no", "--save", "", "--dir", dir];
  await spawnGuarded({ ...binary, path: path! }, [...args, binary.path, ...settings], dir);
  await eventually(() => existsSync(socket), BOUNDED_MS);
  const redis = new Redis(socket);
  onTestFinished(() => redis.disconnect());
  return redis;
}

async function processesByHost(store: RunStore): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const { host, state } of (await store.roster.all()).values()) {
    if (state === "running") counts[host] = (counts[host] ?? 0) + 1;
  }
  return counts;
}
