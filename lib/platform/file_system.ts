/**
 * The file operations that a journal needs, so that it can run on a real or a simulated disk.
 *
 * @module
 */
import {
  close,
  closeSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsync,
  ftruncateSync,
  open as openDescriptor,
  readSync,
  renameSync,
  write,
  writeSync,
} from "node:fs";
import { type FileHandle, open, readFile, rm } from "node:fs/promises";
import { promisify } from "node:util";
import { isError } from "../errors.ts";
import { lockDirectory } from "./directory_lock.ts";
import { makeDirectories } from "./make_directories.ts";

/**
 * A file system with POSIX durability: a created, renamed or removed name is durable only after its
 * directory is synced. Errors carry a system `code`, such as `ENOSPC`.
 */
export interface FileSystem {
  /** Creates a directory and its missing parents, accessible only to their owner. */
  makeDirectories(path: string): Promise<void>;
  /**
   * Locks a directory until the result is disposed or the process exits. Resolves to `undefined` if
   * it is already locked.
   */
  lockDirectory(path: string): Promise<Disposable | undefined>;
  /** Makes the names in a directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Reads a whole file, which may be read-only. Rejects with `ENOENT` if it does not exist. */
  readFile(path: string): Promise<Buffer>;
  /** Opens a file for reading and writing. Rejects with `ENOENT` if it does not exist. */
  open(path: string): Promise<OpenFile>;
  /** Creates and opens an owner-only file. Rejects with `EEXIST` if it exists. */
  create(path: string): Promise<OpenFile>;
  /**
   * Renames a file within its directory, atomically replacing `to`. On Windows, it throws
   * `EPERM` while `to` is open.
   */
  renameSync(from: string, to: string): void;
  /** Removes a file if it exists. */
  remove(path: string): Promise<void>;
}

/** Synchronous read access to an open file. */
export interface ReadableFile {
  /** Returns the current size in bytes. */
  size(): number;
  /** Reads `length` bytes into a new buffer, or fewer if the file ends first. */
  read(offset: number, length: number): Buffer;
}

/** Synchronous write access to an open file; see {@linkcode OpenFile} for the operations. */
export interface BlockingFile {
  write(offset: number, bytes: Uint8Array): void;
  truncate(length: number): void;
  sync(): void;
}

/** A file that is open for reading and writing. */
export interface OpenFile extends ReadableFile {
  /** Writes all of `bytes`. A failed write may have written some of them. */
  write(offset: number, bytes: Uint8Array): Promise<void>;
  /** Makes the content and size durable. */
  sync(): Promise<void>;
  /** The operations that no turn of the event loop may interrupt. A pending `write` may follow them. */
  readonly blocking: BlockingFile & { close(): void };
  /** Checks whether the file has been removed or replaced since it was opened. */
  isRemoved(): boolean;
  /** Closes the file, unless it is closed already. No operation may be pending. */
  close(): Promise<void>;
}

const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;

/** The operating system's file system. */
export const NODE_FILE_SYSTEM: FileSystem = {
  makeDirectories: async (path) => makeDirectories(path, DIRECTORY_MODE),
  lockDirectory: async (path) => lockDirectory(path),
  async syncDirectory(path) {
    const directory = await open(path, "r");
    try {
      await syncFile(directory);
    } catch (error) {
      ignoreOnWindows(error);
    } finally {
      await directory.close();
    }
  },
  readFile: (path) => readFile(path),
  open: async (path) => wrapDescriptor(await promisify(openDescriptor)(path, "r+")),
  create: async (path) => wrapDescriptor(await promisify(openDescriptor)(path, "wx+", FILE_MODE)),
  renameSync: (from, to) => renameSync(from, to),
  remove: (path) => rm(path, { force: true }),
};

/** Returns read access to the file descriptor of `file`. */
export function readableFile(file: { readonly fd: number }): ReadableFile {
  return {
    size: () => fstatSync(file.fd).size,
    read(offset, length) {
      const bytes = Buffer.allocUnsafe(length);
      let filled = 0;
      while (filled < length) {
        const count = readSync(file.fd, bytes, filled, length - filled, offset + filled);
        if (count === 0) break;
        filled += count;
      }
      return bytes.subarray(0, filled);
    },
  };
}

/** Returns synchronous write access to the file descriptor of `file`. */
export function blockingFile(file: { readonly fd: number }): BlockingFile {
  return {
    write(offset, bytes) {
      for (let done = 0; done < bytes.length;)
        done += writeSync(file.fd, bytes, done, bytes.length - done, offset + done);
    },
    truncate: (length) => ftruncateSync(file.fd, length),
    sync: () => fdatasyncSync(file.fd),
  };
}

/**
 * Makes a file durable through its descriptor, because the `FileHandle` of Yarn Plug'n'Play does not
 * implement `sync()` and `datasync()`. The caller must keep the file open until this resolves.
 */
export async function syncFile(file: FileHandle): Promise<void> {
  await promisify(fsync)(file.fd);
}

/** Checks whether `error` is a system error with one of the given codes. */
export function hasErrorCode(error: unknown, ...codes: readonly string[]): boolean {
  return isError(error) && "code" in error && codes.includes(String(error.code));
}

/**
 * Handles an error from syncing a directory, which Windows does not support. Callers try anyway,
 * because a simulated disk needs the sync on every system.
 */
export function ignoreOnWindows(error: unknown): void {
  if (process.platform !== "win32") throw error;
}

/** Uses a plain descriptor, because a `FileHandle` cannot be closed synchronously. */
function wrapDescriptor(fd: number): OpenFile {
  let isOpen = true;
  const file = {
    get fd(): number {
      // The system may have given the number to another file.
      if (!isOpen) throw Object.assign(new Error("cannot use a closed file"), { code: "EBADF" });
      return fd;
    },
  };
  const release = <T>(closeDescriptor: (fd: number) => T): T | undefined => {
    if (!isOpen) return undefined;
    isOpen = false;
    return closeDescriptor(fd);
  };
  return {
    ...readableFile(file),
    async write(offset, bytes) {
      for (let done = 0; done < bytes.length;)
        done += await new Promise<number>((resolve, reject) => {
          write(file.fd, bytes, done, bytes.length - done, offset + done, (error, count) =>
            error ? reject(error) : resolve(count),
          );
        });
    },
    sync: async () => promisify(fdatasync)(file.fd),
    blocking: { ...blockingFile(file), close: () => release(closeSync) },
    isRemoved: () => fstatSync(file.fd).nlink === 0,
    close: async () => release(promisify(close)),
  };
}
