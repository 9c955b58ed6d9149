/** Tests that the Redis requirements check reports one-line errors and never modifies data. */
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { pipeline } from "node:stream";
import { expect, onTestFinished, test } from "vitest";

import { connect, whenReady } from "../../../redis/connect.ts";
import { KEY_PERMISSIONS } from "../../../robots/redis/keys.ts";
import { checkRequirements } from "../../../coordinator/lifecycle/redis_requirements.ts";
import { RedisRejectedError, RedisStalledError } from "../../../redis/errors.ts";
import { eventually } from "../../support/eventually.ts";
import { freshRun, openRedis, startRedis } from "../../support/redis.ts";

const run = freshRun();
const KEYS = Object.values(KEY_PERMISSIONS);

/** The expected error when maxclients is 20 and one connection is in use. */
const connectionsError = (needed: number): string =>
  `${needed} connections are needed, but maxclients is 20 with 1 in use; use fewer robots or raise maxclients`;

/** Builds redis-server arguments that define an ACL user. */
const user = (name: string, ...rules: string[]): string[] => [
  "--user",
  name,
  "on",
  ">hunter2",
  ...rules,
];

/** Asserts that `checkRequirements` rejects the Redis server, and returns the reason. */
async function failureReason(url: string, needs: object = {}): Promise<string> {
  const error: unknown = await checkRequirements(url, { run, ...needs }).catch(
    (caught: unknown) => caught,
  );
  expect(error).toBeInstanceOf(RedisRejectedError);
  const { message } = error as RedisRejectedError;
  expect(message).not.toMatch(/\n|hunter2/);
  return message.replace(/^cannot use Redis at \S+: /, "");
}

test("passes without writing any keys when all requirements are met", async () => {
  const { url } = await startRedis();
  await checkRequirements(url, { run, connections: 100, bytes: 1e9 });
  const redis = await openRedis(url);
  expect(await redis.dbsize()).toBe(0);
});

test("reports a server that has just gone as an outage, which callers wait out", async () => {
  const { url, stop } = await startRedis();
  await stop();
  await expect(checkRequirements(url, { run })).rejects.toBeInstanceOf(RedisStalledError);
});

test("fails if the server's maxclients limit is too low", async () => {
  const { url, port } = await startRedis({ extraArgs: ["--maxclients", "20"] });
  const other = connectTcp(port, "127.0.0.1");
  onTestFinished(() => void other.destroy());
  await eventually(
    async () => (await failureReason(url, { connections: 99 })) === connectionsError(99),
  );
  expect(await failureReason(url, { connections: 20 })).toBe(connectionsError(20));
  await eventually(async () => {
    await checkRequirements(url, { run, connections: 19 });
    return true;
  });
});

test("reports a server that has reached maxclients", async () => {
  const { url } = await startRedis({ extraArgs: ["--maxclients", "1"] });
  // This client retries until it occupies the only connection that the server allows.
  const other = connect(url);
  onTestFinished(() => other.disconnect());
  await whenReady(other, 10_000);
  expect(await failureReason(url)).toBe("the connection limit (maxclients) has been reached");
});

test("uses ACL syntax to list the missing permissions for commands and keys", async () => {
  const { port } = await startRedis({
    extraArgs: [
      ...user("mute", ...KEYS, "+@all", "-@scripting", "-xadd"),
      ...user("narrow", KEY_PERMISSIONS.own, "+@all", "-@dangerous"),
      ...user("minimal", "+multi", "+discard", "+hello"),
    ],
  });
  const as = (name: string): string => `redis://${name}:hunter2@127.0.0.1:${port}`;
  expect(await failureReason(as("mute"))).toMatch(
    /^permission denied for 3 of the \d+ commands that a run needs; the user's ACL lacks \+eval \+evalsha \+xadd$/,
  );
  expect(await failureReason(as("narrow"))).toBe(
    `permission denied for the keys that a run needs; the user's ACL lacks ${KEY_PERMISSIONS.bullmq}`,
  );
  expect(await failureReason(as("minimal"))).toMatch(
    /permission denied for (\d+) of the \1 .* and \d+ more$/,
  );
});

test("fails if the run needs more memory than maxmemory allows", async () => {
  const { url } = await startRedis({ extraArgs: ["--maxmemory", "50mb"] });
  await checkRequirements(url, { run, bytes: 1e6 });
  expect(await failureReason(url, { bytes: 1e8 })).toMatch(
    /^\d+ of 52428800 bytes \(maxmemory\) are in use, and the run needs 100000000 more bytes$/,
  );
});

test("detects that Redis is out of memory even when INFO is denied", async () => {
  const extraArgs = [
    "--maxmemory",
    "1",
    "--user",
    "eve",
    "on",
    ">hunter2",
    ...KEYS,
    "+@all",
    "-info",
  ];
  const { port } = await startRedis({ extraArgs });
  const url = `redis://eve:hunter2@127.0.0.1:${port}`;
  expect(await failureReason(url)).toBe("out of memory (maxmemory)");
});

test("accepts an address that fails over during the check", async () => {
  const servers = await Promise.all([startRedis(), startRedis()]);
  await (await openRedis(servers[0].url)).replicaof("127.0.0.1", 1);
  const proxy = createServer((client) => {
    const { port } = new URL(servers.shift()!.url);
    pipeline(client, connectTcp(Number(port), "127.0.0.1"), client, () => {});
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  const url = `redis://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  await expect(checkRequirements(url, { run })).resolves.toBeUndefined();
});

test("rejects a read-only replica and names its primary", async () => {
  // Replicating the shared server would make the runs of other tests wait for a replica.
  const port = String((await startRedis()).port);
  const { url } = await startRedis({ extraArgs: ["--replicaof", "127.0.0.1", port] });
  expect(await failureReason(url)).toBe(
    `the server is a read-only replica; use its primary, 127.0.0.1:${port}`,
  );
});
