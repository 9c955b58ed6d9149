/**
 * Goal: what a Redis does not give is said before anything begins, in one line, and nothing in it
 * changes for that.
 */
import { connect as connectTcp } from "node:net";
import { expect, onTestFinished, test } from "vitest";

import { connect, whenReady } from "../../../../robots/redis/connect.ts";
import { KEY_PERMISSIONS } from "../../../../robots/redis/keys.ts";
import { checkNeeds } from "../../../../coordinator/run/redis_server/needs.ts";
import { RedisRefusal } from "../../../../robots/redis/refusal.ts";
import { eventually } from "../../../support/eventually.ts";
import { freshRun, redisUrl, startRedis } from "../../../support/redis.ts";

const run = freshRun();
const KEYS = Object.values(KEY_PERMISSIONS);

/** What is said of 20 connections, one of which is taken. */
const lack = (needed: number): string =>
  `${needed} connections are needed, and it allows 20 (maxclients), of which 1 are taken; use fewer robots, or raise it`;

/** Arguments of a server that has a user `name`. */
const user = (name: string, ...rules: string[]): string[] => [
  "--user",
  name,
  "on",
  ">hunter2",
  ...rules,
];

/** What is said of the Redis at `url`. */
async function complaint(url: string, needs: object = {}): Promise<string> {
  const error: unknown = await checkNeeds(url, { run, ...needs }).catch(
    (caught: unknown) => caught,
  );
  expect(error).toBeInstanceOf(RedisRefusal);
  const { message } = error as RedisRefusal;
  expect(message).not.toMatch(/\n|hunter2/);
  return message.replace(/^cannot use Redis at \S+: /, "");
}

test("a Redis that gives everything is left as it was", async () => {
  const { url } = await startRedis();
  await checkNeeds(url, { run, connections: 100, bytes: 1e9 });
  const redis = connect(url);
  onTestFinished(() => redis.disconnect());
  await whenReady(redis, 5000);
  expect(await redis.dbsize()).toBe(0);
});

test("connections: as many as are free, and not one more", async () => {
  const { url, port } = await startRedis({ extraArgs: ["--maxclients", "20"] });
  const other = connectTcp(port, "127.0.0.1");
  onTestFinished(() => void other.destroy());
  await eventually(async () => (await complaint(url, { connections: 99 })) === lack(99));
  expect(await complaint(url, { connections: 20 })).toBe(lack(20));
  await eventually(async () => {
    await checkNeeds(url, { run, connections: 19 });
    return true;
  });
});

test("a Redis whose connections are all taken says so", async () => {
  const { url } = await startRedis({ extraArgs: ["--maxclients", "1"] });
  // It tries until the one connection is its own.
  const other = connect(url);
  onTestFinished(() => other.disconnect());
  await whenReady(other, 10_000);
  expect(await complaint(url)).toBe("all connections that it allows (maxclients) are taken");
});

test("commands and keys that the user may not use, by the words of ACL", async () => {
  const { port } = await startRedis({
    extraArgs: [
      ...user("mute", ...KEYS, "+@all", "-@scripting", "-xadd"),
      ...user("narrow", KEY_PERMISSIONS.own, "+@all", "-@dangerous"),
      ...user("nobody", "+multi", "+discard", "+hello"),
    ],
  });
  const as = (name: string): string => `redis://${name}:hunter2@127.0.0.1:${port}`;
  expect(await complaint(as("mute"))).toMatch(
    /^its user may not use 3 of the \d+ commands that a run needs; its ACL lacks \+eval \+evalsha \+xadd$/,
  );
  expect(await complaint(as("narrow"))).toBe(
    `its user may not use the keys that a run needs; its ACL lacks ${KEY_PERMISSIONS.bullmq}`,
  );
  expect(await complaint(as("nobody"))).toMatch(/may not use (\d+) of the \1 .* and \d+ more$/);
});

test("memory: what is to be written must fit", async () => {
  const { url } = await startRedis({ extraArgs: ["--maxmemory", "50mb"] });
  await checkNeeds(url, { run, bytes: 1e6 });
  expect(await complaint(url, { bytes: 1e8 })).toMatch(
    /^\d+ of the 52428800 bytes that it may keep \(maxmemory\) are taken, and 100000000 more are needed$/,
  );
});

test("a full memory is seen also where INFO is not allowed", async () => {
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
  expect(await complaint(url)).toBe("its memory is full (maxmemory)");
});

test("a replica that can only be read names its primary", async () => {
  const { port } = new URL(redisUrl);
  const { url } = await startRedis({ extraArgs: ["--replicaof", "127.0.0.1", port] });
  expect(await complaint(url)).toBe(
    `it is a replica that can only be read: name its primary, 127.0.0.1:${port}`,
  );
});
