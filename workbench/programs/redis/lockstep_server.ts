/**
 * A real Redis process that runs only during synchronous calls, under the library in lockstep.c.
 * This module uses the real operating system, so a simulated process must call it with `outside`.
 *
 * @module
 */
import { spawn } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative, resolve } from "node:path";
import type { Writable } from "node:stream";
import type { RedisBinary } from "../../../redis/server/binary.ts";
import { blockingDescriptorOf } from "../runtime/sockets.ts";

/** A server executable and the compiled library, which have passed the self-test together. */
export interface LockstepInstallation {
  readonly binary: RedisBinary;
  readonly library: string;
  /** The product and its version, such as `Valkey 9.1.0`. */
  readonly version: string;
}

export interface LockstepOptions {
  /** The server's settings, in addition to {@linkcode FIXED_CONFIG}. */
  readonly config: Readonly<Record<string, string>>;
  /** The contents of the server's directory, by relative path. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** {@linkcode ENTROPY_BYTES} bytes, from which the server derives all its random numbers. */
  readonly entropy: Uint8Array;
  readonly clock: { readonly nowMs: () => number; readonly wallMs: () => number };
}

/** An input for the server. A tick only advances its clocks. */
export type LockstepInput =
  | { readonly kind: "tick" | "open" | "terminate" }
  | { readonly kind: "data" | "close"; readonly client: number; readonly bytes?: Uint8Array };

/** Everything that the server did until it was idle again. */
export interface LockstepOutput {
  /** The number of the client that an `open` has connected. */
  opened?: number;
  /** The replies to each client. They are complete, because the server's buffers are emptied. */
  readonly replies: Map<number, Buffer[]>;
  /** The clients that the server has disconnected. Their numbers may be used again. */
  readonly closed: number[];
  /** The time after which the server needs a tick, or `undefined` if it has shut down. */
  timeoutMs?: number;
}

/** A file of the server, of which only the first `syncedBytes` are sure to survive a power cut. */
export interface LockstepFile {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly syncedBytes: number;
}

export const ENTROPY_BYTES = 64;

/** The most data that one input can carry, which is also the most that a socket reads at once. */
const INPUT_BYTES_MAX = 65_536;

/** The kinds of messages. lockstep.c lists them in the same order. */
const KINDS = ["tick", "open", "data", "close", "terminate", "idle", "sync", "escape"] as const;

/** A report starts with three 32-bit integers: its kind, a value, and the size of its data. */
const HEADER_BYTES = 12;

/** Real time after which a step counts as stuck. Steps take microseconds, and a start 20 ms. */
const STUCK_SECONDS = 10;

/**
 * Turns off the parts of jemalloc that are random. They would move the server's objects, and it
 * orders the clients that time out in the same millisecond by their address.
 */
const ALLOCATOR_OPTIONS = "cache_oblivious:false,dirty_decay_ms:-1,muzzy_decay_ms:-1";

const LOG_FILE = "server.log";

/** The settings that keep the server off the real network and stop it from forking. */
const FIXED_CONFIG = {
  port: "0",
  unixsocket: "server.socket",
  save: "",
  "auto-aof-rewrite-percentage": "0",
  "jemalloc-bg-thread": "no",
  // On ARM, the server forks at startup to test the kernel, and exits if it cannot.
  "ignore-warnings": "ARM64-COW-BUG",
};

/** Returns the options with which a program gets the library preloaded. */
export function preloading({ binary, library }: Omit<LockstepInstallation, "version">) {
  const libraryPath = binary.libraryPath ?? process.env["LD_LIBRARY_PATH"];
  // LD_PRELOAD cannot name a path that contains a space or a colon.
  const env = { LD_PRELOAD: `./${basename(library)}`, LD_LIBRARY_PATH: libraryPath };
  return { cwd: dirname(library), env: { ...env, LC_ALL: "C", TZ: "UTC" } };
}

export class LockstepServer {
  readonly #options: LockstepOptions;
  /** The socket to the library. When it closes, the library ends the server and removes its files. */
  readonly #channel: Writable;
  readonly #directory: string;
  /** The synced length of each file, by inode number. */
  readonly #syncedBytes = new Map<number, number>();
  readonly #buffer = Buffer.allocUnsafe(INPUT_BYTES_MAX + HEADER_BYTES);
  #unread = this.#buffer.subarray(0, 0);
  #hasStarted = false;

