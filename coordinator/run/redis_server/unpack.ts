/**
 * Downloads a Redis server from the distribution's packages on machines that have none.
 *
 * @module
 */
import { join } from "node:path";

import { findUnpackedRedis, versionOf, type RedisBinary } from "./binary.ts";
import { unpackProgram } from "./debian_packages.ts";

/** Returns the server cached by an earlier {@linkcode unpackRedis} call, if any. */
export function cachedRedis(cacheDir: string): RedisBinary | undefined {
  return findUnpackedRedis(join(cacheDir, "redis"), "unpacked from the distribution's packages");
}

/**
 * Downloads and unpacks a server into `cacheDir`/redis.
 *
 * @throws Error if apt is missing, the repositories are unreachable or the server does not run.
 */
export async function unpackRedis(
  cacheDir: string,
  log: (line: string) => void,
  env: NodeJS.ProcessEnv = process.env,
): Promise<RedisBinary> {
  log("No Redis found: unpacking one from the distribution's packages (nothing is installed)…");
  // Older Debian releases only have redis-server; newer ones have both.
  const packages = [["redis-server"], ["valkey-server"]];
  await unpackProgram({ cacheDir, directoryName: "redis", packages, runs }, env);
  return cachedRedis(cacheDir)!;
}

async function runs(root: string): Promise<boolean> {
  const binary = findUnpackedRedis(root, "");
  return binary !== undefined && (await versionOf(binary)) !== undefined;
}
