/**
 * The synchronous functions of node:fs for one simulated process, on its host's simulated disk.
 * Operations that take several system calls are generators, so that their asynchronous forms can be
 * interrupted between the calls.
 *
 * @module
 */
import fs from "node:fs";
import { devNull } from "node:os";
import { join as systemJoin } from "node:path";
import { basename, dirname, join, relative } from "node:path/posix";
import { types } from "node:util";
import { randomBelow } from "../../../lib/random.ts";
import { diskPath, SimulatedDirectories, systemPath } from "../../cluster/simulated_directories.ts";
import { SimulatedFile } from "../../cluster/simulated_file.ts";
import { type ProgramProcess, outside } from "./context.ts";
import { DirectoryReader } from "./directory_reader.ts";
import {
  encode,
  type FileCallOptions as Options,
  O_DSYNC,
  O_SYNC,
  parseFlags,
  parseMode,
  parseOptions,
  parseRange,
  parseTimeMs,
  systemError,
  toText,
} from "./file_arguments.ts";
import { createStats, type Metadata, metadataOf, timesAt } from "./file_metadata.ts";
import { contains, initialDirectories, kindOf, realTwinOf } from "./file_paths.ts";

type Entry = SimulatedFile | "directory";
type Steps<T = void> = Generator<undefined, T>;
type Target = fs.PathLike | number | { readonly fd: number };

/** The result of looking up a path. */
interface Location {
  readonly path: string;
  readonly entry: Entry | undefined;
  readonly isReal: boolean;
  /** Throws the error of the system call that looked up the path. */
  fail(code: string): never;
}

/** A file that is open. A child that inherits the descriptor shares the offset. */
type OpenLocation = Location & { entry: Entry; flags: number; offset: number };

const { O_RDWR, O_WRONLY, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, S_IFCHR, S_IFDIR, S_IFREG } =
  fs.constants;

/** The permissions that a new file does not get. */
const UMASK = 0o022;

/** The characters from which `mkdtemp` draws the end of a name. */
const NAME_CHARACTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

const NULL_DEVICE = "/dev/null";

/** The system calls that may use the null device. Others, such as `unlink`, would change /dev. */
const NULL_DEVICE_CALLS = ["open", "access", "stat", "lstat"];

/** The first file descriptor. It is so high that it cannot be mistaken for a real one. */
const FD_MIN = 1_000_000;

export class FileOperations {
  /** The call in progress, for the message of an escape. */
  call = "";
  /** An error whose stack shows that call, if it was made in an earlier turn. */
  site: Error | undefined;
  readonly #process: ProgramProcess;
  #tree: SimulatedDirectories;
  readonly #open = new Map<number, OpenLocation>();
  #nextFd = FD_MIN;
  readonly #nullDevice = new SimulatedFile();

