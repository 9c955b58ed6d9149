/**
 * Downloads Redis from the Linux distribution's package repository. Used when Redis is not
 * installed.
 *
 * @module
 */
import { join } from "node:path";

import { findUnpackedRedis, versionOf, type RedisBinary } from "./binary.ts";
import { unpackProgram } from "./debian_packages.ts";

/** Returns the redis-server binary cached by an earlier {@linkcode unpackRedis} call, if any. */
export function cachedRedis(cacheDir: string): RedisBinary | undefined {
  return findUnpackedRedis(join(cacheDir, "redis"), "unpacked from the distribution's packages");
}

/**
 * Downloads the Redis packages and unpacks them into `<cacheDir>/redis`.
 *
 * @throws Error if apt is missing, the repositories are unreachable, or the binary does not run.
 */
export async function unpackRedis(
  cacheDir: string,
  log: (line: string) => void,
  env: NodeJS.ProcessEnv = process.env,
): Promise<RedisBinary> {
  log(
    "No Redis server found. Downloading your distribution's package (no system-wide installation)…",
  );
  // Older Debian releases provide only redis-server. Newer ones also provide valkey-server.
  const packages = [["redis-server"], ["valkey-server"]];
  await unpackProgram({ cacheDir, directoryName: "redis", packages, runs }, env);
  return cachedRedis(cacheDir)!;
}

async function runs(root: string): Promise<boolean> {
  const binary = findUnpackedRedis(root, "");
  return binary !== undefined && (await versionOf(binary)) !== undefined;
}
