/**
 * A private Redis server that listens on loopback, persists nothing by default and exits with this
 * process.
 *
 * @module
 */
import { UnsupportedServerError } from "../errors.ts";
import { existsSync, lstatSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, join, relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { isExecutable } from "../../lib/platform/executable.ts";
import { shellCommand } from "../../lib/platform/shell_command.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { cliOf, type RedisBinary } from "./binary.ts";
import { type RedisContainer, spawnContainer } from "./container.ts";
import { spawnGuarded, type GuardedProcess } from "./guard.ts";
import { probe } from "./probe.ts";
import type { RedisInfo } from "./server_info.ts";
import { formatDuration } from "../../lib/format.ts";
import { parseRedisUrl, redactRedisUrl } from "../url.ts";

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
  /** Shell command that starts an authenticated redis-cli, if there is one. It has no password. */
  readonly cliCommand: string | undefined;
  /** PID of the redis-server process. Exposed so that tests can kill or pause the server. */
  readonly pid: number;
  readonly info: RedisInfo;
  /** Resolves with the last log lines once the server has exited and its directory is removed. */
  readonly exited: Promise<string>;
  /** Stops the server in bounded time, using SIGKILL if necessary. Idempotent; never rejects. */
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
/** Startup timeout for a container, whose engine must also create a network and a file system. */
const CONTAINER_START_TIMEOUT_MS = 30_000;
const START_POLL_MS = 5;
/** Timeout for one readiness probe. A probe that fails is repeated until the startup timeout. */
const PROBE_TIMEOUT_MS = 500;
/**
 * Maximum number of ports to try. Another program can take a free port before the server binds it.
 */
const PORT_ATTEMPTS_MAX = 5;
const DIRECTORY_PREFIX = "hearsay-redis-";
const IS_WINDOWS = process.platform === "win32";
const CLI_FILE = IS_WINDOWS ? "redis-cli.cmd" : "redis-cli";
const PASSWORD_FILE = "password";
const URL_FILE = "url";

/**
 * Starts `program` and waits until it accepts commands.
 *
 * @throws UserError if it does not start in time or cannot listen on the requested port.
 */
export async function startPrivateServer(
  program: RedisBinary | RedisContainer,
  options: PrivateServerOptions = {},
): Promise<PrivateServer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await startOnce(program, options.port ?? (await findFreePort()), options);
    } catch (error) {
      const canRetry = options.port === undefined && attempt < PORT_ATTEMPTS_MAX;
      if (!(error instanceof PortInUseError)) throw error;
      if (!canRetry) throw new UserError(error.message);
    }
  }
}

/**
 * Reads the password of the private server at `url`. Returns `undefined` if `directory` is not that
 * server's, or if the server has exited or belongs to another user.
 *
 * Both arguments may come from someone else's run.json. The address and the password are in one file,
 * so that not even a symbolic link can pair the password with another address.
 */
export async function readPrivatePassword(
  directory: string,
  url: string,
): Promise<string | undefined> {
  if (!basename(directory).startsWith(DIRECTORY_PREFIX)) return undefined;
  const ownUrl = await readFile(join(directory, URL_FILE), "utf8").catch(() => "");
  if (ownUrl === "" || redactRedisUrl(ownUrl) !== url) return undefined;
  return parseRedisUrl(ownUrl).credentials.password;
}

class PortInUseError extends Error {}

