/**
 * The synchronous functions of node:fs for one simulated process, on its host's simulated disk.
 * Operations that take several system calls are generators, so that their asynchronous forms can be
 * interrupted between the calls.
 *
 * @module
 */
import fs from "node:fs";
import { basename, dirname, join, relative } from "node:path/posix";
import { fileURLToPath } from "node:url";
import { getSystemErrorMap } from "node:util";
import { diskPath, SimulatedDirectories, systemPath } from "../../cluster/simulated_directories.ts";
import { SimulatedFile } from "../../cluster/simulated_file.ts";
import { errnoOf } from "./addresses.ts";
import { type ProgramProcess, outside } from "./context.ts";

type Entry = SimulatedFile | "directory";
type Steps<T = void> = Generator<undefined, T>;
type Target = fs.PathLike | number | { readonly fd: number };

interface Options {
  readonly encoding?: BufferEncoding | "buffer" | null;
  readonly flag?: string | number;
  readonly mode?: fs.Mode | undefined;
  readonly signal?: AbortSignal;
  readonly flush?: boolean;
  readonly force?: boolean;
  readonly recursive?: boolean;
  readonly bigint?: boolean;
  readonly throwIfNoEntry?: boolean;
  readonly withFileTypes?: boolean;
}

/** The result of looking up a path. */
interface Location {
  readonly path: string;
  readonly entry: Entry | undefined;
  readonly isReal: boolean;
  /** Throws the error of the system call that looked up the path. */
  fail(code: string): never;
}

const { O_RDWR, O_WRONLY, O_CREAT, O_EXCL, O_TRUNC, O_APPEND } = fs.constants;
// Node.js does not define these flags on Windows. The defaults are those of libuv.
const O_SYNC = fs.constants.O_SYNC ?? 0x800_0000;
const O_DSYNC = fs.constants.O_DSYNC ?? 0x400_0000;

/** Inode number, mode and modification time by disk, and then by file or by path of a directory. */
const METADATA = new WeakMap<
  object,
  Map<unknown, { ino: number; mode: number; mtimeMs: number }>
>();

/** The first file descriptor. It is so high that it cannot be mistaken for a real one. */
const FD_MIN = 1_000_000;

export class FileOperations {
  /** The call in progress, for the message of an escape. */
  call = "";
  readonly #process: ProgramProcess;
  #tree: SimulatedDirectories;
  readonly #open = new Map<number, Location & { entry: Entry; flags: number; offset: number }>();
  #nextFd = FD_MIN;

