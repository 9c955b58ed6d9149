import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";

import { type FindOptions, findRedis, type FoundRedis } from "../../../redis/server/find.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { close, connect, whenReady } from "../../../redis/connect.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";
import { startCluster } from "../../support/redis_topologies.ts";
import { openRedis, redisBinary, redisUrl, startRedis } from "../../support/redis.ts";

const NOWHERE = "redis://:hunter2@127.0.0.1:1";
/** An environment whose PATH has no Redis server, apt-get or docker. */
const NO_PATH = { PATH: "/nonexistent" };

/**
 * Calls `findRedis` and stops the resulting server when the test ends. With the default options,
 * the search finds no server.
 */
async function find(options: Partial<FindOptions>): Promise<FoundRedis> {
  const directory = options.cacheDir ?? (await temporaryDirectory());
  const found = await findRedis({
    env: NO_PATH,
    log: () => {},
    localUrl: "redis://127.0.0.1:1",
    ...options,
    cacheDir: directory,
  });
  onTestFinished(found.stop);
  return found;
}

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-test-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Creates a directory containing a script called `name` that runs the real redis-server binary. */
async function directoryWithServer(name: string): Promise<string> {
  const directory = await temporaryDirectory();
  const { path, libraryPath = "" } = redisBinary();
  const script = `#!/bin/sh\nLD_LIBRARY_PATH="${libraryPath}" exec "${path}" "$@"\n`;
  await writeFile(join(directory, name), script);
  await chmod(join(directory, name), 0o755);
  return directory;
}

describe("findRedis with a configured URL", () => {
  it("prefers --redis, then HEARSAY_REDIS, then REDIS_URL", async () => {
    const env = { ...NO_PATH, HEARSAY_REDIS: redisUrl(), REDIS_URL: NOWHERE };
    expect(await find({ env })).toMatchObject({ url: redisUrl(), private: false, warnings: [] });
    expect((await find({ env: { ...NO_PATH, REDIS_URL: redisUrl() } })).url).toBe(redisUrl());
    await expect(find({ env, url: NOWHERE })).rejects.toThrow("connection refused");
  });

  it("returns a cluster URL that works after the given node dies", async () => {
    const cluster = await startCluster();
    const { url } = await find({ url: `redis://127.0.0.1:${cluster.shardOf("a").primary.port}` });
    await cluster.failover("killed", "a");
    const redis = connect(url, { commandTimeoutMs: BOUNDED_MS });
    onTestFinished(() => close(redis));
    await expect(whenReady(redis, BOUNDED_MS)).resolves.toBeUndefined();
  });

  it("does not fall back to a local server when the Redis URL is unreachable", async () => {
    const env = { PATH: await directoryWithServer("redis-server") };
    const error: unknown = await find({ env, url: NOWHERE }).catch((caught: unknown) => caught);
    expect(error).toBeInstanceOf(UserError);
    expect((error as UserError).message).toMatch(
      /^cannot reach Redis at redis:\/\/127.0.0.1:1: connection refused/,
    );
  });

  it("omits the password from the server description shown to the user", async () => {
    const { url, port } = await startRedis({ password: "hunter2" });
    const found = await find({ url });
    expect(found.url).toBe(url);
    expect(found.source).toMatch(
      new RegExp(`^(Redis|Valkey) [\\d.]+ at redis://127.0.0.1:${port}$`),
    );
  });

  it("uses HEARSAY_REDIS_PASSWORD literally if the URL has no password", async () => {
    const password = ` Zx9%41k://@?password=#"é' `;
    const { url, port } = await startRedis({ password });
    const env = { HEARSAY_REDIS_PASSWORD: password };
    for (const [user, rest] of [
      ["", ""],
      [":@", "/1?x=y"],
      ["default@", "/"],
    ]) {
      const found = await find({ url: `redis://${user}127.0.0.1:${port}${rest}`, env });
      expect(found.source).not.toContain("Zx9");
      const redis = await openRedis(found.url);
      expect(await redis.ping()).toBe("PONG");
    }
    expect((await find({ url, env: { HEARSAY_REDIS_PASSWORD: "other" } })).url).toBe(url);
  });

  it("warns if Redis has a low `hz` setting or is configured to evict keys", async () => {
    const extraArgs = ["--hz", "10", "--maxmemory-policy", "allkeys-lru", "--maxmemory", "9mb"];
    const { url } = await startRedis({ extraArgs });
    const { warnings } = await find({ url });
    expect(warnings).toEqual([
      `Redis at ${url} has hz set to 10, so BullMQ ticks will be late if the gossip interval is below 100 ms; run \`CONFIG SET hz 100\` or use --ticks timer`,
      `Redis at ${url} will evict keys when it reaches its limit of 9437184 bytes (maxmemory-policy allkeys-lru); run \`CONFIG SET maxmemory-policy noeviction\``,
    ]);
  });

  it("stop() leaves an external server running", async () => {
    const { url } = await startRedis();
    await (await find({ url })).stop();
    expect((await find({ url })).url).toBe(url);
  });
});

describe("findRedis with a running local server", () => {
  it("uses the local server", async () => {
    const { url } = await startRedis();
    expect(await find({ localUrl: url })).toMatchObject({ url, private: false });
  });

  it("HEARSAY_REDIS_PRIVATE=1 forces a private Redis server", async () => {
    const { url } = await startRedis();
    const env = { PATH: await directoryWithServer("redis-server"), HEARSAY_REDIS_PRIVATE: "1" };
    const found = await find({ localUrl: url, env });
    expect(found.private).toBe(true);
    expect(found.url).not.toBe(url);
  });

  it("sends the user's own secret to a running server only if the user names it", async () => {
    const url = redisUrl();
    const options = {
      env: { PATH: await directoryWithServer("redis-server") },
      hasOwnSecret: true,
    };
    expect((await find({ ...options, localUrl: url })).private).toBe(true);
    expect((await find({ ...options, url })).url).toBe(url);
  });

  it("starts a private server when the local one requires a password", async () => {
    const { port } = await startRedis({ password: "hunter2" });
    const env = { PATH: await directoryWithServer("redis-server") };
    const found = await find({ localUrl: `redis://127.0.0.1:${port}`, env });
    expect(found.private).toBe(true);
  });
});

describe("findRedis without a running server", () => {
  it.each(["redis-server", "valkey-server"])("starts %s from PATH", async (name) => {
    const directory = await directoryWithServer(name);
    const found = await find({ env: { PATH: `/nonexistent:${directory}` } });
    const { port } = new URL(found.url);
    expect(found.source).toMatch(
      new RegExp(`^private (Redis|Valkey) [\\d.]+ on port ${port} \\(${join(directory, name)}\\)$`),
    );
    expect(found).toMatchObject({ private: true, warnings: [], info: { hz: 100 } });
    await found.stop();
    await expect(find({ url: found.url })).rejects.toThrow("connection refused");
  });
});
