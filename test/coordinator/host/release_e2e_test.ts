/** Tests that hosts and coordinators with different code do not take part in one run. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { ownRelease } from "../../../coordinator/host/release.ts";
import { decodeEvent } from "../../../lib/events.ts";
import { scanEntries } from "../../../robots/redis/scan_stream.ts";
import { ROOT } from "../../../tools/entries.ts";
import { makeRun } from "../../cli/fixture.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import {
  hearsay,
  onSharedRedis,
  resultOf,
  startHearsay,
  tempDirectory,
} from "../../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../../support/redis.ts";

const { version, codeHash } = ownRelease();
const OWN = `hearsay ${version} (sha256 ${codeHash.slice(0, 12)})`;

// These fields are spelled out, because other releases write them.
test.for([
  [{}, "hearsay 0.1.0 (it reports no version)"],
  [{ version: "9.0.0", codeHash: "f".repeat(64) }, "hearsay 9.0.0 (sha256 ffffffffffff)"],
] as const)("a coordinator ends its run if a host reports %j", async ([release, other]) => {
  const run = freshRun();
  const redis = await openRedis();
  const keys = runKeys(run);
  const place = onSharedRedis(run, tempDirectory());
  const coordinator = startHearsay(["run", "--hosted", "0", "--json", ...place]);
  await eventually(async () => (await redis.hget(keys.run, "state")) === "running");
  expect(JSON.parse((await redis.hget(keys.run, "config"))!)).toMatchObject({ version, codeHash });
  const heartbeat = { name: "mars", capacity: 2, number: 1, arrival: 1, beat: 1, ...release };
  await redis.hset(keys.hosts, "mars/1/token", JSON.stringify(heartbeat));
  await eventually(async () => (await redis.hget(keys.run, "state")) === "failed");
  await redis.del(keys.hosts);

  const finished = await coordinator.finished;
  expect(finished.code).toBe(1);
  expect(resultOf(finished).ending).toEqual({
    kind: "failed",
    reason: `host mars has ${other}, but the coordinator has ${OWN}; stop that host, and use the same release or commit on every machine`,
  });
});

test("a host refuses a coordinator of version 0.1.0, and tells it why", async () => {
  const { run, store } = await makeRun({ config: { version: "0.1.0", codeHash: undefined } });
  const place = ["--redis", redisUrl(), "--runs-dir", tempDirectory(), "--host-name", "mars"];
  const reason = `cannot join run ${run}: the host has ${OWN}, but the coordinator has hearsay 0.1.0; use the same release or commit on every machine`;
  expect(await hearsay(["host", run, ...place])).toMatchObject({
    code: 2,
    stderr: `hearsay: ${reason}\n`,
  });
  const entries = await Array.fromAsync(scanEntries(store.redis, store.keys.events));
  expect(decodeEvent(entries.at(-1)!.fields.get("body")!, 0)).toMatchObject({
    kind: "warning",
    host: "mars",
    reason,
  });
  expect(await store.redis.exists(store.keys.hosts)).toBe(0);
});

test("a change to a message keeps a host out, even if it was made after the host started", async () => {
  const clone = tempDirectory();
  for (const path of "bin cli coordinator lab lib proto redis results robots ui package.json".split(
    " ",
  ))
    cpSync(join(ROOT, path), join(clone, path), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(clone, "node_modules"), "junction");
  const run = freshRun();
  const startHost = () => {
    const args = ["bin/hearsay.mjs", "host", run, "--redis", redisUrl(), "--wait", "5m"];
    const child = spawn(process.execPath, args, { cwd: clone });
    onTestFinished(() => void child.kill("SIGKILL"));
    const host = { stderr: "", closed: once(child, "close") };
    child.stderr.on("data", (data: Buffer) => (host.stderr += data.toString()));
    return host;
  };

  const earlier = startHost();
  await eventually(() => earlier.stderr.includes("host-waiting"));
  const file = join(clone, "lib/gossip/measurements.ts");
  writeFileSync(file, readFileSync(file, "utf8").replace("BYTES_CARRY_UNIT = ", "$&2 * "));
  const later = startHost();
  await makeRun({ run });

  expect(await Promise.all([earlier.closed, later.closed])).toEqual([
    [2, null],
    [2, null],
  ]);
  expect(earlier.stderr).toContain("hearsay has changed since this host started");
  expect(later.stderr).toContain(`but the coordinator has ${OWN}`);
});
