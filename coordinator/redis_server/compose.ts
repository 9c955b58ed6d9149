/**
 * Starts Redis with docker-compose.yml on machines that have Docker but no Redis.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";

/** Timeout for Docker queries. A running engine responds within a second. */
const ENGINE_TIMEOUT_MS = 5_000;
/** Timeout for `docker compose up`, which may have to pull the image. */
const COMPOSE_UP_TIMEOUT_MS = 120_000;

/**
 * Starts the `redis` service if needed. It is left running because other runs may use it.
 *
 * @returns The Redis URL.
 * @throws Error if Docker is unavailable or the service does not become healthy.
 */
export async function composeRedis(
  log: (line: string) => void,
  env: NodeJS.ProcessEnv = process.env,
): Promise<string> {
  const file = join(PACKAGE_ROOT, "docker-compose.yml");
  if (!existsSync(file)) throw new Error("docker-compose.yml not found");
  await docker(
    ["version", "--format", "{{.Server.Version}}"],
    ENGINE_TIMEOUT_MS,
    "the Docker engine is not responding",
    env,
  );
  log("No Redis server found. Starting one with Docker Compose…");
  const compose = ["compose", "--file", file];
  await docker(
    [...compose, "up", "-d", "--wait", "redis"],
    COMPOSE_UP_TIMEOUT_MS,
    "`docker compose up` failed",
    env,
  );
  const port = await docker(
    [...compose, "port", "redis", "6379"],
    ENGINE_TIMEOUT_MS,
    "cannot determine the published port",
    env,
  );
  return `redis://${port.replace(/^0\.0\.0\.0:/, "127.0.0.1:")}`;
}

async function docker(
  args: string[],
  timeoutMs: number,
  failure: string,
  env: NodeJS.ProcessEnv,
): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)("docker", args, { timeout: timeoutMs, env });
    return stdout.trim();
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === "ENOENT";
    throw new Error(missing ? "docker not found" : failure, { cause: error });
  }
}
