/**
 * A deterministic in-memory disk with fault injection. The crash model follows Pillai et al. 2014,
 * "All File Systems Are Not Created Equal": anything unsynced may be lost, torn or reordered.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { type Random, randomBelow } from "../../lib/random.ts";
import type { FileSystem, OpenFile } from "../../lib/platform/file_system.ts";
import { SimulatedDirectories, systemError } from "./simulated_directories.ts";
import type { SimulatedFile } from "./simulated_file.ts";

/** Upper bound of the uniformly distributed latency of an operation. */
const LATENCY_MS_MAX = 2;

/** File contents by absolute path. */
export type DiskImage = ReadonlyMap<string, Uint8Array>;

interface SimulatedDiskOptions {
  readonly random: Random;
  /** Timer for latency. Without it, operations complete in a microtask. */
  readonly after?: Environment["after"];
  /** The clock that dates unsynced changes. Without it, they never age. */
  readonly nowMs?: Environment["nowMs"];
}

/** Resources held by the process that is using the disk. */
class Process {
  readonly locks = new Set<string>();
  readonly handles = new Set<OpenFile>();
}

export class SimulatedDisk {
  /** Limit on the total file size. A write beyond it stores what fits and fails with `ENOSPC`. */
  capacityBytes = Infinity;
  /** While true, every operation except closing fails with `EIO`. */
  isFailing = false;
  readonly #options: SimulatedDiskOptions;
  #directories: SimulatedDirectories;
  #process = new Process();
  #operationCount = 0;
  #hook: { readonly operation: number; readonly action: () => void } | undefined;

  constructor(options: SimulatedDiskOptions) {
    this.#options = options;
    this.#directories = new SimulatedDirectories([], options.nowMs);
  }

