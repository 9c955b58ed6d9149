/**
 * Runs Lua scripts.
 *
 * @module
 */
import { createHash } from "node:crypto";
import type { RedisValue } from "ioredis";

import type { RedisClient } from "./client.ts";

/** Runs a script. Its text is sent once per connection, to spare slow links. */
export function runScript(
  redis: RedisClient,
  lua: string,
  keys: readonly string[],
  args: readonly RedisValue[] = [],
): Promise<unknown> {
  const name = `hearsay${createHash("sha1").update(lua).digest("hex")}`;
  if (!(name in redis)) redis.defineCommand(name, { lua });
  const command = Reflect.get(redis, name) as (...args: unknown[]) => Promise<unknown>;
  // ioredis flattens the lists, which may be too long to spread.
  return command.call(redis, keys.length, keys, args);
}