  /** Prepares the server, which starts at the first call of {@linkcode step}. */
  constructor(installation: LockstepInstallation, options: LockstepOptions) {
    const { cwd, env } = preloading(installation);
    const settings = Object.entries({ ...FIXED_CONFIG, ...options.config });
    const child = spawn(installation.binary.path, settings.flatMap(toArguments), {
      cwd,
      env: {
        ...env,
        LOCKSTEP_DIRECTORY: resolve(tmpdir(), "hearsay-lockstep-XXXXXX"),
        LOCKSTEP_STUCK_SECONDS: String(STUCK_SECONDS),
        // The variable has a prefix if the allocator was built into the server.
        MALLOC_CONF: ALLOCATOR_OPTIONS,
        JE_MALLOC_CONF: ALLOCATOR_OPTIONS,
      },
      stdio: ["pipe", "ignore", "ignore"],
      // Ctrl-C must not reach the server, whose shutdown would become part of the run.
      detached: true,
    });
    // A failure to start also closes the channel, and is reported from there.
    child.on("error", () => {}).unref();
    this.#options = options;
    this.#channel = child.stdin;
    const report = child.pid === undefined ? undefined : this.#nextReport();
    if (report === undefined) {
      child.stdin?.destroy();
      throw new Error(`cannot start ${installation.binary.path} in a directory below ${tmpdir()}`);
    }
    this.#directory = report.bytes.toString();
    for (const [path, bytes] of options.files) {
      fs.mkdirSync(dirname(join(this.#directory, path)), { recursive: true });
      fs.writeFileSync(join(this.#directory, path), bytes);
    }
    this.syncAll();
  }

  /**
   * Sets the server's clocks, gives it an input, and blocks until it is idle.
   *
   * @throws Error if the server fails, is stuck, or tries something that is not simulated.
   */
  step(input: LockstepInput): LockstepOutput {
    this.#send(input);
    const output: LockstepOutput = { replies: new Map(), closed: [] };
    for (let report; (report = this.#nextReport());) {
      const { kind, value, bytes } = report;
      if (kind === "idle") {
        this.#hasStarted = true;
        return Object.assign(output, { timeoutMs: value });
      }
      if (kind === "escape") throw new Error(`${bytes.toString()} is not simulated`);
      if (kind === "open") output.opened = value;
      else if (kind === "close") output.closed.push(value);
      else if (kind === "sync") {
        const [inode, size] = new BigUint64Array(new Uint8Array(bytes).buffer);
        this.#syncedBytes.set(Number(inode), Number(size));
      } else output.replies.set(value, [...(output.replies.get(value) ?? []), Buffer.from(bytes)]);
    }
    this.#checkExit();
    return output;
  }

  /** Treats everything that the server has written so far as synced. */
  syncAll(): void {
    for (const { stats } of this.#listFiles()) this.#syncedBytes.set(stats.ino, stats.size);
  }

  /** Returns the server's data files, in the order of their paths. */
  files(): LockstepFile[] {
    return this.#listFiles().map(({ path, stats }) => ({
      path: relative(this.#directory, path),
      bytes: fs.readFileSync(path),
      syncedBytes: Math.min(stats.size, this.#syncedBytes.get(stats.ino) ?? 0),
    }));
  }

  /** Removes one of the server's data files, if it exists. */
  removeFile(path: string): void {
    fs.rmSync(join(this.#directory, path), { force: true });
  }

  /** Kills the server and removes its files. */
  close(): void {
    // The library would remove them too, but only after this call has returned.
    fs.rmSync(this.#directory, { recursive: true, force: true });
    this.#channel.destroy();
  }

  #send(input: LockstepInput): void {
    const { clock, entropy } = this.#options;
    const { client = 0, bytes = this.#hasStarted ? new Uint8Array() : entropy } =
      "client" in input ? input : {};
    const timesUs = [clock.wallMs(), clock.nowMs()].map((ms) => Math.round(ms * 1000));
    const header = Float64Array.of(KINDS.indexOf(input.kind), client, bytes.length, ...timesUs);
    try {
      fs.writevSync(blockingDescriptorOf(this.#channel), [header, bytes]);
    } catch {
      // The server was killed from outside, which the next read reports.
    }
  }

  /** Returns the next report, whose bytes are valid until the next call, or `undefined` at the end. */
  #nextReport() {
    const header = this.#read(HEADER_BYTES);
    if (header === undefined) return undefined;
    const [kind, value, size] = new Int32Array(new Uint8Array(header).buffer);
    const bytes = this.#read(size!);
    return bytes && { kind: KINDS[kind!]!, value: value!, bytes };
  }

  #read(size: number): Buffer | undefined {
    while (this.#unread.length < size) {
      const keptBytes = this.#unread.copy(this.#buffer);
      const count = this.#receive(this.#buffer.subarray(keptBytes));
      if (count === 0) return undefined;
      this.#unread = this.#buffer.subarray(0, keptBytes + count);
    }
    const bytes = this.#unread.subarray(0, size);
    this.#unread = this.#unread.subarray(size);
    return bytes;
  }

  #receive(buffer: Buffer): number {
    try {
      return fs.readSync(blockingDescriptorOf(this.#channel), buffer);
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === "EINTR" ? this.#receive(buffer) : 0;
    }
  }

  /** Throws unless the server has shut down normally. The library ends the log with the reason. */
  #checkExit(): void {
    const path = join(this.#directory, LOG_FILE);
    const log = fs.existsSync(path) ? fs.readFileSync(path, "utf8") : "";
    const [, before = "", reason] = /(.*)\n+(stuck|exit code \d+|signal \d+)\n$/.exec(log) ?? [];
    if (reason === "exit code 0" && this.#hasStarted) return;
    if (reason === "stuck")
      throw new Error(`the server did not respond for ${STUCK_SECONDS} s of real time`);
    if (reason === undefined) throw new Error("the server was killed from outside the simulation");
    if (reason.startsWith("signal")) throw new Error(`the server was ended by ${reason}`);
    const [, setting] = />>> '(.*)'/.exec(log) ?? [];
    const message = before.replace(/^\d+:\w .*? [#*] /, "") + (setting ? ` (${setting})` : "");
    throw new Error(`the server ${this.#hasStarted ? "failed" : "did not start"}: ${message}`);
  }

  #listFiles(): { readonly path: string; readonly stats: fs.Stats }[] {
    return fs
      .readdirSync(this.#directory, { recursive: true, encoding: "utf8" })
      .filter((name) => name !== LOG_FILE)
      .sort()
      .map((name) => join(this.#directory, name))
      .map((path) => ({ path, stats: fs.statSync(path) }))
      .filter(({ stats }) => stats.isFile());
  }
}

/** Returns the arguments for a setting. Redis quotes each one, so it splits no value by itself. */
function toArguments([name, value]: readonly [string, string]): string[] {
  const hasWords = ["user", "client-output-buffer-limit", "rename-command"].includes(name);
  return [`--${name}`, ...(hasWords ? value.split(/\s+/) : [value])];
}
