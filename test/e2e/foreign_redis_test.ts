/**
 * Tests that a run on a restricted external Redis server either succeeds or fails early with a
 * one-line error.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { expect, onTestFinished, test } from "vitest";

import { CommandReader } from "../../workbench/programs/redis/resp.ts";
import { hashSlot } from "../../redis/client.ts";
import { connect, whenReady } from "../../redis/connect.ts";
import { runKeys } from "../../robots/redis/keys.ts";
import { requiredCommands } from "../../coordinator/lifecycle/redis_requirements.ts";
import type { PrivateServer } from "../../redis/server/private_server.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, hearsay, type Running, startHearsay } from "../support/hearsay.ts";
import { freshRun, startRedis } from "../support/redis.ts";
import { byTier } from "../support/runs.ts";
import { hearsayInProcess } from "../cli/in_process.ts";

const TEST_TIMEOUT_MS = 120_000;

/**
 * Timeout for the whole run. The run should detect that Redis is rejecting requests long before
 * this expires.
 */
const RUN_TIMEOUT_MS = 90_000;

/** Sends one command to the server on a new connection. */
async function sendCommand(
  { url }: PrivateServer,
  ...command: [string, ...string[]]
): Promise<unknown> {
  const redis = connect(url);
  try {
    await whenReady(redis, 10_000);
    return await redis.call(...command);
  } finally {
    redis.disconnect();
  }
}

/** Returns the commands and keys that the server's ACL has denied, except optional commands. */
async function deniedRequests(server: PrivateServer): Promise<string[]> {
  // Clients try CLIENT SETNAME and, since Redis 7.2, SETINFO, but do not depend on them.
  const optional = new Set(["client|setname", "client|setinfo"]);
  const entries = (await sendCommand(server, "ACL", "LOG")) as string[][];
  return entries
    .map((fields) => fields[fields.indexOf("object") + 1]!)
    .filter((name) => !optional.has(name));
}

const args = (url: string, ...more: string[]): string[] => {
  const locationArgs = ["--run", freshRun(), "--runs-dir", tempDirectory(), "--redis", url];
  return [
    "run",
    ...locationArgs,
    "--no-live",
    ...(more.includes("--robots") ? [] : ["--robots", "3"]),
    "--timeout",
    `${RUN_TIMEOUT_MS}ms`,
    ...more,
  ];
};

/** Starts a run and waits until its robots have converged and are in their quiet period. */
async function startConvergedRun(url: string): Promise<Running> {
  const running = startHearsay(args(url, "--quiet-period", `${RUN_TIMEOUT_MS}ms`));
  await eventually(() => running.stdout().includes("3 of 3 robots know every word"));
  return running;
}

test(
  "a run succeeds with a minimal Redis ACL and a low maxclients limit",
  { timeout: TEST_TIMEOUT_MS },
  async () => {
    // Allow four connections for the coordinator, eight for its host and two for each robot.
    const extraArgs = ["--maxclients", "18", "--maxmemory", "1gb"];
    const server = await startRedis({
      extraArgs: [...extraArgs, "--maxmemory-policy", "allkeys-lru"],
    });
    const commands = requiredCommands(runKeys(freshRun())).map(([name]) => `+${name}`);
    const rules = ["on", ">hunter2", "~hearsay:*", "~{hearsay:*", "+hello", "+info"];
    const transaction = ["+multi", "+exec", "+discard"];
    await sendCommand(server, "ACL", "SETUSER", "eve", ...rules, ...transaction, ...commands);
    const url = server.url.replace("//", "//eve:hunter2@");

    const refused = await hearsayInProcess(args(url, "--robots", "4"));
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(
      /^hearsay: cannot use Redis at \S+: 20 connections are needed, but maxclients is 18.*\n$/,
    );

    const { code, stdout, stderr } = await hearsay(args(url));
    expect(code, stderr).toBe(0);
    expect(`${stdout}${stderr}`.match(/allkeys-lru/g)).toHaveLength(1);
    expect(await deniedRequests(server)).toEqual([]);

    // The exception for optional commands must not hide any other CLIENT subcommand.
    await expect(sendCommand({ ...server, url }, "CLIENT", "GETNAME")).rejects.toThrow("NOPERM");
    expect(await deniedRequests(server)).toEqual(["client|getname"]);
  },
);

