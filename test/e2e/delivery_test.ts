/** Tests with real processes that the result arrives despite slow links, bad disks and stalls. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { endRun } from "../../coordinator/host/erase_secret.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { openStore, r1 } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { byTier, everyNth, LONG } from "../support/runs.ts";
import { slowLink } from "../../tools/slow_link.ts";

/** Starts a run, by default of one robot. With `hostUrl`, a second machine hosts the robots. */
async function start({
  url = redisUrl(),
  hostUrl = "",
  bytes = 100_000,
  hostDir = tempDirectory(),
  name = freshRun(),
  robots = "--robots 1",
}) {
  const dir = tempDirectory();
  const secret = randomBytes(bytes);
  const input = join(dir, "in");
  const out = join(dir, "out");
  writeFileSync(input, secret);
  const store = await openStore(name);
  const job = `run --run ${name} ${robots} --hosted ${hostUrl ? 0 : 1} --quiet-period 0 --json`;
  const run = startHearsay([
    ...job.split(" "),
    "--secret-file",
    input,
    "--out",
    out,
    "--runs-dir",
    dir,
    "--redis",
    url,
  ]);
  if (hostUrl) await eventually(async () => (await store.describe()) !== undefined);
  const host = hostUrl
    ? startHearsay(["host", name, "--runs-dir", hostDir, "--redis", hostUrl])
    : undefined;
  async function delivered() {
    const done = await run.finished;
    expect(done.code, done.stderr).toBe(0);
    for (const path of [out, join(dir, name, "secret.txt")])
      expect(readFileSync(path).equals(secret)).toBe(true);
    expect(await store.redis.exists(store.keys.result)).toBe(0);
    return { ...resultOf(done), stderr: done.stderr };
  }
  return { store, run, host, delivered };
}

/**
 * Opens a proxy that holds all traffic for `stallMs` once `trigger` passes it. As with a frozen
 * server, the held commands are executed afterward, even if their client has given up.
 */
