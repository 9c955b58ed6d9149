/**
 * The directory tree of a simulated disk. A change to a name is durable once its directory is
 * synced. Relative paths start at the root.
 *
 * @module
 */
import { posix, sep, win32 } from "node:path";
import type { Random } from "../../lib/random.ts";
import { SimulatedFile } from "./simulated_file.ts";

type Entry = SimulatedFile | "directory";

/** An atomic change to the names in one directory. */
interface Change {
  readonly directory: string;
  readonly atMs: number;
  readonly apply: (entries: Map<string, Entry>) => void;
}

export class SimulatedDirectories {
  readonly #durable: Map<string, Entry>;
  #cached = new Map<string, Entry>([["/", "directory"]]);
  #unsynced: Change[] = [];
  readonly #nowMs: () => number;

  /**
   * @param files Initial content by path, which is durable.
   * @param nowMs The clock that dates the changes, for {@linkcode losePower}.
   */
  constructor(files: Iterable<readonly [string, Uint8Array]> = [], nowMs = (): number => 0) {
    this.#nowMs = nowMs;
    for (const [path, bytes] of files) {
      this.makeDirectories(parentOf(path));
      this.link(path, new SimulatedFile(bytes, nowMs));
    }
    this.#unsynced = [];
    this.#durable = new Map(this.#cached);
  }

  /** Lists all files with their absolute paths. */
  files(): [string, SimulatedFile][] {
    return [...this.#cached].filter(
      (pair): pair is [string, SimulatedFile] => pair[1] !== "directory",
    );
  }

  /** Returns the file or directory at `path`, if there is one. */
  find(path: string): Entry | undefined {
    return this.#cached.get(diskPath(path));
  }

  /** Lists the absolute paths of the entries of a directory. */
  list(path: string): string[] {
    const directory = this.directory(path);
    return [...this.#cached.keys()].filter((each) => each !== "/" && parentOf(each) === directory);
  }

  file(path: string): SimulatedFile {
    const entry = this.#entry(path);
    if (entry === "directory") throw systemError("EISDIR", path);
    return entry;
  }

  /** Returns the absolute path of a directory, which must exist. */
  directory(path: string): string {
    if (this.#entry(path) !== "directory") throw systemError("ENOTDIR", path);
    return diskPath(path);
  }

  makeDirectories(path: string): void {
    if (this.#cached.has(diskPath(path))) return;
    this.makeDirectories(parentOf(path));
    this.link(path, "directory");
  }

  create(path: string): SimulatedFile {
    if (this.#cached.has(diskPath(path))) throw systemError("EEXIST", path);
    const file = new SimulatedFile(undefined, this.#nowMs);
    this.link(path, file);
    return file;
  }

  /** Gives an entry the name `path`. A file can have several names. */
  link(path: string, entry: Entry): void {
    this.#change(path, (entries) => entries.set(diskPath(path), entry));
  }

  rename(from: string, to: string): void {
    const file = this.file(from);
    this.#change(to, (entries) => {
      entries.delete(diskPath(from));
      entries.set(diskPath(to), file);
    });
  }

  remove(path: string): void {
    if (this.#cached.has(diskPath(path)))
      this.#change(path, (entries) => entries.delete(diskPath(path)));
  }

  sync(path: string): void {
    const synced = this.directory(path);
    for (const { directory, apply } of this.#unsynced)
      if (directory === synced) apply(this.#durable);
    this.#unsynced = this.#unsynced.filter(({ directory }) => directory !== synced);
  }

  /**
   * Persists a random subset of the unsynced changes. A lost directory loses its content.
   *
   * @param writeBackMs Age at which a change has reached the disk without a sync.
   */
  losePower(random: Random, writeBackMs: number): void {
    const writtenMs = this.#nowMs() - writeBackMs;
    for (const { apply, atMs } of this.#unsynced.splice(0))
      if (atMs <= writtenMs || random() < 1 / 2) apply(this.#durable);
    // Sorting visits each directory before its content.
    for (const path of [...this.#durable.keys()].sort())
      if (!this.#durable.has(parentOf(path))) this.#durable.delete(path);
    this.#cached = new Map(this.#durable);
    for (const [, file] of this.files()) {
      file.sync(writtenMs);
      file.losePower(random);
    }
  }

  #entry(path: string): Entry {
    const entry = this.find(path);
    if (entry === undefined) throw systemError("ENOENT", path);
    return entry;
  }

  #change(path: string, apply: Change["apply"]): void {
    this.#unsynced.push({ directory: this.directory(parentOf(path)), atMs: this.#nowMs(), apply });
    apply(this.#cached);
  }
}

/** Creates an error with a `code`, like those of node:fs. */
export function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: simulated disk error, '${path}'`), { code });
}

/**
 * Converts a path of this system to an absolute POSIX path, which the simulated disk uses on every
 * system. On Windows, `\data` becomes `/data`, `C:\app` becomes `/C:/app`, and `\\server\share`
 * becomes `/UNC:/server/share`.
 *
 * @param base The POSIX path at which a relative path starts.
 */
export function diskPath(path: string, base = "/"): string {
  if (sep === "/") return posix.resolve(base, path);
  const rooted = path
    .replace(/^\\\\/, "/UNC:/")
    .replace(/^[a-z]:(?=[/\\])/i, (drive) => `/${drive.toUpperCase()}`);
  return posix.resolve(base, rooted.replaceAll(sep, "/"));
}

/** Reverses {@linkcode diskPath}. */
export function systemPath(path: string): string {
  if (sep === "/" || !/^\/([A-Z]|UNC):/.test(path)) return path.replaceAll("/", sep);
  return win32.resolve(`${path.slice(1).replace(/^UNC:/, "/")}/`);
}

function parentOf(path: string): string {
  return posix.dirname(diskPath(path));
}
