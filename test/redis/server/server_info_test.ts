/** Tests how INFO replies are read, including those of managed services that omit fields. */
import { Redis } from "ioredis";
import { expect, test, vi } from "vitest";

import { Prober } from "../../../redis/server/probe.ts";
import {
  checkRequirements,
  runRequirements,
} from "../../../coordinator/lifecycle/redis_requirements.ts";
import { fetchInfo, type RedisInfo } from "../../../redis/server/server_info.ts";
import { freshRun } from "../../support/redis.ts";

const run = freshRun();
/** A client that never connects, because the tests supply its replies. */
const redis = new Redis({ lazyConnect: true });

function infoOf(fields: string): Promise<RedisInfo> {
  const text = `redis_version:7.0.0 ${fields}`.replaceAll(" ", "\r\n");
  vi.spyOn(redis, "info").mockResolvedValue(text);
  return fetchInfo(redis);
}

test.for<[string, Partial<RedisInfo>]>([
  ["hz:unknown", { hz: undefined, clients: undefined, mode: "standalone" }],
  ["connected_clients:5 connected_slaves:2", { clients: 6 }],
  ["role:master", { replica: undefined }],
  [
    "role:slave slave_read_only:0 master_host:a master_port:1",
    { replica: { primary: "a:1", mayBeWritable: true } },
  ],
  [
    "role:slave slave_read_only:1 master_host:a master_port:1",
    { replica: { primary: "a:1", mayBeWritable: false } },
  ],
  ["role:replica", { replica: { primary: undefined, mayBeWritable: true } }],
  ["cluster_enabled:1 redis_mode:standalone", { mode: "cluster" }],
])("reads %s", async ([fields, expected]) => {
  expect(await infoOf(fields)).toMatchObject(expected);
});

test("rejects a server that is loading, has no version or fails", async () => {
  await expect(infoOf("loading:1")).rejects.toThrow("still loading");
  vi.spyOn(redis, "info").mockResolvedValueOnce("").mockRejectedValue(new Error("broken"));
  await expect(fetchInfo(redis)).rejects.toThrow("does not speak");
  await expect(fetchInfo(redis)).rejects.toThrow("broken");
});

test.for([
  "maxclients:1",
  "connected_clients:9",
  "maxmemory:1 maxmemory_policy:noeviction",
  "maxmemory:1 used_memory:9 maxmemory_policy:allkeys-lru",
])("infers no shortage from %s", async (fields) => {
  vi.spyOn(redis, "call").mockRejectedValue(new Error("next check"));
  vi.spyOn(Prober.prototype, "visitPrimaries").mockImplementation(async (visit) =>
    visit(redis, await infoOf(fields)),
  );
  await expect(checkRequirements("redis://a", { run })).rejects.toThrow("next check");
});

test.for([
  ["bullmq", 18],
  ["timer", 14],
] as const)("three robots with %s ticks need %i connections", ([ticks, connections]) => {
  const size = { run, robots: 3, copies: 2, secret: new Uint8Array(10), ticks };
  expect(runRequirements(size)).toEqual({ run, connections, bytes: 20, isSecretHidden: true });
});
