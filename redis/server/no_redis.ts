/**
 * The error message shown when no Redis server is available.
 *
 * @module
 */
import { findOnPath } from "../../lib/platform/executable.ts";
import { REDIS_VERSION_MIN } from "../errors.ts";

/** Install command for each package manager. The first manager found on PATH is suggested. */
const INSTALL_COMMANDS: readonly (readonly [string, string])[] = [
  ["brew", "brew install valkey"],
  ["apt-get", "sudo apt-get install redis-server"],
  ["dnf", "sudo dnf install valkey"],
  ["apk", "sudo apk add valkey"],
  ["pacman", "sudo pacman -S valkey"],
  ["zypper", "sudo zypper install valkey"],
  ["snap", "sudo snap install redis"],
];

/** The facts that decide which advice can help. */
interface Machine {
  readonly env: NodeJS.ProcessEnv;
  readonly platform: NodeJS.Platform;
  readonly allowDownload: boolean;
  /** Whether apt would install a Redis that is too old. */
  readonly hasOldPackage: boolean;
}

/**
 * Builds a one-line error with Redis installation instructions and the reason each attempt failed.
 *
 * @param needsExecutable Whether the caller is a simulation, which has no flags and uses no URL.
 */
export function noRedisMessage(
  tried: readonly string[],
  machine: Machine,
  needsExecutable = false,
): string {
  const alternative = needsExecutable ? "put one on PATH" : "pass --redis redis://host:6379";
  return (
    `cannot find or start a Redis server (version ${REDIS_VERSION_MIN} or later): ${advice(machine)}, ` +
    `or ${alternative} (tried ${tried.join("; ")})`
  );
}

function advice({ env, platform, allowDownload, hasOldPackage }: Machine): string {
  const consent = env["HEARSAY_DOWNLOAD_REDIS"]
    ? "unset HEARSAY_DOWNLOAD_REDIS"
    : "omit --no-download-redis";
  const has = (name: string): boolean => findOnPath(name, env) !== undefined;
  const andDownload = allowDownload ? "" : ` and ${consent}`;
  const orDownload = allowDownload ? "" : `, ${consent} to download one`;
  if (platform === "win32") {
    const install = has("docker") ? "" : "run `winget install Docker.DockerDesktop`, then ";
    return `${install}start Docker${andDownload}`;
  }
  const [, command] =
    INSTALL_COMMANDS.find(([name]) => has(name) && !(name === "apt-get" && hasOldPackage)) ?? [];
  if (command !== undefined) return `install one with \`${command}\`${orDownload}`;
  if (platform === "darwin") return `install Homebrew and run \`brew install valkey\`${orDownload}`;
  if (!has("apt-get")) return `install your system's valkey or redis package${orDownload}`;
  return `install the tools to build one with \`sudo apt-get install build-essential\`${andDownload}`;
}
