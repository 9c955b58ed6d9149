import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { existsSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { RedisClient } from "../../../redis/client.ts";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import { environmentOf } from "../../../redis/server/binary.ts";
import { cliCommandIn, startPrivateServer } from "../../../redis/server/private_server.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { BOUNDED_MS, eventually } from "../../support/eventually.ts";
import { openRedis, redisBinary, startRedis } from "../../support/redis.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";

const PRIVATE_SERVER = join(import.meta.dirname, "../../../redis/server/private_server.ts");

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-test-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/**
 * Returns the Redis server's working directory. The path also appears in the command line of the
 * guard process that supervises the server.
 */
async function directoryOf(redis: RedisClient): Promise<string> {
  const [, directory] = await redis.config("GET", "dir");
  expect(directory).toContain("hearsay-redis-");
  return directory!;
}

/** Lists the processes whose command line contains `text`. */
function processesMatching(text: string): string[] {
  const all = execFileSync("ps", ["-eo", "pid,args"], { encoding: "utf8" });
  return all.split("\n").filter((line) => line.includes(text));
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

describe("startPrivateServer", () => {
  it("starts a loopback-only server without persistence", async () => {
    const { url, port, pid, info } = await startRedis();
    expect(url).toBe(`redis://127.0.0.1:${port}`);
    expect(info).toMatchObject({ hz: 100, maxmemoryPolicy: "noeviction", pid });
    const redis = await openRedis(url);
    const settings = await redis.config("GET", "[bas][ipa]*");
    const setting = (name: string): string | undefined => settings[settings.indexOf(name) + 1];
    expect(setting("bind")).toBe("127.0.0.1");
    expect(setting("save")).toBe("");
    expect(setting("appendonly")).toBe("no");
  });

  it("servers started concurrently use different ports and share no data", async () => {
    const [one, two] = await Promise.all([startRedis(), startRedis()]);
    expect(one.port).not.toBe(two.port);
    await (await openRedis(one.url)).set("key", "one");
    expect(await (await openRedis(two.url)).get("key")).toBeNull();
  });

  it("fails with a one-line error when the port is in use, and sends nothing to it", async () => {
    const onConnection = vi.fn<() => void>();
    const taken = createServer(onConnection);
    await new Promise<void>((resolve) => {
      taken.listen(0, "127.0.0.1", resolve);
    });
    onTestFinished(() => void taken.close());
    const { port } = taken.address() as AddressInfo;
    // The delay leaves time for a probe before the server finds that it cannot listen.
    const binary = redisBinary();
    const path = join(await temporaryDirectory(), "redis-server");
    await writeFile(path, `#!/bin/sh\nsleep 0.2\nexec "${binary.path}" "$@"\n`, { mode: 0o755 });
    const start = startPrivateServer({ ...binary, path }, { port, password: "secret" });
    await expect(start).rejects.toThrow(
      new UserError(`cannot start a private Redis server: port ${port} is in use`),
    );
    expect(onConnection).not.toHaveBeenCalled();
  });

  it("does not mistake another Redis on the same port for its own server", async () => {
    const { port } = await startRedis();
    const start = startPrivateServer(redisBinary(), { port });
    await expect(start).rejects.toThrow(`port ${port} is in use`);
  });

  it("retries on another port if the automatically chosen port is already in use", async () => {
    const binary = redisBinary();
    const directory = await temporaryDirectory();
    const path = join(directory, "redis-server");
    const failsOnce = `#!/bin/sh
if mkdir "${directory}/second" 2>/dev/null; then echo "bind: Address already in use"; exit 1; fi
exec "${binary.path}" "$@"
`;
    await writeFile(path, failsOnce);
    await chmod(path, 0o755);
    const server = await startPrivateServer({ ...binary, path });
    onTestFinished(server.stop);
    expect(existsSync(join(directory, "second"))).toBe(true);
    expect(await (await openRedis(server.url)).ping()).toBe("PONG");
  });

  it("reports the last log line when the server fails to start", async () => {
    const start = startPrivateServer(redisBinary(), { extraArgs: ["--no-such-setting", "1"] });
    const error: unknown = await start.catch((caught: unknown) => caught);
    expect(error).toBeInstanceOf(UserError);
    expect((error as UserError).message).toMatch(/^cannot start a private Redis server: .+$/);
  });

  it("keeps data across a restart only when persistence is enabled", async () => {
    const persistence = await temporaryDirectory();
    for (const options of [{}, { persistence }]) {
      const first = await startRedis(options);
      const { url, port } = first;
      await (await openRedis(url)).set("key", "value");
      process.kill(first.pid, "SIGKILL");
      await first.exited;
      await startRedis({ ...options, port });
      const kept = "persistence" in options ? "value" : null;
      expect(await (await openRedis(url)).get("key")).toBe(kept);
    }
  });
});

describe("stop", () => {
  it("stops the server and removes its directory, even if called more than once", async () => {
    const server = await startRedis();
    const directory = await directoryOf(await openRedis(server.url));
    expect(processesMatching(directory)).not.toEqual([]);
    await Promise.all([server.stop(), server.stop()]);
    await server.stop();
    expect(isAlive(server.pid)).toBe(false);
    expect(existsSync(directory)).toBe(false);
    expect(processesMatching(directory)).toEqual([]);
  });

  it("terminates a server that is paused with SIGSTOP", async () => {
    const server = await startRedis();
    process.kill(server.pid, "SIGSTOP");
    const beforeMs = performance.now();
    await server.stop();
    expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
    expect(isAlive(server.pid)).toBe(false);
  });

  it("kills a server that ignores SIGTERM", async () => {
    const binary = redisBinary();
    const path = join(await temporaryDirectory(), "redis-server");
    // Run Redis as a child of a shell that ignores SIGTERM. Using `exec` would not work, because
    // Redis installs its own SIGTERM handler.
    const ignoresSigterm = `#!/bin/sh\ntrap "" TERM\n"${binary.path}" "$@" &\nwhile :; do wait; done\n`;
    await writeFile(path, ignoresSigterm);
    await chmod(path, 0o755);
    const { spawnGuarded } = await import("../../../redis/server/guard.ts");
    const directory = await temporaryDirectory();
    const guarded = await spawnGuarded({ ...binary, path }, ["--version"], directory);
    await eventually(() => processesMatching(path).length > 0);
    const beforeMs = performance.now();
    await guarded.stop();
    expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
    expect(isAlive(guarded.pid)).toBe(false);
  });

  it("stop() succeeds if the server has already exited and its directory has been removed", async () => {
    const server = await startRedis();
    const directory = await directoryOf(await openRedis(server.url));
    process.kill(server.pid, "SIGKILL");
    await server.exited;
    expect(existsSync(directory)).toBe(false);
    expect(processesMatching(directory)).toEqual([]);
    await server.stop();
  });
});

describe("guard process", () => {
  /** A script that starts a server, prints its PID and URL, and optionally keeps running. */
  const OWNER = `
    import { startPrivateServer } from ${JSON.stringify(PRIVATE_SERVER)};
    const server = await startPrivateServer(JSON.parse(process.argv[1]));
    console.log(JSON.stringify({ pid: server.pid, url: server.url }));
    if (process.argv[2] === "wait") setInterval(() => {}, 1000);
  `;

  async function startOwner(mode: "wait" | "end") {
    const args = ["--input-type=module", "-e", OWNER, JSON.stringify(redisBinary()), mode];
    const owner = spawn(process.execPath, args, {
      stdio: ["ignore", "pipe", "inherit"],
      env: environmentOf({ path: "", origin: "" }),
    });
    onTestFinished(() => void owner.kill("SIGKILL"));
    const [line] = (await once(createInterface({ input: owner.stdout }), "line")) as [string];
    const { pid, url } = JSON.parse(line) as { pid: number; url: string };
    return { owner, pid, url };
  }

  it.each(["SIGKILL", "SIGTERM"] as const)(
    "stops the server when its owner process receives %s",
    async (name) => {
      const { owner, pid, url } = await startOwner("wait");
      const directory = await directoryOf(await openRedis(url));
      expect(isAlive(pid)).toBe(true);
      owner.kill(name);
      await eventually(() => !isAlive(pid));
      await eventually(() => !existsSync(directory));
      await eventually(() => processesMatching(directory).length === 0);
    },
  );

  it("kills a paused server when its owner process receives SIGKILL", async () => {
    const { owner, pid } = await startOwner("wait");
    process.kill(pid, "SIGSTOP");
    owner.kill("SIGKILL");
    await eventually(() => !isAlive(pid));
    expect(owner.killed).toBe(true);
  });

  it("does not keep the parent process alive if stop() is never called", async () => {
    const { owner, pid } = await startOwner("end");
    if (owner.exitCode === null) await once(owner, "exit");
    expect(owner.exitCode).toBe(0);
    await eventually(() => !isAlive(pid));
  });

  it("starts the server in a separate process group so that Ctrl-C does not kill it", async () => {
    const { pid } = await startRedis();
    const [own, servers] = [process.pid, pid].map((id) =>
      execFileSync("ps", ["-o", "pgid=", "-p", String(id)], { encoding: "utf8" }).trim(),
    );
    expect(servers).not.toBe(own);
  });
});

it("does not suggest a redis-cli script in another user's directory", REQUIRES_POSIX, async () => {
  const directory = await temporaryDirectory();
  await writeFile(join(directory, "redis-cli"), "");
  expect(cliCommandIn(directory)).toContain(directory);
  const otherUser = process.geteuid!() + 1;
  const geteuid = vi.spyOn(process, "geteuid").mockReturnValue(otherUser);
  onTestFinished(() => geteuid.mockRestore());
  expect(cliCommandIn(directory)).toBeUndefined();
});
