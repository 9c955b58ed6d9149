/**
 * The error message shown when no Redis server is available.
 *
 * @module
 */
import { findOnPath } from "../../lib/platform/executable.ts";
import { REDIS_VERSION_MIN } from "../../robots/redis/errors.ts";

/** Install command for each package manager. The first manager found on PATH is suggested. */
const INSTALL_COMMANDS: readonly (readonly [string, string])[] = [
  ["brew", "brew install redis"],
  ["apt-get", "sudo apt-get install redis-server"],
  ["dnf", "sudo dnf install valkey"],
  ["apk", "sudo apk add valkey"],
  ["pacman", "sudo pacman -S valkey"],
  ["zypper", "sudo zypper install valkey"],
];

/**
 * Builds a one-line error with Redis installation instructions and the reason each attempt failed.
 */
export function noRedisMessage(
  tried: readonly string[],
  env: NodeJS.ProcessEnv,
  platform: NodeJS.Platform = process.platform,
  suggestDownload = false,
): string {
  const download = suggestDownload ? "pass --download-redis to download one, " : "";
  return (
    `cannot find or start a Redis server (version ${REDIS_VERSION_MIN} or later): ${advice(env, platform)}, ` +
    `${download}or pass --redis redis://host:6379 (tried ${tried.join("; ")})`
  );
}

function advice(env: NodeJS.ProcessEnv, platform: NodeJS.Platform): string {
  if (platform === "win32") return "run hearsay inside WSL, or start Docker";
  const [, command] = INSTALL_COMMANDS.find(([name]) => findOnPath(name, env) !== undefined) ?? [];
  if (command !== undefined) return `install one with \`${command}\``;
  return platform === "darwin" ? "install Homebrew and run `brew install redis`" : "install one";
}
