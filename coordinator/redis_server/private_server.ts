/**
 * A private Redis server that listens on loopback, persists nothing by default and exits with this
 * process.
 *
 * @module
 */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { isExecutable } from "../../lib/platform/executable.ts";
import { shellQuote } from "../../ui/terminal/printable.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { cliOf, type RedisBinary } from "./binary.ts";
import { spawnGuarded, type GuardedProcess } from "./guard.ts";
import { probe } from "./probe.ts";
import type { RedisInfo } from "./server_info.ts";
import { formatDuration } from "../../lib/format.ts";

export interface PrivateServerOptions {
  /** Port to listen on. @default an ephemeral port */
  readonly port?: number;
  /** Directory for the append-only file (AOF). Set this to persist data across server restarts. */
  readonly persistence?: string;
  /** Password to require. It is included in {@linkcode PrivateServer.url}. */
  readonly password?: string;
  /** Extra redis-server arguments, which override the defaults. */
  readonly extraArgs?: readonly string[];
}

export interface PrivateServer {
  readonly url: string;
  readonly port: number;
  /** Owner-only directory with the password and a redis-cli script. It is removed on exit. */
  readonly directory: string;
  /** Shell command that starts an authenticated redis-cli. It does not contain the password. */
  readonly cliCommand: string;
  /** PID of the redis-server process. Exposed so that tests can kill or pause the server. */
  readonly pid: number;
  readonly info: RedisInfo;
  /** Resolves with the last log lines once the server has exited and its directory is removed. */
  readonly exited: Promise<string>;
  /** Stops the server within 3 s, using SIGKILL if necessary. Idempotent; never rejects. */
  readonly stop: () => Promise<void>;
}

/**
 * The Redis `hz` setting: how many times per second Redis checks blocked clients for timeouts. At
 * 100, a tick scheduled with BullMQ is at most 10 ms late.
 */
const PRIVATE_HZ = 100;
/**
 * Startup timeout. Redis normally starts in 10 to 50 ms, but a busy machine may need a hundred
 * times as long.
 */
const START_TIMEOUT_MS = 10_000;
const START_POLL_MS = 5;
/**
 * Timeout for one readiness probe. It is short because the port may belong to an unrelated program
 * that never responds.
 */
const PROBE_TIMEOUT_MS = 500;
/**
 * Maximum number of ports to try. Another program can take a free port before the server binds it.
 */
const PORT_ATTEMPTS_MAX = 5;
const DIRECTORY_PREFIX = "hearsay-redis-";
const CLI_FILE = "redis-cli";
const PASSWORD_FILE = "password";

/**
 * Starts `binary` and waits until it accepts commands.
 *
 * @throws UserError if it does not start within 10 s or cannot listen on the requested port.
 */
export async function startPrivateServer(
  binary: RedisBinary,
  options: PrivateServerOptions = {},
): Promise<PrivateServer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await startOnce(binary, options.port ?? (await findFreePort()), options);
    } catch (error) {
      const canRetry = options.port === undefined && attempt < PORT_ATTEMPTS_MAX;
      if (!(error instanceof PortInUseError)) throw error;
      if (!canRetry) throw new UserError(error.message);
    }
  }
}

/**
 * Reads the password of a running private server. Returns `undefined` if the server has exited or
 * belongs to another user.
 */
export async function readPrivatePassword(directory: string): Promise<string | undefined> {
  // The path comes from run.json, which must not be able to name an unrelated file.
  if (!basename(directory).startsWith(DIRECTORY_PREFIX)) return undefined;
  return readFile(join(directory, PASSWORD_FILE), "utf8").catch(() => undefined);
}

class PortInUseError extends Error {}

