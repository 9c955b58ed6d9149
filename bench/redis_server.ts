/**
 * Starts Redis for the benchmarks.
 *
 * @module
 */
import { join } from "node:path";
import { findRedis, type FoundRedis } from "../redis/server/find.ts";

/** Starts a private server that exits with this process, even if another one is configured. */
export function startRedis(): Promise<FoundRedis> {
  return findRedis({
    env: { ...process.env, HEARSAY_REDIS_PRIVATE: "1", HEARSAY_REDIS: "", REDIS_URL: "" },
    cacheDir: join(import.meta.dirname, "..", ".cache"),
    prefersExecutable: true,
    log: (line) => process.stderr.write(`${line}\n`),
  });
}
