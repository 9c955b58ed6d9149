/**
 * A Redis server from the distribution's packages, for machines without one.
 *
 * @module
 */
import { join } from "node:path";

import { redisBelow, versionOf, type RedisBinary } from "./binary.ts";
import { unpackProgram } from "./debian_packages.ts";

/** Where {@linkcode unpackRedis} puts the server, for later runs. */
export function cachedRedis(cacheDir: string): RedisBinary | undefined {
  return redisBelow(join(cacheDir, "redis"), "unpacked from the distribution's packages");
}

/**
 * Downloads and unpacks a server into `cacheDir`/redis.
 *
 * @throws Error (one line) when this is no Debian, the archives cannot be reached or the server
 * does not run here.
 */
export async function unpackRedis(
  cacheDir: string,
  log: (line: string) => void,
  env: NodeJS.ProcessEnv = process.env,
): Promise<RedisBinary> {
  log("No Redis here: unpacking one from the distribution's packages (nothing is installed)…");
  // Debian has the first, and newer releases have both.
  const packages = [["redis-server"], ["valkey-server"]];
  await unpackProgram({ cacheDir, directoryName: "redis", packages, runs }, env);
  return cachedRedis(cacheDir)!;
}

async function runs(root: string): Promise<boolean> {
  const binary = redisBelow(root, "");
  return binary !== undefined && (await versionOf(binary)) !== undefined;
}
