/**
 * Redis test helpers: the shared server, and dedicated servers for destructive tests.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { inject, onTestFinished } from "vitest";

import type { RedisBinary } from "../../redis/server/binary.ts";
import type { RedisClient } from "../../redis/client.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import {
  type PrivateServer,
  type PrivateServerOptions,
  startPrivateServer,
} from "../../redis/server/private_server.ts";
import { BOUNDED_MS } from "./eventually.ts";

/**
 * Returns the URL of the shared server. Use {@linkcode freshRun} in each test, and never call
 * FLUSHALL.
 *
 * @throws Error with installation instructions if this machine has no Redis.
 */
export function redisUrl(): string {
  return sharedRedis().url;
}

/** Returns a unique run name. */
export function freshRun(): RunName {
  const name = `test-${randomBytes(6).toString("hex")}`;
  if (!isRunName(name)) throw new Error(`invalid run name: ${name}`);
  return name;
}

/**
 * Connects a client with which the current test prepares or inspects Redis, and closes it when the
 * test finishes. Unlike a robot, a test does not retry, so the client outwaits a slow server.
 */
export async function openRedis(url = redisUrl()): Promise<RedisClient> {
  const redis = connect(url, { commandTimeoutMs: BOUNDED_MS });
  onTestFinished(() => close(redis));
  await whenReady(redis, BOUNDED_MS);
  return redis;
}

/**
 * Starts a dedicated server that the current test may kill. The server is stopped when the test
 * finishes.
 *
 * @throws Error if called outside a test; use `startPrivateServer(redisBinary())` instead.
 */
export async function startRedis(options: PrivateServerOptions = {}): Promise<PrivateServer> {
  const server = await startPrivateServer(redisBinary(), options);
  onTestFinished(server.stop);
  return server;
}

/** Returns the Redis binary that the global setup found or downloaded. */
export function redisBinary(): RedisBinary {
  const { binary } = sharedRedis();
  if (binary === undefined) {
    throw new Error(
      "this test needs a Redis executable, not a container; see docs/install.md#redis",
    );
  }
  return binary;
}

function sharedRedis(): { url: string; binary: RedisBinary | undefined } {
  const shared = inject("redis");
  if (shared.kind === "missing") throw new Error(shared.message);
  return shared;
}

/** Returns a shell command that runs the Redis executable with the arguments of its script. */
export function redisScript(): string {
  const { path, libraryPath = "" } = redisBinary();
  return `LD_LIBRARY_PATH="${libraryPath}" exec "${path}" "$@"`;
}