// A sharded service behind one endpoint looks like a single server, but answers CROSSSLOT.
test("the keys of every script share a hash slot, even if Redis is not a cluster", async () => {
  const { port } = await startRedis();
  const keyLists: string[][] = [];
  const proxy = createServer({ noDelay: true }, (client) => {
    const reader = new CommandReader();
    pipeline(
      client,
      createConnection({ port, host: "127.0.0.1", noDelay: true }),
      client,
      () => {},
    );
    client.on("data", (data: Buffer) => {
      for (const [name, , keyCount, ...rest] of reader.read(data))
        if (/^eval/i.test(name!)) keyLists.push(rest.slice(0, Number(keyCount)));
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  const url = `redis://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const { code, stderr } = await hearsay(args(url, "--secret", "a b c d", "--quiet-period", "0"));
  expect(code, stderr).toBe(0);
  expect(keyLists).not.toEqual([]);
  expect(keyLists.filter((keys) => new Set(keys.map(hashSlot)).size > 1)).toEqual([]);
});

test("the ACL documented in docs/robots/redis.md suffices, and protects other applications", async () => {
  const page = readFileSync(join(import.meta.dirname, "../../docs/robots/redis.md"), "utf8");
  const [, rules = ""] = /^ACL SETUSER hearsay (.*)$/m.exec(page) ?? [];
  const server = await startRedis();
  const words = rules.replaceAll("'", "").split(" ");
  await sendCommand(server, "ACL", "SETUSER", "hearsay", ...words, ">hunter2");
  const url = server.url.replace("//", "//hearsay:hunter2@");
  const run = freshRun();
  const { code, stderr } = await hearsay(args(url, "--run", run, "--quiet-period", "0"));
  expect(code, stderr).toBe(0);
  for (const command of ["status", "inspect", "clean"])
    expect(await hearsayInProcess([command, run, "--redis", url])).toMatchObject({ code: 0 });

  const lines = ["GET a", "SCAN 0", "RANDOMKEY", "KEYS *", "SCRIPT FLUSH", "FUNCTION FLUSH"];
  // Tracking would report the name of every key that changes.
  lines.push("CLIENT TRACKING ON BCAST");
  for (const line of lines) {
    const command = line.split(" ") as [string, ...string[]];
    // Redis 6.2 has no functions.
    await expect
      .soft(sendCommand({ ...server, url }, ...command), line)
      .rejects.toThrow(/NOPERM|unknown command/);
  }
});

for (const [rows, tier] of byTier<[string, [string, ...string[]], RegExp]>(
  [
    [
      "Redis runs out of memory",
      ["CONFIG", "SET", "maxmemory", "1"],
      /bytes \(maxmemory\) are in use/,
    ],
  ],
  [["the Redis user is deleted", ["ACL", "DELUSER", "eve"], /invalid user name or password/]],
))
  test.each(rows)(
    "an active run fails well before its timeout when %s",
    { ...tier, timeout: TEST_TIMEOUT_MS },
    async (_, command, reason) => {
      const server = await startRedis();
      await sendCommand(server, "ACL", "SETUSER", "eve", "on", ">hunter2", "~*", "+@all");
      const running = await startConvergedRun(server.url.replace("//", "//eve:hunter2@"));
      const beforeMs = performance.now();
      await sendCommand(server, ...command);
      const { code, stderr } = await running.finished;
      expect(performance.now() - beforeMs).toBeLessThan(RUN_TIMEOUT_MS / 2);
      expect(code).toBe(1);
      expect(stderr.trim().split("\n").at(-1)).toMatch(reason);
    },
  );