  constructor(process: ProgramProcess) {
    this.#process = process;
    this.#tree = process.host.disk.directories;
    for (const directory of initialDirectories(process)) {
      if (this.#tree.find(directory) !== undefined) continue;
      this.#tree.makeDirectories(directory);
      this.#syncAncestors(directory);
    }
  }

  /**
   * Switches to a copy of the files. A process that has ended cannot be stopped before the end of
   * its turn, and errors would make a loop that retries its writes spin forever.
   */
  detach(): void {
    const original = this.#process.host.disk.directories;
    if (this.#tree !== original) return;
    this.#tree = new SimulatedDirectories(
      original.files().map(([path, { bytes }]) => [path, bytes]),
    );
    const directories = new Set(["/"]);
    for (const directory of directories) {
      this.#tree.makeDirectories(directory);
      for (const path of original.list(directory))
        if (original.find(path) === "directory") directories.add(path);
    }
    const copies = new Map(original.files().map(([path, file]) => [file, this.#tree.file(path)]));
    for (const [fd, open] of this.#open) {
      if (open.entry === "directory") continue;
      const entry = copies.get(open.entry) ?? new SimulatedFile(open.entry.bytes);
      this.#open.set(fd, { ...open, entry });
    }
  }

  /** Returns a function that writes to an open file, even after `fd` has been closed. */
  writerOf(fd: number): (bytes: Uint8Array) => void {
    const open = this.#descriptor("spawn", fd);
    return (bytes) => void this.#write(open, bytes);
  }

  open(given: fs.PathLike, flag?: string | number | null, mode?: fs.Mode): number {
    const flags = parseFlags(flag ?? "r");
    const isWrite = (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) !== 0;
    const at: Location = this.#locate("open", given, isWrite);
    if (at.entry && flags & O_CREAT && flags & O_EXCL) at.fail("EEXIST");
    if (at.entry === "directory" && isWrite) at.fail("EISDIR");
    if (!at.entry && !(flags & O_CREAT && this.#tree.find(dirname(at.path)))) at.fail("ENOENT");
    const entry = at.entry ?? this.#tree.create(at.path);
    if (!at.entry) this.#created(at.path, mode ?? 0o666);
    const fd = this.#nextFd++;
    this.#open.set(fd, { ...at, entry, flags, offset: 0 });
    if (flags & O_TRUNC && at.entry && at.path !== NULL_DEVICE) this.ftruncate(fd);
    return fd;
  }

  close(fd: number): void {
    if (fd === 1 || fd === 2 || this.#isPipedStdin(fd)) return;
    if (this.#descriptor("close", fd)) this.#open.delete(fd);
  }

  read(fd: number, buffer: ArrayBufferView, ...range: unknown[]): number {
    if (this.#isPipedStdin(fd)) {
      const { bytes, position } = parseRange(buffer, range);
      if (position !== undefined) throw this.#escape("of stdin at a position is not simulated");
      return this.#readStdin(bytes.length).copy(bytes);
    }
    const open = this.#descriptor("read", fd);
    if (open.flags & O_WRONLY) throw systemError("EBADF", "read");
    if (open.entry === "directory") throw systemError("EISDIR", "read");
    const { bytes, position } = parseRange(buffer, range);
    const content = open.entry.bytes.subarray(position ?? open.offset).subarray(0, bytes.length);
    bytes.set(content);
    if (position === undefined) open.offset += content.length;
    return content.length;
  }

  readv(fd: number, buffers: readonly ArrayBufferView[], position?: unknown): number {
    let count = 0;
    for (const buffer of buffers) {
      const next = typeof position === "number" && position >= 0 ? position + count : null;
      count += this.read(fd, buffer, 0, buffer.byteLength, next);
    }
    return count;
  }

  write(fd: number, data: string | ArrayBufferView, ...range: unknown[]): number {
    const { bytes, position } =
      typeof data === "string"
        ? parseRange(Buffer.from(data, range[1] as BufferEncoding), [0, undefined, range[0]])
        : parseRange(data, range);
    if (fd === 1 || fd === 2) {
      if (this.#process.redirections[fd] === undefined)
        process[fd === 1 ? "stdout" : "stderr"].write(Buffer.from(bytes));
      else if (!this.#process.writeRedirected(fd, bytes)) throw systemError("EPIPE", "write");
      return bytes.length;
    }
    return this.#write(this.#descriptor("write", fd), bytes, position);
  }

  #write(open: OpenLocation, bytes: Uint8Array, position?: number): number {
    if (!(open.flags & (O_WRONLY | O_RDWR))) throw systemError("EBADF", "write");
    if (open.path === NULL_DEVICE) return bytes.length;
    const file = open.entry as SimulatedFile;
    const offset = open.flags & O_APPEND ? file.bytes.length : (position ?? open.offset);
    file.write(offset, bytes);
    if (open.flags & (O_SYNC | O_DSYNC)) file.sync();
    if (position === undefined) open.offset = offset + bytes.length;
    this.#touch(file);
    return bytes.length;
  }

  writev(fd: number, buffers: readonly ArrayBufferView[], position?: unknown): number {
    const bytes = Buffer.concat(buffers.map((buffer) => parseRange(buffer, []).bytes));
    return this.write(fd, bytes, 0, bytes.length, position);
  }

  fsync(fd: number): void {
    if (fd === 1 || fd === 2) return;
    const { entry, path } = this.#descriptor("fsync", fd);
    if (entry !== "directory") entry.sync();
    else if (this.#tree.find(path) === "directory") this.#tree.sync(path);
  }

  fdatasync(fd: number): void {
    this.fsync(fd);
  }

  ftruncate(fd: number, length = 0): void {
    const { entry, flags, path } = this.#descriptor("ftruncate", fd);
    if (!(flags & (O_WRONLY | O_RDWR)) || path === NULL_DEVICE)
      throw systemError("EINVAL", "ftruncate");
    (entry as SimulatedFile).truncate(Math.max(0, length));
    this.#touch(entry);
  }

  *truncate(path: fs.PathLike, length?: number): Steps {
    yield* this.#withFile(path, { flag: "r+" }, [(fd) => this.ftruncate(fd, length)]);
  }

  *readFile(target: Target, given?: Options | string): Steps<Buffer | string> {
    const options = parseOptions(given);
    let bytes: Buffer = Buffer.alloc(0);
    const read = (fd: number): void => {
      if (this.#isPipedStdin(fd)) bytes = this.#readStdin(Infinity);
      else {
        bytes = Buffer.alloc(this.fstat(fd).size);
        bytes = bytes.subarray(0, this.read(fd, bytes));
      }
    };
    yield* this.#withFile(target, options, [read]);
    return encode(bytes, options.encoding ?? "buffer");
  }

  *writeFile(target: Target, data: unknown, given?: Options | string, flag = "w"): Steps {
    const options = { flag, ...parseOptions(given) };
    const isText = typeof data === "string";
    const bytes = isText ? Buffer.from(data, options.encoding as BufferEncoding) : data;
    const { bytes: checked } = parseRange(bytes as ArrayBufferView, []);
    const sync = options.flush === true ? [(fd: number) => this.fsync(fd)] : [];
    yield* this.#withFile(target, options, [(fd) => this.write(fd, checked), ...sync]);
  }

  appendFile(target: Target, data: unknown, options?: Options | string): Steps {
    return this.writeFile(target, data, options, "a");
  }

  *copyFile(from: fs.PathLike, to: fs.PathLike, mode = 0): Steps {
    const source: Location = this.#locate("copyfile", from, false, to);
    if (source.entry === undefined || source.entry === "directory")
      source.fail(source.entry ? "EISDIR" : "ENOENT");
    const { entry, path } = this.#locate("copyfile", to, true);
    if (entry && mode & fs.constants.COPYFILE_EXCL) source.fail("EEXIST");
    if (entry === "directory") source.fail("EISDIR");
    if (!this.#tree.find(dirname(path))) source.fail("ENOENT");
    const { mode: permissions } = this.#metadata(source);
    yield* this.writeFile(to, source.entry.bytes.slice());
    this.#metadata(this.#locate("copyfile", to, true)).mode = permissions;
  }

  *cp(from: fs.PathLike, to: fs.PathLike, options: fs.CopyOptions = {}): Steps {
    const source = toText(from);
    const target = toText(to);
    const isWanted = options.filter ? options.filter(source, target) : true;
    if (types.isPromise(isWanted))
      throw this.#escape("with an asynchronous filter is not simulated");
    if (!isWanted) return;
    const stats = this.lstat(source)!;
    const { entry, path } = this.#locate("cp", target, true);
    const isDirectory = stats.isDirectory();
    const fail = (code: string, problem: string): never => {
      throw Object.assign(new Error(`Cannot copy ${source} to ${target}: ${problem}`), { code });
    };
    if (entry && isDirectory !== (entry === "directory")) {
      const code = isDirectory ? "ERR_FS_CP_DIR_TO_NON_DIR" : "ERR_FS_CP_NON_DIR_TO_DIR";
      fail(code, "only one of them is a directory");
    }
    if (contains(this.#resolve(source), path) || (entry && this.lstat(path)!.ino === stats.ino))
      fail("ERR_FS_CP_EINVAL", "the destination is the source, or is inside it");
    if (isDirectory && !options.recursive) fail("ERR_FS_EISDIR", "recursive is not set");
    const isKept = entry !== undefined && options.force === false;
    if (isKept && options.errorOnExist) fail("ERR_FS_CP_EEXIST", "the destination exists");
    this.mkdir(dirname(path), { recursive: true });
    if (isDirectory) {
      this.mkdir(path, { recursive: true });
      if (!entry) this.chmod(path, stats.mode);
      for (const name of this.readdir(source) as string[]) {
        yield;
        yield* this.cp(systemJoin(source, name), systemJoin(target, name), options);
      }
    } else if (!isKept) {
      if (entry) this.unlink(target);
      yield* this.copyFile(source, target, options.mode);
      if (options.preserveTimestamps) this.utimes(target, stats.atime, stats.mtime);
    }
  }

  link(from: fs.PathLike, to: fs.PathLike): void {
    const source: Location = this.#locate("link", from, true, to);
    const { entry, path } = this.#locate("link", to, true);
    if (!source.entry || !this.#tree.find(dirname(path))) source.fail("ENOENT");
    if (entry) source.fail("EEXIST");
    if (source.entry === "directory") source.fail("EPERM");
    this.#tree.link(path, source.entry);
    this.#touch(dirname(path));
  }

  /** The simulated disk has no symbolic links, so only a real path can be one. */
  readlink(given: fs.PathLike, options?: Options): Buffer | string {
    const at = this.#existing("readlink", given);
    if (!at.isReal) at.fail("EINVAL");
    return outside(() => fs.readlinkSync(systemPath(at.path), options as fs.EncodingOption));
  }

  rename(from: fs.PathLike, to: fs.PathLike): void {
    const source: Location = this.#locate("rename", from, true, to);
    const { entry, path } = this.#locate("rename", to, true);
    if (!source.entry || !this.#tree.find(dirname(path))) source.fail("ENOENT");
    if (source.path === path || (entry === source.entry && entry !== "directory")) return;
    if (source.entry === "directory") {
      if (contains(source.path, path)) source.fail("EINVAL");
      if (entry instanceof SimulatedFile) source.fail("ENOTDIR");
      if (entry && this.#tree.list(path).length > 0) source.fail("ENOTEMPTY");
      this.#moveDirectory(source.path, path);
      for (const each of [source.path, path]) this.#syncAncestors(each);
    } else if (entry === "directory") source.fail("EISDIR");
    else this.#tree.rename(source.path, path);
    for (const each of [source.path, path]) this.#touch(dirname(each));
  }

  unlink(given: fs.PathLike): void {
    const at = this.#existing("unlink", given, true);
    if (at.entry === "directory") at.fail("EISDIR");
    this.#tree.remove(at.path);
    this.#touch(dirname(at.path));
  }

  rmdir(given: fs.PathLike, options?: Options): void {
    if (options?.recursive) throw this.#escape("with recursive is not simulated; use rm");
    const at = this.#existing("rmdir", given, true);
    if (at.entry !== "directory") at.fail("ENOTDIR");
    if (this.#tree.list(at.path).length > 0) at.fail("ENOTEMPTY");
    this.#tree.remove(at.path);
    this.#touch(dirname(at.path));
  }

  *rm(given: fs.PathLike, options?: Options): Steps {
    const at = this.#locate("lstat", given, true);
    if (at.entry === undefined && !options?.force) at.fail("ENOENT");
    if (at.entry instanceof SimulatedFile) this.unlink(given);
    if (at.entry !== "directory") return;
    if (!options?.recursive) {
      const message = `Path is a directory: rm returned EISDIR (is a directory) ${String(given)}`;
      throw Object.assign(new Error(message), { code: "ERR_FS_EISDIR" });
    }
    for (const path of this.#tree.list(at.path)) {
      yield* this.rm(path, { recursive: true, force: true });
      yield;
    }
    this.rmdir(given);
  }

  mkdir(given: fs.PathLike, settings?: Options | fs.Mode): string | undefined {
    const options = typeof settings === "object" ? settings : { mode: settings };
    const at = this.#locate("mkdir", given, this.#tree.find(this.#resolve(given)) === undefined);
    if (at.entry === "directory" && options?.recursive) return undefined;
    if (at.entry) at.fail("EEXIST");
    const hasParent = this.#tree.find(dirname(at.path)) !== undefined;
    if (!hasParent && !options?.recursive) at.fail("ENOENT");
    const first = hasParent ? systemPath(at.path) : this.mkdir(dirname(at.path), options);
    this.#tree.makeDirectories(at.path);
    this.#created(at.path, options?.mode ?? 0o777);
    return options?.recursive ? first : undefined;
  }

  mkdtemp(prefix: fs.PathLike, options?: Options | string): Buffer | string {
    const draw = () => NAME_CHARACTERS[randomBelow(this.#process.entropy, NAME_CHARACTERS.length)];
    const name = toText(prefix) + Array.from({ length: 6 }, draw).join("");
    const at = this.#locate("mkdtemp", name, true);
    if (!this.#tree.find(dirname(at.path))) at.fail("ENOENT");
    this.mkdir(name, 0o700);
    return encode(Buffer.from(name), parseOptions(options).encoding);
  }

  opendir(given: fs.PathLike, options?: Options): DirectoryReader {
    const at = this.#existing("opendir", given);
    if (at.entry !== "directory") at.fail("ENOTDIR");
    const entries = this.readdir(given, { ...options, withFileTypes: true }) as fs.Dirent[];
    return new DirectoryReader(this.#process, toText(given), entries);
  }

  readdir(given: fs.PathLike, settings?: Options | string): unknown[] {
    const { encoding, recursive, withFileTypes } = parseOptions(settings);
    const at = this.#existing("scandir", given);
    if (at.entry !== "directory") at.fail("ENOTDIR");
    const list = (path: string): string[] =>
      at.isReal
        ? outside(() => fs.readdirSync(systemPath(path))).map((name) => join(path, name))
        : this.#tree.list(path);
    const paths = list(at.path).sort();
    for (const path of recursive ? paths : [])
      if (this.stat(path)!.isDirectory()) paths.push(...list(path).sort());
    return paths.map((path) => {
      const name = relative(at.path, path);
      if (!withFileTypes) return encode(Buffer.from(systemPath(name)), encoding);
      const type = this.stat(path)!.isFile() ? 1 : 2;
      const parent = join(toText(given), dirname(name));
      return Reflect.construct(fs.Dirent, [
        encode(Buffer.from(basename(name)), encoding),
        type,
        name.includes("/") ? systemPath(parent) : parent,
      ]);
    });
  }

  stat(given: fs.PathLike, options?: Options, syscall = "stat"): fs.Stats | undefined {
    const at = this.#locate(syscall, given);
    if (at.entry) return this.#stats(at, options);
    return options?.throwIfNoEntry === false ? undefined : at.fail("ENOENT");
  }

  lstat(given: fs.PathLike, options?: Options): fs.Stats | undefined {
    return this.stat(given, options, "lstat");
  }

  fstat(fd: number, options?: Options): fs.Stats {
    return this.#stats(this.#descriptor("fstat", fd), options);
  }

  chmod(given: fs.PathLike, mode: fs.Mode): void {
    this.#change(this.#existing("chmod", given, true), { mode: parseMode(mode) });
  }

  fchmod(fd: number, mode: fs.Mode): void {
    this.#change(this.#descriptor("fchmod", fd), { mode: parseMode(mode) });
  }

  chown(given: fs.PathLike, uid: number, gid: number): void {
    this.#change(this.#existing("chown", given, true), owner(uid, gid));
  }

  lchown(given: fs.PathLike, uid: number, gid: number): void {
    this.#change(this.#existing("lchown", given, true), owner(uid, gid));
  }

  fchown(fd: number, uid: number, gid: number): void {
    this.#change(this.#descriptor("fchown", fd), owner(uid, gid));
  }

  utimes(given: fs.PathLike, atime: fs.TimeLike, mtime: fs.TimeLike): void {
    this.#change(this.#existing("utime", given, true), times(atime, mtime));
  }

  lutimes(given: fs.PathLike, atime: fs.TimeLike, mtime: fs.TimeLike): void {
    this.#change(this.#existing("lutime", given, true), times(atime, mtime));
  }

  futimes(fd: number, atime: fs.TimeLike, mtime: fs.TimeLike): void {
    this.#change(this.#descriptor("futime", fd), times(atime, mtime));
  }

  access(given: fs.PathLike, mode = 0): void {
    const at = this.#existing("access", given);
    if (at.isReal && mode & fs.constants.W_OK) at.fail("EROFS");
    if (mode & fs.constants.X_OK && !(this.#stats(at).mode & 0o111)) at.fail("EACCES");
  }

  /** Describes an empty ext4 file system of 1 TiB, because the simulated disk never fills up. */
  statfs(given: fs.PathLike, options?: { bigint?: boolean }): object {
    this.#existing("statfs", given);
    const blocks = 2 ** 28;
    const sizes = { bsize: 4096, frsize: 4096, blocks, bfree: blocks, bavail: blocks };
    const fields = Object.entries({ type: 0xef53, ...sizes, files: blocks, ffree: blocks });
    return Object.fromEntries(fields.map(([name, n]) => [name, options?.bigint ? BigInt(n) : n]));
  }

  exists(given: fs.PathLike): boolean {
    try {
      return this.#locate("access", given).entry !== undefined;
    } catch {
      // An escape has already failed the run.
      return false;
    }
  }

  realpath(given: fs.PathLike, options?: Options | string): Buffer | string {
    const { path, isReal } = this.#existing("realpath", given);
    const real = isReal ? outside(() => fs.realpathSync(systemPath(path))) : systemPath(path);
    return encode(Buffer.from(real), parseOptions(options).encoding);
  }

  /** Runs each action as a step on `target`, which is opened and closed unless it is open. */
  *#withFile(target: Target, options: Options, actions: ((fd: number) => unknown)[]): Steps {
    const checkSignal = (): void => {
      if (options.signal?.aborted !== true) return;
      const error = new Error("The operation was aborted", { cause: options.signal.reason });
      throw Object.assign(error, { name: "AbortError", code: "ABORT_ERR" });
    };
    checkSignal();
    const given = typeof target === "number" ? target : (target as { fd?: number } | null)?.fd;
    const fd = given ?? this.open(target as fs.PathLike, options.flag, options.mode);
    try {
      for (const action of actions) {
        yield;
        checkSignal();
        action(fd);
      }
      yield;
    } finally {
      if (given === undefined) this.#open.delete(fd);
    }
  }

  #resolve(given: fs.PathLike): string {
    return diskPath(toText(given), this.#process.options.dataDirectory);
  }

  #locate(syscall: string, given: fs.PathLike, isWrite = false, to?: fs.PathLike): Location {
    const process = this.#process;
    const { dataDirectory, isTestCode } = process.options;
    const path = this.#resolve(given);
    const errorOf = (code: string) => systemError(code, syscall, toText(given), to && toText(to));
    const fail = (code: string): never => {
      throw errorOf(code);
    };
    if (toText(given) === "") fail("ENOENT");
    if ((path === NULL_DEVICE || given === devNull) && NULL_DEVICE_CALLS.includes(syscall))
      return { path: NULL_DEVICE, entry: this.#nullDevice, isReal: false, fail };
    const kind = kindOf(process, this.#tree, path, isWrite);
    if (kind === "simulated") {
      let parent = dirname(path);
      while (this.#tree.find(parent) === undefined) parent = dirname(parent);
      if (this.#tree.find(parent) !== "directory") fail("ENOTDIR");
      const entry = this.#tree.find(path);
      const twin = entry || isWrite ? undefined : realTwinOf(process, toText(given));
      if (twin !== undefined)
        process.noteProbe(`the real ${twin}; the files option can create ${systemPath(path)}`);
      return { path, entry, isReal: false, fail };
    }
    const real = systemPath(path);
    const advice = isTestCode
      ? "a test must use real files before or after the simulation"
      : isWrite
        ? `a host can write only below /tmp and its dataDirectory option, ${systemPath(dataDirectory)}`
        : "add the path to the host's readOnly or files option";
    const refusal = `of the real path ${real} is not simulated; ${advice}`;
    if (kind === "refused") throw this.#escape(refusal);
    if (kind === "missing") {
      process.noteProbe(`the path ${real}, which appears to be missing`);
      const deny = (code: string): never => {
        throw process.deny(errorOf(code), `${this.call} ${refusal}`, this.site);
      };
      return { path, entry: undefined, isReal: true, fail: deny };
    }
    try {
      const read = () =>
        fs.statSync(real).isDirectory() ? "directory" : new SimulatedFile(fs.readFileSync(real));
      return { path, entry: outside(read), isReal: true, fail };
    } catch (error) {
      const { code } = error as { code: string };
      return code === "ENOENT" ? { path, entry: undefined, isReal: true, fail } : fail(code);
    }
  }

  #existing(syscall: string, given: fs.PathLike, isWrite = false): Location {
    const at = this.#locate(syscall, given, isWrite);
    return at.entry ? at : at.fail("ENOENT");
  }

  #descriptor(syscall: string, fd: number) {
    if (fd >= 0 && fd < FD_MIN)
      throw this.#escape(`of the real file descriptor ${fd} is not simulated`);
    const open = this.#open.get(fd);
    if (open === undefined) throw systemError("EBADF", syscall);
    return open;
  }

  #isPipedStdin(fd: number): boolean {
    return fd === 0 && this.#process.input !== undefined;
  }

  /** A file operation cannot wait for another process, so all input must have been written. */
  #readStdin(lengthMax: number): Buffer {
    const bytes = this.#process.input!.readSync(lengthMax);
    if (bytes !== undefined) return bytes;
    throw this.#escape(
      "of a pipe that is still open for writing is not simulated; read process.stdin",
    );
  }

  #escape(problem: string): Error {
    return this.#process.escape(`${this.call} ${problem}`, this.site);
  }

  /**
   * Moves a directory durably, entry by entry. A real disk may write a rename that early, and no
   * power cut can then leave half of the entries behind.
   */
  #moveDirectory(from: string, to: string): void {
    const tree = this.#tree;
    tree.makeDirectories(to);
    const { ino: _, ...metadata } = metadataOf(tree, from);
    Object.assign(metadataOf(tree, to), metadata);
    // Changes that were still pending would later bring the old names back.
    tree.sync(from);
    for (const path of tree.list(from)) {
      if (tree.find(path) === "directory") this.#moveDirectory(path, join(to, basename(path)));
      else tree.rename(path, join(to, basename(path)));
    }
    for (const path of [to, from]) tree.sync(path);
    tree.remove(from);
    for (const open of this.#open.values())
      if (open.path === from) Object.assign(open, { path: to });
  }

  #syncAncestors(path: string): void {
    while (path !== dirname(path)) this.#tree.sync((path = dirname(path)));
  }

  #metadata({ entry, path, isReal }: Location): Metadata {
    if (entry === "directory") return metadataOf(this.#tree, path);
    // A real file is read anew for each call, so only its path identifies it.
    return isReal
      ? { ...metadataOf(this.#tree, path), mode: 0o644 }
      : metadataOf(this.#tree, entry!);
  }

  #change(at: Location, changes: Partial<Metadata>): void {
    if (at.isReal) throw this.#escape(`of the real path ${systemPath(at.path)} is not simulated`);
    Object.assign(this.#metadata(at), changes, { ctimeMs: this.#wallMs() });
  }

  /** Records that a file, or the directory at a path, was modified. */
  #touch(key: SimulatedFile | string): void {
    const wallMs = this.#wallMs();
    Object.assign(metadataOf(this.#tree, key), { mtimeMs: wallMs, ctimeMs: wallMs });
  }

  #created(path: string, mode: fs.Mode): void {
    const entry = this.#tree.find(path)!;
    const fields = { mode: parseMode(mode) & ~UMASK, ...owner(0, 0), ...timesAt(this.#wallMs()) };
    Object.assign(metadataOf(this.#tree, entry === "directory" ? path : entry), fields);
    this.#touch(dirname(path));
  }

  #wallMs(): number {
    return this.#process.system.platform.wallMs();
  }

  #stats(at: Location, options?: Options): fs.Stats {
    const file = at.entry instanceof SimulatedFile ? at.entry : undefined;
    const nlink =
      file && !at.isReal ? this.#tree.files().filter(([, each]) => each === file).length : 1;
    const type = at.path === NULL_DEVICE ? S_IFCHR | 0o666 : file ? S_IFREG : S_IFDIR;
    const metadata = this.#metadata(at);
    const fields = { ...metadata, mode: metadata.mode | type, nlink };
    return createStats(fields, file?.bytes.length ?? 4096, options?.bigint);
  }
}

/** An ID of -1 leaves that part of the owner unchanged. */
function owner(uid: number, gid: number): Partial<Metadata> {
  return { ...(uid !== -1 && { uid }), ...(gid !== -1 && { gid }) };
}

function times(atime: fs.TimeLike, mtime: fs.TimeLike): Partial<Metadata> {
  return { atimeMs: parseTimeMs(atime), mtimeMs: parseTimeMs(mtime) };
}
