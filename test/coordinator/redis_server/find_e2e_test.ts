import { execFileSync } from "node:child_process";
import { chmod, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { connect as connectTcp } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";

import { redisOnPath, versionOf } from "../../../coordinator/redis_server/binary.ts";
import {
  type FindOptions,
  findRedis,
  type FoundRedis,
} from "../../../coordinator/redis_server/find.ts";
import { noRedisMessage } from "../../../coordinator/redis_server/no_redis.ts";
import { cachedRedis, unpackRedis } from "../../../coordinator/redis_server/unpack.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";
import { startCluster } from "../../support/redis_topologies.ts";
import { cacheDir, openRedis, redisBinary, redisUrl, startRedis } from "../../support/redis.ts";
import { IS_LONG } from "../../support/runs.ts";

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
    expect(found.source).toMatch(new RegExp(`^Redis [\\d.]+ at redis://127.0.0.1:${port}$`));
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
      new RegExp(`^private Redis [\\d.]+ on port ${port} \\(${join(directory, name)}\\)$`),
    );
    expect(found).toMatchObject({ private: true, warnings: [], info: { hz: 100 } });
    await found.stop();
    await expect(find({ url: found.url })).rejects.toThrow("connection refused");
  });

  it("prefers valkey-server when redis-server is also on PATH", async () => {
    const [redis, valkey] = [
      await directoryWithServer("redis-server"),
      await directoryWithServer("valkey-server"),
    ];
    expect(redisOnPath({ PATH: `${redis}:${valkey}` })?.path).toBe(join(valkey, "valkey-server"));
  });

  it.skipIf(cachedRedis(cacheDir) === undefined)(
    "starts the cached redis-server binary",
    async () => {
      const { source } = await find({ cacheDir });
      expect(source).toMatch(/^private Redis .* \(unpacked from the distribution's packages\)$/);
    },
  );

  it("throws a one-line error with an install hint and the reason each Redis lookup failed", async () => {
    const directory = await temporaryDirectory();
    await mkdir(join(directory, "redis/usr/bin"), { recursive: true });
    const broken = join(directory, "redis/usr/bin/redis-server");
    await writeFile(broken, "#!/bin/sh\necho cannot open shared object file\nexit 127\n");
    await chmod(broken, 0o755);
    const error: unknown = await find({ cacheDir: directory }).catch((caught: unknown) => caught);
    expect(error).toBeInstanceOf(UserError);
    const { message, exitCode } = error as UserError;
    expect(exitCode).toBe(1);
    expect(message).not.toContain("\n");
    expect(message).toMatch(
      /^cannot find or start a Redis server \(version 6.2 or later\): install /,
    );
    for (const reason of [
      "127.0.0.1:6379: cannot reach Redis at redis://127.0.0.1:1: connection refused",
      "PATH: no server executable found",
      "cache: cannot start a private Redis server: cannot open shared object file",
      "packages: apt-get not found",
      /docker: (docker|docker-compose.yml) not found/,
    ]) {
      expect(message).toMatch(reason);
    }
  });

  it.each([
    ["darwin", "brew", "brew install redis"],
    ["linux", "apt-get", "sudo apt-get install redis-server"],
    ["linux", "dnf", "sudo dnf install valkey"],
    ["linux", "apk", "sudo apk add valkey"],
  ] as const)(
    "suggests an install command for platform %s and package manager %s",
    async (platform, manager, command) => {
      const directory = await temporaryDirectory();
      await writeFile(join(directory, manager), "");
      await chmod(join(directory, manager), 0o755);
      expect(noRedisMessage(["a: b"], { PATH: directory }, platform)).toContain(command);
    },
  );
});

describe("unpackRedis", () => {
  it.runIf(IS_LONG)(
    "concurrent calls safely replace a broken cached redis-server binary",
    async (context) => {
      if (!hasApt()) context.skip("requires apt-get");
      if (!(await isReachable("deb.debian.org", 80)))
        context.skip("requires access to deb.debian.org");
      const directory = await temporaryDirectory();
      await mkdir(join(directory, "redis/usr/bin"), { recursive: true });
      await writeFile(join(directory, "redis/usr/bin/redis-server"), "half a server", {
        mode: 0o755,
      });
      const lines: string[] = [];
      const both = await Promise.all([
        unpackRedis(directory, (line) => lines.push(line)),
        unpackRedis(directory, (line) => lines.push(line)),
      ]);
      expect(lines).toHaveLength(2);
      for (const binary of both) {
        expect(binary).toEqual(cachedRedis(directory));
        expect(await versionOf(binary)).toMatch(/^\d+\.\d+/);
      }
      expect(await readdir(directory)).toEqual(["redis"]);
    },
  );

  it("leaves no partial download when the apt repository is unreachable", async (context) => {
    if (!hasApt()) context.skip("requires apt-get");
    const directory = await temporaryDirectory();
    const proxy = "http://127.0.0.1:1";
    const env = { ...process.env, http_proxy: proxy, https_proxy: proxy };
    await expect(unpackRedis(directory, () => {}, env)).rejects.toThrow(/^apt-get failed: .+$/);
    expect(await readdir(directory)).toEqual([]);
  });
});

function hasApt(): boolean {
  try {
    execFileSync("apt-get", ["--version"], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
}

async function isReachable(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectTcp({ host, port, timeout: 10_000 });
    const settle = (reached: boolean): void => {
      socket.destroy();
      resolve(reached);
    };
    socket.once("connect", () => settle(true));
    socket.once("error", () => settle(false));
    socket.once("timeout", () => settle(false));
  });
}
