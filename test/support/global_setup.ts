/**
 * Starts a private Redis server shared by the test files. Existing servers are never used, because
 * the tests are destructive.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { TestProject } from "vitest/node";

import type { RedisBinary } from "../../redis/server/binary.ts";
import { findRedis } from "../../redis/server/find.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** The shared Redis server, or the error for the tests that need one. */
    redis:
      | { kind: "running"; url: string; binary: RedisBinary | undefined }
      | { kind: "missing"; message: string };
  }
}

/** Starts the Redis server that the tests share, and returns a function that stops it. */
export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  // Load every command to fill the compile cache. The servers that tests kill never write to that
  // cache, so each of them would otherwise compile its sources again.
  const loadAll = 'import("./cli/main.ts").then((cli) => cli.createProgram())';
  const compiled = promisify(execFile)(process.execPath, ["--eval", loadAll], {
    cwd: join(import.meta.dirname, "../.."),
    env: { NODE_COMPILE_CACHE: ".cache/compile", ...process.env },
  });
  const found = findRedis({
    env: {
      ...process.env,
      HEARSAY_REDIS_PRIVATE: "1",
      HEARSAY_REDIS: undefined,
      REDIS_URL: undefined,
    },
    cacheDir: join(import.meta.dirname, "../../.cache"),
    // End-to-end tests start, pause and kill servers of their own.
    prefersExecutable: project.name !== "smoke",
    log: (line) => console.error(line),
  });
  const [redis] = await Promise.all([found.catch((error: Error) => error), compiled]);
  if (redis instanceof Error) {
    // Throwing here would also cancel the tests that need no Redis.
    project.provide("redis", { kind: "missing", message: redis.message });
    return async () => {};
  }
  project.provide("redis", { kind: "running", url: redis.url, binary: redis.binary });
  return redis.stop;
}
