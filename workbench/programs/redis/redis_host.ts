/**
 * The program of a Redis host: a simulated process that accepts TCP connections, and passes their
 * data to a real server, which runs in lockstep with virtual time. Each input is passed with the
 * current time, and the simulation blocks until the server is idle again. lockstep.c is the server's
 * side of this exchange.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import net from "node:net";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Cancel } from "../../../lib/environment.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import { formatDuration, pluralize } from "../../../lib/format.ts";
import { checkOptions } from "../../../lib/options.ts";
import { findOnPath } from "../../../lib/platform/executable.ts";
import { randomBelow } from "../../../lib/random.ts";
import { type HostProgram, WRITE_BACK_MS } from "../program_host.ts";
import { hostNameOf } from "../runtime/addresses.ts";
import { outside, type ProgramExitCause, type ProgramProcess } from "../runtime/context.ts";
import { drawLagMs, filesWith, InputLog, runCommand, snapshotPath } from "./failover.ts";
import {
  ENTROPY_BYTES,
  type LockstepInput,
  type LockstepInstallation,
  type LockstepOptions,
  type LockstepOutput,
  LockstepServer,
} from "./lockstep_server.ts";
import {
  CommandDescriber,
  CommandReader,
  looksLikeInfo,
  readReplies,
  type RedisReply,
} from "./resp.ts";

/** Options of a Redis host. */
export interface RedisHostOptions {
  /**
   * Settings by their names in redis.conf, which are added to the defaults. With
   * `{ appendonly: "no" }`, every restart loses the data. With `{ appendfsync: "everysec" }`, a power
   * cut may lose the last second. A setting that would leave the simulation refuses the run.
   *
   * @default { port: 6379, appendonly: "yes", appendfsync: "always" }
   */
  readonly config?: Readonly<Record<string, string | number>>;
}

const DEFAULT_CONFIG = { port: 6379, appendonly: "yes", appendfsync: "always" };

/** The server's directory on the simulated disk. */
const DATA_DIRECTORY = "/data/";

/** Redis's default for `tcp-keepalive`, after which it notices a client that has lost power. */
const KEEP_ALIVE_SECONDS = 300;

/** Matches `NAME VALUE` of the settings that are refused, with the feature that each one turns on. */
const REFUSED_SETTINGS: readonly (readonly [RegExp, string])[] = [
  [/^(replicaof|slaveof|sentinel) /, "replication"],
  [/^cluster-enabled (?!no$)/, "Redis Cluster"],
  [/^(save (?!$)|auto-aof-rewrite-percentage (?!0$))/, "a background save"],
  [/^(io-threads (?!1$)|(jemalloc-bg-thread|activedefrag) (?!no$))/, "multithreading"],
  [/^loadmodule /, "a module"],
  [/^tls-/, "TLS"],
  [/^(bind|unixsocket\w*) /, "choosing an address"],
  [
    /^(dir|include|aclfile|logfile|pidfile|syslog-enabled|daemonize|supervised|watchdog-period) /,
    "access to the real machine",
  ],
];

/** Matches the first three words of the commands that are refused, with their feature. */
const REFUSED_COMMANDS: readonly (readonly [RegExp, string])[] = [
  [/^((REPLICAOF|SLAVEOF)(?! NO ONE$)|FAILOVER|P?SYNC|MIGRATE)\b/, "replication"],
  [/^(BGSAVE|BGREWRITEAOF)\b/, "a background save"],
  [/^MODULE LOAD(EX)?\b/, "a module"],
  [/^SCRIPT DEBUG (YES|SYNC)$/, "the Lua debugger"],
  [/^(DEBUG\b|MEMORY (DOCTOR|MALLOC-STATS|STATS)$)/, "access to the real process"],
];

/** Matches the commands after which a connection no longer gets one reply for each command. */
const IRREGULAR_REPLIES = /^([PS]?(UN)?SUBSCRIBE|MONITOR|CLIENT REPLY)\b/;

const COMPILERS = ["cc", "gcc", "clang"];

const NEEDS_LINUX =
  "sim.redis needs Linux and a C compiler, so run the test in Docker as docs/workbench/redis.md shows";

/** The result of install.ts for each value of PATH, because a test may switch between servers. */
const INSTALLATIONS = new Map<string | undefined, LockstepInstallation>();