async function stallAt(trigger: string, stallMs: number, dropsEvents = false) {
  const url = new URL(redisUrl());
  const target = { host: url.hostname, port: Number(url.port), noDelay: true };
  let stall: Promise<void> | undefined;
  const watch = (data: Buffer) => {
    if (data.includes(trigger)) stall ??= sleep(stallMs);
  };
  const server = createServer({ noDelay: true }, (client) => {
    const redis = connect(target);
    for (const socket of [client, redis]) socket.on("error", () => {});
    client.on("data", (data: Buffer) => {
      watch(data);
      if (dropsEvents && /xread[^]*:events/i.test(data.toString())) client.destroy();
      else void Promise.resolve(stall).then(() => redis.write(data));
    });
    client.on("close", () => void Promise.resolve(stall).then(() => redis.resume().end()));
    redis.on("data", watch).pipe(client);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  url.port = String((server.address() as AddressInfo).port);
  return { url: url.href, hasStalled: () => stall !== undefined };
}

test("delivers --out after a win on another host", async () => {
  const hostDir = tempDirectory();
  const { delivered } = await start({ hostUrl: redisUrl(), hostDir });
  expect((await delivered()).file).toContain(hostDir);
});

for (const [rows, tier] of byTier(["at the write"], ["from the start"]))
  test.each(rows)("delivers if the winner's directory is unusable %s", tier, async (when) => {
    const hostDir = tempDirectory();
    const name = freshRun();
    if (when === "from the start") writeFileSync(join(hostDir, name), "");
    else mkdirSync(join(hostDir, name, "secret.txt"), { recursive: true });
    const { file, stderr } = await (
      await start({ hostUrl: redisUrl(), hostDir, name })
    ).delivered();
    expect(file).toBeNull();
    expect(stderr).toContain("the coordinator writes the result instead");
    expect(stderr).not.toContain("did not arrive");
    expect(stderr.includes("check --runs-dir")).toBe(when === "from the start");
  });

// Opening a named pipe that has no writer blocks, as opening a file on a lost network drive does.
test("delivers if the winner's disk hangs", REQUIRES_POSIX, async () => {
  const hostDir = tempDirectory();
  const name = freshRun();
  mkdirSync(join(hostDir, name));
  execFileSync("mkfifo", ["-m", "600", join(hostDir, name, "secret.txt")]);
  const { host, delivered } = await start({ hostUrl: redisUrl(), hostDir, name });
  const { stderr } = await delivered();
  expect(stderr).toContain("the disk has not responded for 10 s");
  expect(stderr).not.toContain("did not arrive");
  expect((await host!.finished).code).toBe(0);
});

for (const [rows, tier] of byTier([1], [2]))
  test.each(rows)(
    "four robots in groups of %i exchange 1 MB at 5 Mbit/s without repeating themselves",
    tier,
    async (size) => {
      using link = await slowLink(redisUrl(), 5);
      const robots = `--robots 4 --robots-per-process ${size} --copies 1 --wait-for-all`;
      const { delivered } = await start({ hostUrl: link.url, bytes: 1e6, robots });
      expect(await delivered()).toMatchObject({ robotsComplete: 4, restarts: 0 });
      // Each robot needs the file once. The rest allows for duplicates and for polling.
      expect(link.bytes.down).toBeLessThan(2 * 4e6);
    },
  );

test("a share that takes longer than any command may crosses the link once in each direction", async () => {
  using link = await slowLink(redisUrl(), 20);
  const { restarts, stderr } = await (await start({ url: link.url, bytes: 9e6 })).delivered();
  expect(restarts).toBe(0);
  expect(stderr).toMatch(/storing the shares in Redis: \d+% of 9\.\d+ MB/);
  expect(Math.max(link.bytes.up, link.bytes.down)).toBeLessThan(12e6);
});

test.each(["robot", "host", "coordinator"])(
  "leaves no secret in Redis if the %s dies during the upload",
  LONG,
  async (victim) => {
    using link = await slowLink(redisUrl(), 5);
    const { store, run, host, delivered } = await start({ hostUrl: link.url, bytes: 4e6 });
    await eventually(async () => (await store.result.count()) > 200);
    const robot = await store.roster.get(r1);
    process.kill({ robot, host, coordinator: run }[victim]!.pid, "SIGKILL");
    if (victim === "coordinator")
      await eventually(() => host!.stderr().includes("for a coordinator"));
    else await delivered();
    expect((await store.poll()).state).toBe("won");
    // Without a coordinator, the result waits for a replacement until it expires.
    if (victim === "coordinator")
      await endRun(store, { cause: "stopped", reason: "stopped by the test" });
    expect(await store.redis.exists(store.keys.result, store.keys.shares)).toBe(0);
  },
);

test("another host completes the upload of a winner whose host is stopped", LONG, async () => {
  using link = await slowLink(redisUrl(), 5);
  const { store, host, delivered } = await start({ hostUrl: link.url, bytes: 4e6 });
  await eventually(async () => (await store.roster.get(r1)) !== undefined);
  startHearsay(["host", store.run, "--runs-dir", tempDirectory(), "--redis", redisUrl()]);
  await eventually(async () => (await store.result.count()) > 200);
  host!.process.kill("SIGTERM");
  expect(await delivered()).toMatchObject({ claims: 1, restarts: 1 });
});

const WON = "\r\nwon\r\n";

test("reports a win if no event arrives and Redis stalls after the outcome was read", async () => {
  const { url, hasStalled } = await stallAt(WON, 3000, true);
  await (await start({ url, hostUrl: redisUrl() })).delivered();
  expect(hasStalled()).toBe(true);
});

const RUN_PHASES = [
  "",
  "MULTI",
  "{coordinator}",
  "hearsay-watch",
  "dealing",
  "r1/9",
  "hearsay-host",
  "hearsay-bullmq",
  "hearsay-r1",
  "claimant",
  WON,
];
const HOST_PHASES = [
  "",
  "hearsay-cli",
  "MULTI",
  "hearsay-host",
  ":generations",
  "r1/9",
  "secret.txt/9",
  WON,
];

type Stall = [command: string, stallMs: number, trigger: string];

const LONG_STALLS = [
  ...RUN_PHASES.map((trigger): Stall => ["run", 20_000, trigger]),
  ...HOST_PHASES.map((trigger): Stall => ["host", 20_000, trigger]),
];

for (const [rows, tier] of byTier<Stall>([["run", 3000, "dealing"]], ...everyNth(6, LONG_STALLS)))
  test.each(rows)(
    "%s survives a stall of %i ms at the first %j",
    tier,
    async (command, stallMs, trigger) => {
      const { url, hasStalled } = await stallAt(trigger, stallMs);
      const { host, delivered } = await start(command === "run" ? { url } : { hostUrl: url });
      await delivered();
      expect((await host?.finished)?.code ?? 0, host?.stderr()).toBe(0);
      expect(hasStalled()).toBe(true);
    },
  );
