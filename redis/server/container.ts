/**
 * Runs a private Redis server in a Docker or Podman container that exits with this process.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rm } from "node:fs/promises";
import { basename } from "node:path";

import { withDeadline } from "../../lib/platform/deadline.ts";
import { type GuardedProcess, LISTENING_LOG_LINE } from "./guard.ts";
import { errorLine, removeAfterExit, runTool, stallTimeoutMs } from "./tool.ts";

/** A container engine that has the Redis image. */
export interface RedisContainer {
  /** Path of the `docker` or `podman` executable. */
  readonly engine: string;
  readonly env: NodeJS.ProcessEnv;
  /** Where the server came from, for display. */
  readonly origin: string;
}

/** The image that docker-compose.yml uses. Podman requires the name of the registry. */
export const REDIS_IMAGE = "docker.io/library/redis:7.4.7-alpine";
/** Timeout for the engine. Docker Desktop needs up to ten seconds to resume its virtual machine. */
const ENGINE_TIMEOUT_MS = 20_000;
/** How long to wait before removing a container by force. It normally exits within a second. */
const STOP_TIMEOUT_MS = 5_000;

/**
 * The container's main process. It kills the server when stdin closes, which happens however this
 * process exits, and the engine then removes the container. The host needs no shell or signals.
 */
const GUARD_SCRIPT = [
  "exec 3<&0;",
  'printenv REDIS_CONFIG | redis-server - "$@" & server=$!;',
  "{ read -r line <&3; kill -KILL $server; } &",
  "wait $server",
].join(" ");

/**
 * Pulls the image unless the engine already has it.
 *
 * @throws Error if the engine does not respond or the download fails.
 */
export async function pullImage(
  engine: string,
  env: NodeJS.ProcessEnv,
  progress: (step: string) => void,
): Promise<RedisContainer> {
  const name = basename(engine, ".exe");
  const query = { env, stallMs: Math.min(ENGINE_TIMEOUT_MS, stallTimeoutMs(env)) };
  progress(`Starting Redis with ${name}`);
  await runTool(engine, ["ps", "--quiet"], query);
  await runTool(engine, ["image", "inspect", REDIS_IMAGE], query).catch(() => {
    progress(`Downloading ${REDIS_IMAGE}`);
    return runTool(engine, ["pull", REDIS_IMAGE], { env });
  });
  return { engine, env, origin: `${name} container` };
}

/**
 * Starts a container that is named after `directory` and publishes `port` on loopback. The directory
 * is removed when the container exits. The returned PID belongs to the engine's client.
 */
export async function spawnContainer(
  { engine, env }: RedisContainer,
  args: readonly string[],
  directory: string,
  { port, config, password }: { port: number; config: string; password: string | undefined },
): Promise<GuardedProcess> {
  const cancelCleanup = removeAfterExit(directory);
  const name = basename(directory);
  const run = [
    ["run", "--rm", "--interactive", "--name", name, "--publish", `127.0.0.1:${port}:${port}`],
    // The password is passed in the environment, because every user can read a process's arguments.
    ["--env", "REDIS_CONFIG", "--env", "REDISCLI_AUTH"],
    ["--user", "redis", "--cap-drop", "ALL", "--entrypoint", "sh", REDIS_IMAGE],
    // Published connections arrive on the container's external interface.
    ["-c", GUARD_SCRIPT, "sh", ...args, "--bind", "0.0.0.0", "--protected-mode", "no"],
  ];
  const client = spawn(engine, run.flat(), {
    env: { ...env, REDIS_CONFIG: config, REDISCLI_AUTH: password },
    // Ctrl-C must not stop the server, which is still needed during cleanup.
    detached: true,
    windowsHide: true,
  });
  await once(client, "spawn");
  // Ignore EPIPE: the client may exit before the pipe is closed.
  client.stdin.on("error", () => {});
  let logTail = "";
  let isListening = false;
  for (const stream of [client.stdout, client.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      isListening ||= LISTENING_LOG_LINE.test(logTail + text);
      logTail = (logTail + text).slice(-2_000);
    });
  }
  const exited = once(client, "close").then(async () => {
    await rm(directory, { recursive: true, force: true }).then(cancelCleanup, () => {});
    return errorLine(logTail);
  });
  client.unref();
  for (const stream of client.stdio) (stream as { unref?: () => void } | null)?.unref?.();

  const stop = async (): Promise<void> => {
    client.stdin.end();
    await withDeadline(exited, STOP_TIMEOUT_MS, "Redis shutdown").catch(async () => {
      // A paused container does not notice that its stdin has closed.
      const options = { env, stallMs: ENGINE_TIMEOUT_MS };
      await runTool(engine, ["rm", "--force", "--volumes", name], options).catch(() => {});
      client.kill("SIGKILL");
    });
  };
  let stopping: Promise<void> | undefined;
  return {
    pid: client.pid!,
    isListening: async () => isListening,
    exited,
    stop: () => (stopping ??= stop()),
  };
}