/**
 * Returns the program of a Redis host, and the product and version of its server.
 *
 * @throws InvalidTypeError or InvalidValueError if an option is invalid or refused.
 * @throws Error if this machine cannot run a server in lockstep.
 */
export function redisProgram(
  options: RedisHostOptions,
): HostProgram & { readonly version: string } {
  checkOptions(options, {
    config: [
      "object",
      "an object that maps names from redis.conf, in lowercase, to strings or numbers",
      (config: object) =>
        Object.prototype.toString.call(config) === "[object Object]" &&
        Object.entries(config).every(
          ([name, value]) =>
            /^[a-z][\w-]*$/.test(name) && (typeof value === "string" || Number.isFinite(value)),
        ),
    ],
  });
  const settings = Object.entries({ ...DEFAULT_CONFIG, ...options.config });
  const { port, ...config } = Object.fromEntries(settings.map(([name, it]) => [name, String(it)]));
  if (!/^[1-9]\d*$/.test(port!) || Number(port) > 65_535)
    throw new InvalidValueError(`port must be an integer from 1 to 65535, got ${port}`);
  const refusal = refusalOfSettings(Object.entries(config).flat());
  if (refusal !== undefined) throw new InvalidValueError(refusal);
  const installation = outside(install);
  const lookalikes = new Set<string>();
  /** The server that gets the new connections. */
  let primary: RedisBridge;
  return {
    url: pathToFileURL(installation.binary.path),
    version: installation.version,
    main: async (process) => {
      const files = [...process.host.disk.copy()].map(
        ([path, bytes]) => [path.slice(DATA_DIRECTORY.length), bytes] as const,
      );
      primary = new RedisBridge(process, installation, config, lookalikes, new Map(files));
      process.events.on("SIGTERM", () => primary.terminate());
      net.createServer((socket) => primary.accept(socket)).listen(Number(port));
    },
    failOver: (process, lagMs = drawLagMs(process.entropy)) => {
      primary = primary.failOver(lagMs);
    },
  };
}

/** Finds a server and compiles the library, once per thread. */
function install(): LockstepInstallation {
  const { env, execPath, platform } = process;
  const compiler = COMPILERS.map((name) => findOnPath(name, env)).find(Boolean);
  if (platform !== "linux" || compiler === undefined) throw new Error(NEEDS_LINUX);
  if (!INSTALLATIONS.has(env["PATH"])) {
    const program = fileURLToPath(new URL("./install.ts", import.meta.url));
    const { stdout, error, signal, status } = spawnSync(execPath, [program, compiler], {
      stdio: ["ignore", "pipe", "inherit"],
      encoding: "utf8",
    });
    if (status !== 0)
      throw new Error(
        `cannot set up sim.redis: ${error?.message ?? signal ?? `exit code ${status}`}`,
      );
    const result = JSON.parse(stdout.trim().split("\n").at(-1)!) as LockstepInstallation;
    if ("problem" in result) throw new Error(String(result.problem));
    INSTALLATIONS.set(env["PATH"], result);
  }
  return INSTALLATIONS.get(env["PATH"])!;
}

/** A simulated connection to the server. */
interface RedisClient {
  readonly socket: net.Socket;
  /** The name of the client's host. */
  readonly host: string;
  readonly commands: CommandReader;
  /** The names of the unanswered commands, or `undefined` once replies no longer match them. */
  unanswered: string[] | undefined;
}

