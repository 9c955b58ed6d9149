/**
 * Locates a Redis server executable on this machine.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { findOnPath, isExecutable } from "../../lib/platform/executable.ts";

export interface RedisBinary {
  readonly path: string;
  /** LD_LIBRARY_PATH for the shared libraries bundled with the executable, if any. */
  readonly libraryPath?: string;
  /** Where the executable came from, for display: its path, or a note that it was unpacked. */
  readonly origin: string;
}

/**
 * Executable names in order of preference. Valkey comes first because Linux distributions actively
 * maintain it.
 */
const EXECUTABLE_NAMES = ["valkey-server", "redis-server"];
/** Timeout for `--version`, which normally takes milliseconds. */
const VERSION_TIMEOUT_MS = 5_000;

/**
 * Searches `env.PATH` for valkey-server, then redis-server. There is no need to look for an `.exe`,
 * because Redis has no native Windows build.
 */
export function redisOnPath(env: NodeJS.ProcessEnv): RedisBinary | undefined {
  const path = EXECUTABLE_NAMES.map((server) => findOnPath(server, env)).find(Boolean);
  return path === undefined ? undefined : { path, origin: path };
}

/** Returns the Redis server executable from the packages unpacked at `root`, if any. */
export function findUnpackedRedis(root: string, origin: string): RedisBinary | undefined {
  for (const server of EXECUTABLE_NAMES) {
    const path = join(root, "usr/bin", server);
    if (isExecutable(path))
      return { path, libraryPath: libraryDirectories(root).join(":"), origin };
  }
  return undefined;
}

/** Returns the command-line client next to `binary`, or else the name to look up on PATH. */
export function cliOf(binary: RedisBinary): string {
  const paths = ["redis-cli", "valkey-cli"].map((name) => resolve(dirname(binary.path), name));
  return paths.find((path) => isExecutable(path)) ?? "redis-cli";
}

/** Returns the version reported by `binary`, or `undefined` if it cannot be executed. */
export async function versionOf(binary: RedisBinary): Promise<string | undefined> {
  try {
    const { stdout } = await promisify(execFile)(binary.path, ["--version"], {
      env: environmentOf(binary),
      timeout: VERSION_TIMEOUT_MS,
      killSignal: "SIGKILL",
    });
    return /\bv=(\d[\w.]*)/.exec(stdout)?.[1];
  } catch {
    return undefined;
  }
}

export function environmentOf(binary: RedisBinary): NodeJS.ProcessEnv {
  const { libraryPath } = binary;
  return libraryPath === undefined ? process.env : { ...process.env, LD_LIBRARY_PATH: libraryPath };
}

/** Lists the multiarch library directories under `root`, such as `usr/lib/aarch64-linux-gnu`. */
export function libraryDirectories(root: string): string[] {
  return ["usr/lib", "lib"]
    .map((directory) => join(root, directory))
    .filter((directory) => existsSync(directory))
    .flatMap((directory) => readdirSync(directory).map((name) => join(directory, name)))
    .filter((directory) => /-linux-gnu\w*$/.test(directory));
}