async function startOnce(
  binary: RedisBinary,
  port: number,
  options: PrivateServerOptions,
): Promise<PrivateServer> {
  const { password, persistence } = options;
  const user = password === undefined ? "" : `:${encodeURIComponent(password)}@`;
  const url = `redis://${user}127.0.0.1:${port}`;
  const directory = await mkdtemp(join(tmpdir(), DIRECTORY_PREFIX));
  let server: GuardedProcess | undefined;
  try {
    const [configFile, cliCommand] = await Promise.all([
      writePassword(directory, password),
      writeCliScript(directory, binary, port),
    ]);
    const args = [configFile, ...serverArgs(port, persistence ?? directory, options)];
    server = await spawnGuarded(binary, args, directory);
    const info = await waitUntilReady(server, url, port);
    const { pid, exited } = server;
    return { url, port, directory, cliCommand, pid, info, exited, stop: server.stop };
  } catch (error) {
    await server?.stop();
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
}

/**
 * Stores the password in files, because every user can read a process's arguments. Returns the path
 * of the server's configuration file.
 */
async function writePassword(directory: string, password = ""): Promise<string> {
  const configFile = join(directory, "redis.conf");
  const escaped = Buffer.from(password).toString("hex").replaceAll(/../g, "\\x$&");
  await writeFile(configFile, `requirepass "${escaped}"\n`, { mode: 0o600 });
  await writeFile(join(directory, PASSWORD_FILE), password, { mode: 0o600 });
  return configFile;
}

/** Writes a script that starts redis-cli for this server, and returns the command that runs it. */
async function writeCliScript(
  directory: string,
  binary: RedisBinary,
  port: number,
): Promise<string> {
  const path = join(directory, CLI_FILE);
  const { libraryPath } = binary;
  const lines = [
    "#!/bin/sh",
    `export REDISCLI_AUTH="$(cat ${shellQuote(join(directory, PASSWORD_FILE))})"`,
    ...(libraryPath === undefined ? [] : [`export LD_LIBRARY_PATH=${shellQuote(libraryPath)}`]),
    `exec ${shellQuote(cliOf(binary))} -p ${port} "$@"`,
  ];
  await writeFile(path, `${lines.join("\n")}\n`, { mode: 0o700 });
  return cliCommandIn(directory);
}

/** Returns the command that starts redis-cli for the private server that owns `directory`. */
export function cliCommandIn(directory: string): string {
  const path = join(directory, CLI_FILE);
  // The temporary directory may be mounted with `noexec`.
  return `${isExecutable(path) ? "" : "sh "}${shellQuote(path)}`;
}

function serverArgs(port: number, directory: string, options: PrivateServerOptions): string[] {
  const settings = {
    port: String(port),
    bind: "127.0.0.1",
    daemonize: "no",
    dir: directory,
    save: "",
    appendonly: options.persistence === undefined ? "no" : "yes",
    "maxmemory-policy": "noeviction",
    hz: String(PRIVATE_HZ),
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  return [...args, ...(options.extraArgs ?? [])];
}

/**
 * Waits until `server` responds on `port`. The PID check rules out another Redis server on the same
 * port.
 */
async function waitUntilReady(
  server: GuardedProcess,
  url: string,
  port: number,
): Promise<RedisInfo> {
  const deadlineMs = performance.now() + START_TIMEOUT_MS;
  let ended: string | undefined;
  void server.exited.then((logTail) => (ended = logTail));
  let last = "no response";
  while (performance.now() < deadlineMs) {
    if (ended !== undefined) {
      if (/Address already in use/i.test(ended)) {
        throw new PortInUseError(`cannot start a private Redis server: port ${port} is in use`);
      }
      const [line = ""] = ended.trim().split("\n").slice(-1);
      throw new UserError(
        `cannot start a private Redis server: ${line || "the server exited immediately"}`,
      );
    }
    try {
      const info = await probe(url, PROBE_TIMEOUT_MS);
      if (info.pid === server.pid) return info;
      last = "another Redis server is listening on the port";
    } catch (error) {
      last = (error as Error).message;
      if (/the server is Redis/.test(last)) throw error;
    }
    await sleep(START_POLL_MS);
  }
  throw new UserError(
    `cannot start a private Redis server within ${formatDuration(START_TIMEOUT_MS)} (last error: ${last})`,
  );
}

/** Finds a free loopback port. The port is not reserved. */
export async function findFreePort(): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const server = createServer().once("error", reject);
  server.listen(0, "127.0.0.1", () => {
    const { port } = server.address() as AddressInfo;
    server.close(() => resolve(port));
  });
  return promise;
}
