/**
 * Locates a Redis server executable on this machine.
 *
 * @module
 */
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";

import { findOnPath, isExecutable } from "../../lib/platform/executable.ts";
import { REDIS_VERSION_MIN } from "../errors.ts";
import { atLeast } from "./server_info.ts";
import { runTool } from "./tool.ts";

export interface RedisBinary {
  readonly path: string;
  /** LD_LIBRARY_PATH for the shared libraries bundled with the executable, if any. */
  readonly libraryPath?: string;
  /** Where the executable came from, for display: its path, or the source that provided it. */
  readonly origin: string;
}

/**
 * Executable names in order of preference. Valkey comes first because Linux distributions actively
 * maintain it.
 */
const EXECUTABLE_NAMES = ["valkey-server", "redis-server"];
/** Timeout for `--version`. It takes milliseconds, unless macOS first scans a new executable. */
const VERSION_TIMEOUT_MS = 10_000;

/** Error for a server executable that is older than hearsay supports. */
export class OldRedisError extends Error {}

/** Lists every valkey-server on `env.PATH`, then every redis-server, without duplicates. */
export function redisOnPath(env: NodeJS.ProcessEnv): string[] {
  const directories = (env["PATH"] ?? "").split(delimiter);
  const paths = EXECUTABLE_NAMES.flatMap((name) =>
    directories.flatMap((PATH) => findOnPath(name, { PATH }) ?? []),
  );
  const targets = paths.map((path) => realpathSync(path));
  return paths.filter((_, i) => targets.indexOf(targets[i]!) === i).map((path) => resolve(path));
}

/** Returns the server executable that a package manager or a build has put under `root`, if any. */
export function findInstalledRedis(root: string, origin: string): RedisBinary | undefined {
  const path = EXECUTABLE_NAMES.flatMap((name) => [
    join(root, "usr/bin", name),
    join(root, "bin", name),
  ]).find((each) => isExecutable(each));
  if (path === undefined) return undefined;
  const libraryPath = libraryDirectories(root).join(":");
  return { path, origin, ...(libraryPath !== "" && { libraryPath }) };
}

/** Returns the command-line client next to `binary` or on PATH, if there is one. */
export function cliOf(binary: RedisBinary): string | undefined {
  const PATH = [dirname(binary.path), process.env["PATH"]].join(delimiter);
  return findOnPath("redis-cli", { PATH }) ?? findOnPath("valkey-cli", { PATH });
}

/**
 * Returns `binary` after checking its version.
 *
 * @throws OldRedisError if it is too old, or Error if it does not run.
 */
export async function requireVersion(binary: RedisBinary): Promise<RedisBinary> {
  const options = { env: environmentOf(binary), stallMs: VERSION_TIMEOUT_MS };
  const version = /\bv=(\d[\d.]*)/.exec(await runTool(binary.path, ["--version"], options))?.[1];
  if (version === undefined) throw new Error(`${binary.path} reports no version`);
  if (atLeast(version, REDIS_VERSION_MIN)) return binary;
  throw new OldRedisError(`Redis ${version} is older than ${REDIS_VERSION_MIN}`);
}

export function environmentOf({ libraryPath }: RedisBinary): NodeJS.ProcessEnv {
  // Redis 7.2 and later exit if the environment names a locale that is not installed.
  return { ...process.env, LC_ALL: "C", ...(libraryPath && { LD_LIBRARY_PATH: libraryPath }) };
}

/** Lists the multiarch library directories under `root`, such as `usr/lib/aarch64-linux-gnu`. */
export function libraryDirectories(root: string): string[] {
  return ["usr/lib", "lib"]
    .map((directory) => join(root, directory))
    .filter((directory) => existsSync(directory))
    .flatMap((directory) => readdirSync(directory).map((name) => join(directory, name)))
    .filter((directory) => /-linux-gnu\w*$/.test(directory));
}