/** Connects one start of a real server to the network, clock and disk of a simulated process. */
class RedisBridge {
  readonly #process: ProgramProcess;
  readonly #installation: LockstepInstallation;
  readonly #config: LockstepOptions["config"];
  readonly #server: LockstepServer;
  readonly #resource = {
    hasRef: () => true,
    release: (cause: ProgramExitCause) => this.#release(cause),
  };
  /** The inputs of a primary, or `undefined` once a failover has demoted the server. */
  #log: InputLog | undefined;
  readonly #keepAliveMs: number;
  /** The open connections, by the number that the server's library has given them. */
  readonly #clients = new Map<number, RedisClient>();
  readonly #describer = new CommandDescriber();
  /** The arguments of commands that look like `INFO`. Like the data, they outlast a restart. */
  readonly #lookalikes: Set<string>;
  #cancelTick: Cancel | undefined;
  #cancelWriteBack: Cancel | undefined;
  /** The commands of the current step. A failure of the server is blamed on the last one. */
  readonly #commands: string[] = [];

  constructor(
    process: ProgramProcess,
    installation: LockstepInstallation,
    config: Readonly<Record<string, string>>,
    lookalikes: Set<string>,
    files: LockstepOptions["files"],
  ) {
    const { platform } = process.system;
    const options = {
      config,
      files,
      entropy: platform.randomBytes(ENTROPY_BYTES),
      clock: platform,
    };
    this.#process = process;
    this.#installation = installation;
    this.#config = config;
    this.#log = new InputLog(installation, options);
    this.#lookalikes = lookalikes;
    this.#keepAliveMs = 1000 * Number(config["tcp-keepalive"] ?? KEEP_ALIVE_SECONDS);
    this.#server = this.#callServer(() => new LockstepServer(installation, options));
    process.resources.add(this.#resource);
    this.#writeBackLater();
    this.#step({ kind: "tick" });
  }

  terminate(): void {
    this.#step({ kind: "terminate" });
  }

  /** Makes this server read-only, and returns a new primary with the data as of `lagMs` ago. */
  failOver(lagMs: number): RedisBridge {
    const process = this.#process;
    const config = this.#config;
    const { snapshot, lostWrites } = this.#callServer(() => this.#log!.replay(lagMs));
    process.note(
      `fails over with a lag of ${formatDuration(lagMs)}, and loses ${pluralize(lostWrites.length, "write")}`,
    );
    for (const write of lostWrites) this.#print(`loses the write ${write}`);
    const files = filesWith(snapshot, config);
    const next = new RedisBridge(process, this.#installation, config, this.#lookalikes, files);
    // A server without persistence must not find the snapshot again after a restart.
    this.#callServer(() => next.#server.removeFile(snapshotPath(config)));
    this.#log = undefined;
    this.#cancelWriteBack!();
    const step = (input: LockstepInput) => process.enter(() => this.#step(input));
    this.#callServer(() => runCommand(step, config, "REPLICAOF 127.0.0.1 0"));
    return next;
  }

  accept(socket: net.Socket): void {
    const client = {
      socket,
      host: hostNameOf(this.#process, socket.remoteAddress!.replace(/^::ffff:/, ""))!,
      commands: new CommandReader(),
      unanswered: [],
    };
    socket.setKeepAlive(this.#keepAliveMs > 0, this.#keepAliveMs).on("error", () => {});
    const number = this.#step({ kind: "open" }, client)?.opened;
    const isOpen = (): boolean => this.#clients.get(number!) === client;
    socket.on("data", (bytes: Buffer) => {
      if (!isOpen()) return;
      for (const command of client.commands.read(bytes)) this.#inspect(client, command);
      this.#step({ kind: "data", client: number!, bytes });
    });
    socket.on("close", () => {
      if (isOpen() && this.#clients.delete(number!)) this.#step({ kind: "close", client: number! });
    });
  }

  /** Adds a command to the trace, and refuses the run if the command would leave the simulation. */
  #inspect(client: RedisClient, command: readonly string[]): void {
    const { host } = client;
    this.#commands.push(this.#describer.describe(command));
    this.#print(`from ${host}: ${this.#commands.at(-1)}`);
    for (const word of command) if (looksLikeInfo(word)) this.#lookalikes.add(word);
    const start = command.slice(0, 3).join(" ").toUpperCase();
    if (IRREGULAR_REPLIES.test(start)) client.unanswered = undefined;
    client.unanswered?.push(command[0]!.toUpperCase());
    const refusal = start.startsWith("CONFIG SET ")
      ? refusalOfSettings(command.slice(2))
      : refusalOfCommand(start);
    if (refusal !== undefined) throw this.#process.escape(`${refusal} (sent by ${host})`);
  }

  /** Runs the server until it is idle, and passes on its replies. */
  #step(input: LockstepInput, opening?: RedisClient): LockstepOutput | undefined {
    const process = this.#process;
    if (!process.resources.has(this.#resource) || process.hasExited || process.run.isOver)
      return undefined;
    const output = this.#callServer(() => this.#server.step(input));
    const commands = this.#commands.splice(0).join("; ");
    const sender = input.kind === "data" && commands ? this.#clients.get(input.client) : undefined;
    this.#log?.append(input, sender && `from ${sender.host}: ${commands}`);
    if (opening !== undefined) this.#clients.set(output.opened!, opening);
    // With another allocator than jemalloc, the order of simultaneous replies could vary.
    for (const [number, chunks] of [...output.replies].sort(([a], [b]) => a - b)) {
      const client = this.#clients.get(number);
      // The connection that demotes a primary is not a simulated one.
      if (client === undefined) continue;
      const { bytes, replies } = readReplies(Buffer.concat(chunks), this.#lookalikes);
      client.socket.write(bytes);
      for (const reply of replies) this.#record(client, reply);
    }
    for (const number of output.closed) {
      this.#clients.get(number)?.socket.destroySoon();
      this.#clients.delete(number);
    }
    this.#cancelTick?.();
    const isUnused = output.timeoutMs === undefined || this.#clients.size === 0;
    if (this.#log === undefined && isUnused) this.#closeDemoted();
    else if (output.timeoutMs === undefined) process.end(0);
    else
      this.#cancelTick = process.afterUnref(output.timeoutMs, () => this.#step({ kind: "tick" }));
    return output;
  }

  /** Adds a reply to the trace and to the evidence. */
  #record({ host, unanswered }: RedisClient, { description, errors, isPush }: RedisReply): void {
    this.#print(`to ${host}: ${description}`);
    const command = isPush ? undefined : unanswered?.shift();
    this.#process.run.evidence.recordRedisReply(host, command, errors);
  }

  /** Calls the real server. Its failure says nothing about the program, so it refuses the run. */
  #callServer<T>(call: () => T): T {
    try {
      return outside(call);
    } catch (error) {
      const command = this.#commands.length === 0 ? "" : ` (during ${this.#commands.at(-1)})`;
      throw this.#process.escape((error as Error).message + command);
    }
  }

  #print(text: string): void {
    if (!this.#process.hasExited) this.#process.run.print(this.#process.host.name, text);
  }

  #writeBackLater(): void {
    this.#cancelWriteBack = this.#process.afterUnref(WRITE_BACK_MS, () => {
      this.#callServer(() => this.#server.syncAll());
      this.#writeBackLater();
    });
  }

  /** Ends an old primary that has shut down, or that no client can reach any longer. */
  #closeDemoted(): void {
    for (const { socket } of this.#clients.values()) socket.destroySoon();
    this.#process.resources.delete(this.#resource);
    this.#callServer(() => this.#server.close());
  }

  /** Moves the primary's files to the simulated disk. A power cut loses an end that was not synced. */
  #release(cause: ProgramExitCause): void {
    const { host, entropy, run } = this.#process;
    try {
      if (this.#log === undefined) return;
      const files = (run.isOver ? [] : this.#server.files()).map(({ path, bytes, syncedBytes }) => {
        const lostBytesMax = cause === "power-cut" ? bytes.length - syncedBytes : 0;
        const keptBytes = bytes.length - randomBelow(entropy, lostBytesMax + 1);
        return [DATA_DIRECTORY + path, bytes.subarray(0, keptBytes)] as const;
      });
      host.disk.restore(new Map(files));
    } finally {
      this.#server.close();
    }
  }
}

/** Returns why one of the settings is refused. Names and values alternate, as in `CONFIG SET`. */
function refusalOfSettings(words: readonly string[]): string | undefined {
  for (let index = 0; index + 1 < words.length; index += 2) {
    const setting = `${words[index]} ${words[index + 1]}`.toLowerCase();
    const [, feature] = REFUSED_SETTINGS.find(([pattern]) => pattern.test(setting)) ?? [];
    if (feature !== undefined)
      return `cannot use the Redis setting ${words[index]}: ${feature} is not simulated`;
  }
  return undefined;
}

function refusalOfCommand(start: string): string | undefined {
  for (const [pattern, feature] of REFUSED_COMMANDS) {
    const [name] = pattern.exec(start) ?? [];
    if (name !== undefined) return `cannot run ${name}: ${feature} is not simulated`;
  }
  return undefined;
}
