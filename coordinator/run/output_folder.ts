/**
 * What a run leaves on disk: `<dir>/<run>/` with run.json, events.jsonl, report.html and the winner's secret.txt.
 *
 * @module
 */
import { createWriteStream, type WriteStream } from "node:fs";
import { access, constants, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories } from "../../robots/storage/make_folders.ts";
import { removeHalfWritten } from "../../robots/storage/write_atomically.ts";
import type { HearsayEvent } from "../../robots/runtime/events.ts";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import { resultDirectory } from "../../robots/redis/result_folder.ts";
import { UserError } from "../../robots/platform/user_error.ts";

export class RunDirectory {
  readonly path: string;
  #events: WriteStream | undefined;
  #created = false;

  constructor(dir: string, run: RunName, directory?: string) {
    this.path = resultDirectory(dir, run, directory);
  }

  /**
   * Makes the folder.
   *
   * @throws UserError when it cannot be written or belongs to an earlier run.
   */
  async create(): Promise<void> {
    try {
      makeDirectories(dirname(this.path));
      await mkdir(this.path);
      this.#created = true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EEXIST") {
        throw new UserError(
          `cannot start because the run name is in use: ${this.path} is there from an earlier run; say --again, choose another --run, or remove it`,
        );
      }
      throw notWritable(this.path, error);
    }
    this.#events = createWriteStream(join(this.path, "events.jsonl"));
    // A full disk must not end the run: what matters is the winner's file.
    this.#events.on("error", () => {});
  }

  /** Takes the folder away again: the run never began. */
  async discard(): Promise<void> {
    await this.close();
    if (!this.#created) return;
    await rm(this.path, { recursive: true, force: true });
  }

  log(event: HearsayEvent): void {
    this.#events?.write(`${JSON.stringify(event, bytesAsBase64)}\n`);
  }

  /** Writes run.json: settings, and how it ended as far as known. */
  async record(content: unknown): Promise<void> {
    await writeFile(join(this.path, "run.json"), `${JSON.stringify(content, null, 2)}\n`);
  }

  /** Writes report.html. */
  async report(page: string): Promise<void> {
    await writeFile(join(this.path, "report.html"), page);
  }

  /** Ends the log, and removes what robots that died while writing have left: no robot writes any more. */
  async close(): Promise<void> {
    const events = this.#events;
    this.#events = undefined;
    if (events === undefined) return;
    await new Promise<void>((done) => {
      events.end(() => done());
      events.once("error", () => done());
    });
    await removeHalfWritten(join(this.path, "secret.txt")).catch(() => {});
  }
}

/**
 * Makes sure that `path` can be written when the winner comes to it.
 *
 * @throws UserError when it cannot.
 */
export async function checkOutput(path: string): Promise<void> {
  try {
    const there = await stat(path).catch(() => undefined);
    if (there?.isDirectory()) throw new Error("it is a folder");
    // A device would be replaced, and a pipe would keep the winner waiting.
    if (there !== undefined && !there.isFile()) throw new Error("it is not a regular file");
    if ((await stat(dirname(path))).isFile()) throw new Error("its folder is a file");
    await access(dirname(path), constants.W_OK | constants.X_OK);
    await access(path, constants.W_OK).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
    });
  } catch (error) {
    throw notWritable(path, error);
  }
}

/** What the last run of a name has left in its folder. */
export interface RecordedRun {
  readonly run: RunName;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly directory: string;
  /** The Redis that it uses, for commands without --redis. */
  readonly redis: string;
  readonly hasEnded: boolean;
}

/** The last run of this name whose run.json names a Redis. */
export async function recordedRun(dir: string, run: RunName): Promise<RecordedRun | undefined> {
  const directories = await readdir(dir).catch((): string[] => []);
  // Those of repeated runs have the time in their names, so the last one is the newest.
  const own = directories.filter((name) => name === run || name.startsWith(`${run}-`)).sort();
  for (const directory of own.reverse()) {
    const recorded = await recordIn(join(dir, directory));
    if (recorded?.run === run) return recorded;
  }
  return undefined;
}

/** What began last in `dir`. */
export async function newestRun(dir: string): Promise<RecordedRun | undefined> {
  const directories = await readdir(dir).catch((): string[] => []);
  const runs = await Promise.all(directories.map((directory) => recordIn(join(dir, directory))));
  return runs
    .filter((run) => run !== undefined)
    .reduce<RecordedRun | undefined>(
      (newest, run) => (newest === undefined || run.startedAt > newest.startedAt ? run : newest),
      undefined,
    );
}

/** `undefined`: another program's folder, or a run that is just beginning. */
export async function recordIn(directory: string): Promise<RecordedRun | undefined> {
  try {
    const content = await readFile(join(directory, "run.json"), "utf8");
    const record = JSON.parse(content) as Record<string, unknown>;
    const { run, redis, startedAt, result } = record;
    if (typeof run !== "string" || !isRunName(run) || typeof redis !== "string") return undefined;
    return { run, directory, redis, startedAt: String(startedAt), hasEnded: result !== undefined };
  } catch {
    return undefined;
  }
}

function notWritable(path: string, error: unknown): UserError {
  const { code, message } = error as NodeJS.ErrnoException;
  return new UserError(`cannot write ${path}: ${REASONS[code ?? ""] ?? message}`);
}

const REASONS: Record<string, string> = {
  EACCES: "permission denied",
  ENOENT: "its folder does not exist",
  ENOTDIR: "a part of its path is not a folder",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full",
};

function bytesAsBase64(_: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  // Buffers have turned themselves into this before the replacer sees them.
  const buffer = value as { type?: unknown; data?: unknown } | null;
  if (buffer?.type === "Buffer" && Array.isArray(buffer.data)) {
    return Buffer.from(buffer.data as number[]).toString("base64");
  }
  return value;
}
