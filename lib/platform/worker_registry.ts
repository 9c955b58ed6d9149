/**
 * A directory in which the node:cluster workers of one application list their UDP ports. It needs no
 * code in the primary process, which may belong to a process manager such as PM2.
 *
 * Each worker creates an empty file named `PID-PORT` before it reads the directory. Of any two
 * workers that start together, at least one therefore finds the other.
 *
 * @module
 */
import { createHash } from "node:crypto";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { InvalidValueError } from "../errors.ts";
import { bindUdp } from "./udp_socket.ts";

const HOST = "127.0.0.1";

const FILE_NAME_PATTERN = /^([1-9]\d*)-([1-9]\d*)$/;

/** Number of attempts to create the file, whose directory a departing worker may remove meanwhile. */
const REGISTER_ATTEMPTS_MAX = 3;

/**
 * Returns the directories in which this process must register: one for the workers of its primary,
 * and one for all processes that use its data directory, whatever has started them.
 *
 * @param group A name that separates several groups of sockets in one application.
 * @throws InvalidValueError if this process is not a worker and has no data directory.
 */
export function registryDirectories(group: string, dataDirectory: string | undefined): string[] {
  // Loading node:cluster only here keeps it out of the startup time of other programs.
  const directories = process.getBuiltinModule("node:cluster").isWorker ? [directoryOf(group)] : [];
  if (dataDirectory !== undefined) {
    const path = realpathSync.native(dataDirectory);
    // The hash keeps a process that opens a copy from joining the workers of the original.
    directories.push(join(path, `workers-${hashOf([path])}`));
  }
  if (directories.length > 0) return directories;
  throw new InvalidValueError(
    "cannot find the other workers: this process is not a node:cluster worker; set `dir`, start it with `pm2 start -i`, or give `peers` the addresses of the other nodes",
  );
}

export class WorkerRegistry {
  readonly #directory: string;
  readonly #port: string;
  readonly #ownPath: string;
  /** The files of the other workers that were running at the latest check. */
  #liveFiles = new Set<string>();

  /** @param port The UDP port that this process has bound on 127.0.0.1. */
  constructor(directory: string, port: number) {
    this.#directory = directory;
    this.#port = String(port);
    this.#ownPath = join(this.#directory, `${process.pid}-${port}`);
  }

  /**
   * Registers this process, and returns the addresses of the other running workers. Call it
   * periodically, because the system deletes temporary files after a few days.
   *
   * @throws InvalidValueError if another user owns the directory.
   * @throws Error with a system code such as `EROFS` if the directory cannot be written.
   */
  async refresh(): Promise<string[]> {
    if (!existsSync(this.#ownPath)) this.#register();
    const liveFiles = new Set<string>();
    const addresses: string[] = [];
    for (const file of readdirSync(this.#directory)) {
      const [, pid, port] = FILE_NAME_PATTERN.exec(file) ?? [];
      if (port === undefined || port === this.#port) continue;
      // A file may predate a reboot, after which an unrelated process can have the same ID.
      if (isRunning(Number(pid)) && (this.#liveFiles.has(file) || (await isBound(Number(port))))) {
        liveFiles.add(file);
        addresses.push(`${HOST}:${port}`);
      } else rmSync(join(this.#directory, file), { force: true });
    }
    this.#liveFiles = liveFiles;
    return addresses;
  }

  /** Removes this process from the list. The last worker also removes the directory. */
  close(): void {
    try {
      rmSync(this.#ownPath, { force: true });
      rmdirSync(this.#directory);
    } catch {
      // Other workers are still listed, and they delete a file that this one leaves behind.
    }
  }

  #register(): void {
    for (let attempt = 1; ; attempt++) {
      try {
        mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
        checkOwner(this.#directory);
        return writeFileSync(this.#ownPath, "");
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code !== "ENOENT" || attempt === REGISTER_ATTEMPTS_MAX) throw error;
      }
    }
  }
}

/**
 * Returns the directory for the workers of this process's primary. It does not depend on the
 * program's path, which a deployment may change between an old worker and its replacement.
 */
function directoryOf(group: string): string {
  const { pm_id, name, namespace, uid, PM2_HOME } = process.env;
  // One PM2 daemon is the primary of all its applications.
  const application = pm_id === undefined ? [] : [namespace, name];
  // PM2's directory is preferred because a reload can change TMPDIR. An application that PM2 runs
  // as another user cannot write to it.
  const parent = (pm_id !== undefined && uid === undefined && PM2_HOME) || tmpdir();
  return join(parent, `hearsay-workers-${process.ppid}-${hashOf([group, ...application])}`);
}

function hashOf(parts: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(parts)).digest("hex").slice(0, 16);
}

/** Rejects a directory that another user has prepared, who could add or hide workers. */
function checkOwner(directory: string): void {
  const { uid } = lstatSync(directory);
  // Windows has no user IDs, and gives each user a private temporary directory.
  if (uid !== (process.geteuid?.() ?? uid))
    throw new InvalidValueError(`cannot list the workers in ${directory}: another user owns it`);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    // The process has exited, or belongs to another user and so is not a worker.
    return false;
  }
}

async function isBound(port: number): Promise<boolean> {
  const socket = await bindUdp(HOST, port).catch(() => undefined);
  await socket?.close();
  return socket === undefined;
}