  /**
   * The file system of the current process. After `kill` or `crash`, its operations never settle;
   * read this property again for the next process.
   */
  get fileSystem(): FileSystem {
    const owner = this.#process;
    const run = <T>(path: string, action: () => T) => this.#run(owner, path, action);
    return {
      makeDirectories: (path) => run(path, () => this.#directories.makeDirectories(path)),
      lockDirectory: (path) => run(path, () => this.#lock(path)),
      syncDirectory: (path) => run(path, () => this.#directories.sync(path)),
      readFile: (path) => run(path, () => Buffer.from(this.#directories.file(path).bytes)),
      open: (path) => run(path, () => this.#open(path, this.#directories.file(path))),
      create: (path) => run(path, () => this.#open(path, this.#directories.create(path))),
      renameSync: (from, to) => this.#runNow(owner, from, () => this.#directories.rename(from, to)),
      remove: (path) => run(path, () => this.#directories.remove(path)),
    };
  }

  /** Synchronous access to the files, without latency, injected errors or the capacity limit. */
  get directories(): SimulatedDirectories {
    return this.#directories;
  }

  get usedBytes(): number {
    return this.#directories.files().reduce((sum, [, file]) => sum + file.bytes.length, 0);
  }

  /** Number of open files and held locks. */
  get handleCount(): number {
    return this.#process.handles.size + this.#process.locks.size;
  }

  /**
   * Calls `action` just before the `nth` operation from now (1 is the next) takes
   * effect, for example to crash there. Replaces any earlier hook.
   */
  beforeOperation(nth: number, action: () => void): void {
    this.#hook = { operation: this.#operationCount + nth, action };
  }

  /** Simulates kill -9: releases locks and freezes handles. Unsynced changes stay in the cache. */
  kill(): void {
    this.#process = new Process();
  }

  /**
   * Simulates a power failure: kills the process, then loses or tears unsynced changes.
   *
   * @param writeBackMs Age at which a change has reached the disk without a sync. By default it
   *   never does, which is all that POSIX promises.
   */
  crash(writeBackMs = Infinity): void {
    this.kill();
    this.#directories.losePower(this.#options.random, writeBackMs);
  }

  /** Flips a random stored bit. Returns the file's path, or `undefined` if nothing is stored. */
  flipBit(): string | undefined {
    const { random } = this.#options;
    const files = this.#directories.files().filter(([, file]) => file.bytes.length > 0);
    if (files.length === 0) return undefined;
    const [path, file] = files[randomBelow(random, files.length)]!;
    file.flipBit(randomBelow(random, 8 * file.bytes.length));
    return path;
  }

  /** Copies all files as a reader sees them now. */
  copy(): DiskImage {
    return new Map(this.#directories.files().map(([path, file]) => [path, file.bytes.slice()]));
  }

  /** Kills the process and replaces all files with `image`, which may come from another disk. */
  restore(image: DiskImage): void {
    this.kill();
    this.#directories = new SimulatedDirectories(image, this.#options.nowMs);
  }

  /** Kills the process and removes all files. */
  wipe(): void {
    this.restore(new Map());
  }

  #lock(path: string): Disposable | undefined {
    const { locks } = this.#process;
    const directory = this.#directories.directory(path);
    if (locks.has(directory)) return undefined;
    locks.add(directory);
    return { [Symbol.dispose]: () => void locks.delete(directory) };
  }

  #open(path: string, file: SimulatedFile): OpenFile {
    const owner = this.#process;
    const opened = (): SimulatedFile => {
      if (!owner.handles.has(handle)) throw systemError("EBADF", path);
      if (this.isFailing) throw systemError("EIO", path);
      return file;
    };
    const handle: OpenFile = {
      size: () => opened().bytes.length,
      read: (offset, length) => Buffer.from(opened().bytes.subarray(offset, offset + length)),
      write: (offset, bytes) =>
        this.#run(owner, path, () => this.#write(path, opened(), offset, bytes)),
      sync: () => this.#run(owner, path, () => opened().sync()),
      blocking: {
        write: (offset, bytes) =>
          this.#runNow(owner, path, () => this.#write(path, opened(), offset, bytes)),
        truncate: (length) => this.#runNow(owner, path, () => opened().truncate(length)),
        sync: () => this.#runNow(owner, path, () => opened().sync()),
        close: () => void owner.handles.delete(handle),
      },
      isRemoved: () => this.#directories.files().every(([, other]) => other !== file),
      close: () => this.#schedule(owner, () => void owner.handles.delete(handle)),
    };
    owner.handles.add(handle);
    return handle;
  }

  #write(path: string, file: SimulatedFile, offset: number, bytes: Uint8Array): void {
    const freeBytes = Math.max(0, this.capacityBytes - this.usedBytes);
    const writableBytes = Math.max(0, file.bytes.length + freeBytes - offset);
    file.write(offset, bytes.subarray(0, writableBytes));
    if (writableBytes < bytes.length) throw systemError("ENOSPC", path);
  }

  #run<T>(owner: Process, path: string, action: () => T): Promise<T> {
    return this.#schedule(owner, () => {
      if (this.isFailing) throw systemError("EIO", path);
      return action();
    });
  }

  /** Runs a blocking operation. It has no effect if `owner` has been killed, even by the hook. */
  #runNow(owner: Process, path: string, action: () => void): void {
    if (!this.#beginOperation(owner)) return;
    if (this.isFailing) throw systemError("EIO", path);
    action();
  }

  /** Counts an operation and runs the hook. Returns whether `owner` is still alive. */
  #beginOperation(owner: Process): boolean {
    if (owner === this.#process) {
      this.#operationCount += 1;
      if (this.#operationCount === this.#hook?.operation) this.#hook.action();
    }
    return owner === this.#process;
  }

  /** Runs `action` after the latency, unless `owner` has been killed by then. */
  async #schedule<T>(owner: Process, action: () => T): Promise<T> {
    const { after, random } = this.#options;
    await new Promise<void>((resolve) => {
      if (after === undefined) resolve();
      else after(random() * LATENCY_MS_MAX, resolve);
    });
    return this.#beginOperation(owner) ? action() : new Promise<never>(() => {});
  }
}
