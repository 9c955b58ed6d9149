/** Runs a Keyv cache from the packed package in three processes, for 15 minutes of rolling restarts. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import { ConsumerProject, pack } from "../../support/consumer_project.ts";
import { freePorts } from "../../support/free_ports.ts";
import { NIGHTLY } from "../../support/runs.ts";

const MINUTES = 15;

/** The long gap gives a leak time to show, which a restart would hide. */
const ROLLOUT_MINUTES = new Set([1, 2, 3, 4, 5, 13, 14]);

/** Each server writes a burst of new keys every two seconds, and rewrites one that lives longer. */
const SERVER = `import assert from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { Mesh } from "hearsay-mesh";
import { createKeyv } from "hearsay-mesh/keyv";

const [bind, ...peers] = process.argv.slice(2);
const mesh = await Mesh.open({ bind, peers });
const cache = createKeyv(mesh);
for (const emitter of [mesh, cache]) emitter.on("error", assert.ifError);
await mesh.joined();
if (process.env.IS_FIRST) await cache.set("first", "kept", 3_600_000);
process.on("message", async () => {
  gc();
  process.send({ heapBytes: process.memoryUsage().heapUsed, first: await cache.get("first") });
});
process.send("ready");
while (process.connected) {
  const burst = Array.from({ length: 300 }, (_, index) => ({
    key: crypto.randomUUID(),
    value: "x".repeat(index),
    ttl: [30_000, 5000, 1000][index % 3] + Math.floor(1000 * Math.random()),
  }));
  await Promise.all([cache.setMany(burst), cache.set("status", bind, 60_000), sleep(2000)]);
  assert.equal(await cache.get(burst[3].key), "xxx");
  await cache.delete(burst[3].key);
}
await mesh.drain();
await mesh.close();`;

test("a cache with mixed TTLs throws no error and keeps a flat heap", NIGHTLY, async () => {
  const output = mkdtempSync(join(tmpdir(), "hearsay-package-"));
  onTestFinished(() => rmSync(output, { recursive: true }));
  const project = await ConsumerProject.install((await pack(output))[1], "keyv");
  onTestFinished(() => project.remove());
  project.write("server.js", SERVER);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const servers: ChildProcess[] = [];
  const crashed = new AbortController();
  const { signal } = crashed;
  // As in the tutorial, the first server has no seeds.
  const start = async (index: number): Promise<void> => {
    const args = [addresses[index]!, ...addresses.slice(0, index)];
    const env = { IS_FIRST: servers.length === 0 ? "1" : "" };
    const server = fork(join(project.directory, "server.js"), args, {
      execArgv: ["--expose-gc"],
      env,
    });
    onTestFinished(() => void server.kill("SIGKILL"));
    server.on("exit", (code) => code === 0 || crashed.abort(`server ${index} exited with ${code}`));
    servers[index] = server;
    await once(server, "message", { signal });
  };
  for (const index of addresses.keys()) await start(index);

  const heapsMb: number[] = [];
  for (let minute = 1; minute <= MINUTES; minute++) {
    await sleep(60_000, undefined, { signal });
    let heapBytes = 0;
    for (const server of servers) {
      server.send("report");
      const [report] = (await once(server, "message", { signal })) as [{ heapBytes: number }];
      expect(report).toMatchObject({ first: "kept" });
      heapBytes = Math.max(heapBytes, report.heapBytes);
    }
    heapsMb.push(heapBytes / 1e6);
    if (!ROLLOUT_MINUTES.has(minute)) continue;
    for (const [index, server] of servers.entries()) {
      server.disconnect();
      await once(server, "exit", { signal });
      await start(index);
    }
  }
  console.log(`Largest heap in MB, by minute: ${heapsMb.map((mb) => mb.toFixed(1)).join(", ")}`);
  expect(Math.max(...heapsMb)).toBeLessThan(1.25 * Math.max(...heapsMb.slice(0, 3)));
});