async function startOnce(
  program: RedisBinary | RedisContainer,
  port: number,
  options: PrivateServerOptions,
): Promise<PrivateServer> {
  const { password, persistence } = options;
  const user = password === undefined ? "" : `:${encodeURIComponent(password)}@`;
  const url = `redis://${user}127.0.0.1:${port}`;
  const directory = await mkdtemp(join(tmpdir(), DIRECTORY_PREFIX));
  let server: GuardedProcess | undefined;
  try {
    // The password is stored in files, because every user can read a process's arguments.
    await writeFile(join(directory, PASSWORD_FILE), password ?? "", { mode: 0o600 });
    await writeFile(join(directory, URL_FILE), url, { mode: 0o600 });
    const script = cliScript(directory, program, port);
    if (script !== undefined) await writeFile(join(directory, CLI_FILE), script, { mode: 0o700 });
    const config = passwordConfig(password);
    const isContainer = "engine" in program;
    if (isContainer) {
      const args = serverArgs(port, "/tmp", options);
      server = await spawnContainer(program, args, directory, { port, config, password });
    } else {
      const configFile = join(directory, "redis.conf");
      await writeFile(configFile, config, { mode: 0o600 });
      const args = [configFile, ...serverArgs(port, persistence ?? directory, options)];
      server = await spawnGuarded(program, args, directory);
    }
    const info = await waitUntilReady(server, url, port, isContainer);
    const cliCommand = cliCommandIn(directory);
    const { pid, exited } = server;
    return { url, port, directory, cliCommand, pid, info, exited, stop: server.stop };
  } catch (error) {
    await server?.stop();
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
}

function passwordConfig(password = ""): string {
  const escaped = Buffer.from(password).toString("hex").replaceAll(/../g, "\\x$&");
  return `requirepass "${escaped}"\n`;
}

/** Returns a script that starts redis-cli for this server, or `undefined` if there is no client. */
function cliScript(
  directory: string,
  program: RedisBinary | RedisContainer,
  port: number,
): string | undefined {
  if ("engine" in program) {
    const client = shellCommand(basename(directory), "redis-cli", "-p", port);
    if (IS_WINDOWS) return `@${basename(program.engine)} exec -it ${client} %*\r\n`;
    const flags = "flags=-i; [ -t 0 ] && [ -t 1 ] && flags=-it";
    return `#!/bin/sh\n${flags}\nexec ${shellCommand(program.engine)} exec $flags ${client} "$@"\n`;
  }
  const cli = cliOf(program);
  if (cli === undefined) return undefined;
  const { libraryPath } = program;
  return [
    "#!/bin/sh",
    `export REDISCLI_AUTH="$(cat ${shellCommand(join(directory, PASSWORD_FILE))})"`,
    ...(libraryPath === undefined ? [] : [`export LD_LIBRARY_PATH=${shellCommand(libraryPath)}`]),
    `exec ${shellCommand(cli, "-p", port)} "$@"\n`,
  ].join("\n");
}

/** Returns the command, if any, that starts redis-cli for the server that owns `directory`. */
export function cliCommandIn(directory: string): string | undefined {
  const path = join(directory, CLI_FILE);
  // Someone else's run.json could name a script that came with it.
  if (!existsSync(path) || relative(tmpdir(), directory) !== basename(directory)) return undefined;
  // Once a server has exited, another user can put a script at the path that its run recorded.
  const uid = lstatSync(directory, { throwIfNoEntry: false })?.uid;
  if (uid !== (process.geteuid?.() ?? uid)) return undefined;
  if (IS_WINDOWS) return path.includes(" ") ? shellCommand("cmd", "/c", path) : path;
  // The temporary directory may be mounted with `noexec`.
  return shellCommand(!isExecutable(path) && "sh", path);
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
 * Waits until `server` responds on `port`. A probe contains the password, so none is sent before the
 * server has bound the port, which another program may have taken.
 */
async function waitUntilReady(
  server: GuardedProcess,
  url: string,
  port: number,
  isContainer: boolean,
): Promise<RedisInfo> {
  const timeoutMs = isContainer ? CONTAINER_START_TIMEOUT_MS : START_TIMEOUT_MS;
  const deadlineMs = performance.now() + timeoutMs;
  let ended: string | undefined;
  void server.exited.then((logTail) => (ended = logTail));
  let last = "the server has not logged that it is ready";
  while (performance.now() < deadlineMs) {
    if (ended !== undefined) {
      if (/Address already in use|port is already allocated/i.test(ended)) {
        throw new PortInUseError(`cannot start a private Redis server: port ${port} is in use`);
      }
      const [line = ""] = ended.trim().split("\n").slice(-1);
      throw new UserError(
        `cannot start a private Redis server: ${line || "the server exited immediately"}`,
      );
    }
    await sleep(START_POLL_MS);
    if (!(await server.isListening())) continue;
    try {
      const info = await probe(url, PROBE_TIMEOUT_MS);
      // A PID inside a container does not identify a process on this machine.
      if (isContainer) return { ...info, pid: undefined };
      if (info.pid === server.pid) return info;
      last = "another Redis server is listening on the port";
    } catch (error) {
      last = (error as Error).message;
      if (error instanceof UnsupportedServerError) throw error;
    }
  }
  throw new UserError(
    `cannot start a private Redis server within ${formatDuration(timeoutMs)} (last error: ${last})`,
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