  constructor(process: ProgramProcess) {
    this.#process = process;
    this.#tree = process.host.disk.directories;
    const { dataDirectory } = process.options;
    if (this.#tree.find(dataDirectory) !== undefined) return;
    this.#tree.makeDirectories(dataDirectory);
    for (let path = dataDirectory; path !== dirname(path);) this.#tree.sync((path = dirname(path)));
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
    for (const open of this.#open.values())
      if (open.entry !== "directory")
        open.entry = copies.get(open.entry) ?? new SimulatedFile(open.entry.bytes);
  }

  open(given: fs.PathLike, flag?: string | number | null, mode?: fs.Mode): number {
    const flags = parseFlags(flag ?? "r");
    const isWrite = (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) !== 0;
    const at: Location = this.#locate("open", given, isWrite);
    if (at.entry && flags & O_CREAT && flags & O_EXCL) at.fail("EEXIST");
    if (at.entry === "directory" && isWrite) at.fail("EISDIR");
    if (!at.entry && !(flags & O_CREAT && this.#tree.find(dirname(at.path)))) at.fail("ENOENT");
    const entry = at.entry ?? this.#tree.create(at.path);
    if (!at.entry) this.#touch(entry, at.path, mode ?? 0o666);
    const fd = this.#nextFd++;
    this.#open.set(fd, { ...at, entry, flags, offset: 0 });
    if (flags & O_TRUNC && at.entry) this.ftruncate(fd);
    return fd;
  }

  close(fd: number): void {
    if (fd !== 1 && fd !== 2 && this.#descriptor("close", fd)) this.#open.delete(fd);
  }

  read(fd: number, buffer: ArrayBufferView, ...range: unknown[]): number {
    const open = this.#descriptor("read", fd);
    if (open.flags & O_WRONLY) throw systemError("EBADF", "read");
    if (open.entry === "directory") throw systemError("EISDIR", "read");
    const { bytes, position } = parseRange(buffer, range);
    const content = open.entry.bytes.subarray(position ?? open.offset).subarray(0, bytes.length);
    bytes.set(content);
    if (position === undefined) open.offset += content.length;
    return content.length;
  }

  write(fd: number, data: string | ArrayBufferView, ...range: unknown[]): number {
    const { bytes, position } =
      typeof data === "string"
        ? parseRange(Buffer.from(data, range[1] as BufferEncoding), [0, undefined, range[0]])
        : parseRange(data, range);
    if (fd === 1 || fd === 2) {
      process[fd === 1 ? "stdout" : "stderr"].write(Buffer.from(bytes));
      return bytes.length;
    }
    const open = this.#descriptor("write", fd);
    if (!(open.flags & (O_WRONLY | O_RDWR))) throw systemError("EBADF", "write");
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
    const { entry, flags } = this.#descriptor("ftruncate", fd);
    if (!(flags & (O_WRONLY | O_RDWR))) throw systemError("EINVAL", "ftruncate");
    (entry as SimulatedFile).truncate(Math.max(0, length));
    this.#touch(entry);
  }

  *truncate(path: fs.PathLike, length?: number): Steps {
    yield* this.#withFile(path, { flag: "r+" }, [(fd) => this.ftruncate(fd, length)]);
  }

  *readFile(target: Target, given?: Options | string): Steps<Buffer | string> {
    const options = parseOptions(given);
    let bytes = Buffer.alloc(0);
    const read = (fd: number): void => {
      bytes = Buffer.alloc(this.fstat(fd).size);
      bytes = bytes.subarray(0, this.read(fd, bytes));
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
    yield* this.writeFile(to, source.entry.bytes.slice());
  }

  rename(from: fs.PathLike, to: fs.PathLike): void {
    const source: Location = this.#locate("rename", from, true, to);
    const { entry, path } = this.#locate("rename", to, true);
    if (!source.entry || !this.#tree.find(dirname(path))) source.fail("ENOENT");
    if (source.entry === "directory")
      throw this.#process.escape(`${this.call} of a directory is not simulated`);
    if (entry === "directory") source.fail("EISDIR");
    this.#tree.rename(source.path, path);
  }

  unlink(given: fs.PathLike): void {
    const at = this.#existing("unlink", given, true);
    if (at.entry === "directory") at.fail("EISDIR");
    this.#tree.remove(at.path);
  }

  rmdir(given: fs.PathLike, options?: Options): void {
    if (options?.recursive)
      throw this.#process.escape(`${this.call} with recursive is not simulated`);
    const at = this.#existing("rmdir", given, true);
    if (at.entry !== "directory") at.fail("ENOTDIR");
    if (this.#tree.list(at.path).length > 0) at.fail("ENOTEMPTY");
    this.#tree.remove(at.path);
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
    const isAncestor = contains(this.#resolve(given), this.#process.options.dataDirectory);
    const at = this.#locate("mkdir", given, !isAncestor);
    if (at.entry === "directory" && options?.recursive) return undefined;
    if (at.entry) at.fail("EEXIST");
    const hasParent = this.#tree.find(dirname(at.path)) !== undefined;
    if (!hasParent && !options?.recursive) at.fail("ENOENT");
    const first = hasParent ? systemPath(at.path) : this.mkdir(dirname(at.path), options);
    this.#tree.makeDirectories(at.path);
    this.#touch(at.path, at.path, options?.mode ?? 0o777);
    return options?.recursive ? first : undefined;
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

  access(given: fs.PathLike, mode = 0): void {
    const at = this.#existing("access", given);
    if (at.isReal && mode & fs.constants.W_OK) at.fail("EROFS");
    if (mode & fs.constants.X_OK && !(this.#stats(at).mode & 0o111)) at.fail("EACCES");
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
    const { dataDirectory, readOnly, isTestCode } = this.#process.options;
    const path = this.#resolve(given);
    const fail = (code: string): never => {
      throw systemError(code, syscall, toText(given), to && toText(to));
    };
    if (toText(given) === "") fail("ENOENT");
    const packages = /^.*\/node_modules(?=$|\/)/.exec(path) ?? [];
    const roots = [...readOnly, ...packages].filter((root) => contains(root, path));
    // The ancestors of the data directory can be inspected and synced. Real files may be inside it.
    const isOwn = contains(dataDirectory, path) || (!isWrite && contains(path, dataDirectory));
    if (isOwn && !roots.some((root) => contains(dataDirectory, root))) {
      let parent = dirname(path);
      while (this.#tree.find(parent) === undefined) parent = dirname(parent);
      if (this.#tree.find(parent) !== "directory") fail("ENOTDIR");
      return { path, entry: this.#tree.find(path), isReal: false, fail };
    }
    const real = systemPath(path);
    if (isWrite || roots.length === 0) {
      const advice = isTestCode
        ? "a test must use real files before or after the simulation"
        : isWrite
          ? `a host can write only below its dataDirectory option, ${systemPath(dataDirectory)}`
          : "add the path to the host's readOnly option";
      throw this.#process.escape(
        `${this.call} of the real path ${real} is not simulated; ${advice}`,
      );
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
      throw this.#process.escape(`${this.call} of the real file descriptor ${fd} is not simulated`);
    const open = this.#open.get(fd);
    if (open === undefined) throw systemError("EBADF", syscall);
    return open;
  }

  /** Records a modification, and with `path` and `mode`, the creation of a file or directory. */
  #touch(key: unknown, path?: string, mode?: fs.Mode): void {
    const all = METADATA.get(this.#tree) ?? new Map();
    METADATA.set(this.#tree, all);
    const known = all.get(key) ?? { ino: all.size + 2, mode: 0o755 };
    if (mode !== undefined)
      known.mode = (typeof mode === "string" ? parseInt(mode, 8) : mode) & ~0o022;
    all.set(key, { ...known, mtimeMs: this.#process.system.platform.wallMs() });
    if (path !== undefined) this.#touch(dirname(path));
  }

  #stats({ entry, path, isReal }: Location, options?: Options): fs.Stats {
    if (options?.bigint) throw this.#process.escape(`${this.call} with bigint is not simulated`);
    const isFile = entry instanceof SimulatedFile;
    // The times of real files would make the trace depend on the machine.
    const known = METADATA.get(this.#tree)?.get(isFile ? entry : path);
    const { ino, mode, mtimeMs } = known ?? { ino: 1, mode: isFile ? 0o644 : 0o755, mtimeMs: 0 };
    const isLinked = !isFile || isReal || this.#tree.files().some(([, file]) => file === entry);
    const size = isFile ? entry.bytes.length : 4096;
    const times = { atimeMs: mtimeMs, mtimeMs, ctimeMs: mtimeMs, birthtimeMs: mtimeMs };
    const fixed = { dev: 1, uid: 0, gid: 0, rdev: 0, blksize: 4096 };
    const blocks = Math.ceil(size / 512);
    const type = isFile ? fs.constants.S_IFREG : fs.constants.S_IFDIR;
    const fields = { ino, size, blocks, nlink: Number(isLinked), mode: mode | type };
    return Object.assign(Object.create(fs.Stats.prototype) as fs.Stats, fixed, times, fields);
  }
}

function contains(directory: string, path: string): boolean {
  return relative(directory, path).split("/")[0] !== "..";
}

function systemError(code: string, syscall: string, path?: string, dest?: string): Error {
  const errno = errnoOf(code);
  const paths = [path, dest]
    .flatMap((each) => (each === undefined ? [] : ` '${each}'`))
    .join(" ->");
  const error = new Error(`${code}: ${getSystemErrorMap().get(errno)?.[1]}, ${syscall}${paths}`);
  return Object.assign(error, { errno, code, syscall }, paths && { path }, dest && { dest });
}

function invalidArgument(code: string, name: string, value: unknown): Error {
  const message = `The "${name}" argument is invalid. Received ${String(value)}`;
  return Object.assign(new (code.endsWith("RANGE") ? RangeError : TypeError)(message), { code });
}

function toText(path: fs.PathLike): string {
  // Windows would reject a URL without a drive, such as file:///data.
  if (path instanceof URL) return fileURLToPath(path, path.host ? {} : { windows: false });
  if (typeof path === "string" || Buffer.isBuffer(path)) return String(path);
  throw invalidArgument("ERR_INVALID_ARG_TYPE", "path", path);
}

function encode(bytes: Buffer, encoding: Options["encoding"]): Buffer | string {
  return encoding === "buffer" ? bytes : bytes.toString(encoding ?? "utf8");
}

function parseOptions(options: Options | string | undefined): Options {
  const given = typeof options === "string" ? { encoding: options } : (options ?? {});
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

function parseFlags(flag: string | number): number {
  if (typeof flag === "number") return flag;
  if (!/^(rs?|sr|wx?|xw|a[xs]?|[xs]a)\+?$/.test(flag))
    throw invalidArgument("ERR_INVALID_ARG_VALUE", "flags", flag);
  const bits = { w: O_CREAT | O_TRUNC, a: O_CREAT | O_APPEND, x: O_EXCL, s: O_SYNC };
  const access = flag.endsWith("+") ? O_RDWR : flag.includes("r") ? 0 : O_WRONLY;
  return Object.entries(bits).reduce(
    (sum, [key, bit]) => sum | (flag.includes(key) ? bit : 0),
    access,
  );
}

/** Parses `offset, length, position`, which may also be given as one object. */
function parseRange(view: ArrayBufferView, range: readonly unknown[]) {
  if (!ArrayBuffer.isView(view)) throw invalidArgument("ERR_INVALID_ARG_TYPE", "data", view);
  const named = typeof range[0] === "object" && (range[0] as Record<string, unknown> | null);
  const given = named ? [named["offset"], named["length"], named["position"]] : range;
  const offset = Number(given[0] ?? 0);
  const length = Number(given[1] ?? view.byteLength - offset);
  const position = Number(given[2] ?? -1);
  if (!(offset >= 0 && length >= 0 && offset + length <= view.byteLength))
    throw invalidArgument("ERR_OUT_OF_RANGE", "length", length);
  const bytes = new Uint8Array(view.buffer, view.byteOffset + offset, length);
  return { bytes, position: position < 0 ? undefined : position };
}
