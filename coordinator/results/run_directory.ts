/**
 * A run's results directory, `<dir>/<run>/`, with run.json, events.jsonl, report.html and the
 * winner's secret.txt or the observer's curve.csv.
 *
 * @module
 */
import {
  createWriteStream,
  existsSync,
  globSync,
  readFileSync,
  statSync,
  type WriteStream,
} from "node:fs";
import { access, constants, mkdir, readdir, readFile, stat, rename, rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { decodeText, MIB } from "../../lib/platform/read_input.ts";
import { makeDirectories } from "../../lib/platform/make_directories.ts";
import { removeTemporaryFiles, writeAtomically } from "../../lib/storage/write_atomically.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import { RESULT_FILE, resultDirectory } from "../../robots/redis/result_directory.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { curveCells, type RunObservation } from "../../lib/gossip/observation.ts";
import { notWritable, type OutputKind } from "../../lib/storage/write_output.ts";
import { formatCsv } from "../../lib/tables/table.ts";

/** File options for the event log, because the evidence of an invariant violation quotes the secret. */
const OWNER_ONLY = { mode: 0o600 };

/**
 * The share of events.jsonl for each kind of event. Messages and ticks add 25 MB per robot and hour,
 * and must leave room for rare events, such as a death or the win. It holds about 40,000 events.
 */
const KIND_BYTES_MAX = 10_000_000;

export const CURVE_FILE = "curve.csv";

export class RunDirectory {
  readonly path: string;
  #events: WriteStream | undefined;
  readonly #bytesByKind = new Map<string, number>();
  #created = false;

  constructor(dir: string, run: RunName, directory?: string) {
    this.path = resultDirectory(dir, run, directory);
  }

  /**
   * Creates the directory.
   *
   * @throws UserError if it is not writable or belongs to an earlier run.
   */
  async create(): Promise<void> {
    try {
      makeDirectories(dirname(this.path));
      await mkdir(this.path);
      this.#created = true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EEXIST") {
        throw new UserError(
          `cannot start: the run name is in use (${this.path} already exists); pass --again to replace the existing run, choose another name with --run, or remove the directory`,
        );
      }
      throw notWritable(this.path, error);
    }
    this.#openEventLog();
  }

  /**
   * Opens the directory for a new attempt or coordinator, and creates it if necessary. An existing
   * event log is renamed, because it may have events that Redis lacks, and may still be open.
   *
   * @throws UserError if it is not writable.
   */
  async reopen(): Promise<void> {
    await this.closeEventLog();
    try {
      makeDirectories(this.path);
      await access(this.path, constants.W_OK);
      const earlier = join(this.path, `events-${currentTimestamp()}.jsonl`);
      if ((await readdir(this.path)).includes("events.jsonl"))
        await rename(join(this.path, "events.jsonl"), earlier);
    } catch (error) {
      throw notWritable(this.path, error);
    }
    this.#openEventLog();
  }

  #openEventLog(): void {
    this.#bytesByKind.clear();
    this.#events = createWriteStream(join(this.path, "events.jsonl"), OWNER_ONLY);
    // Failing to write the event log must not end the run. Only the winner's file is essential.
    this.#events.on("error", () => {});
  }

  /** Removes the directory of a run that failed to start. */
  async discard(): Promise<void> {
    await this.close();
    if (!this.#created) return;
    await rm(this.path, { recursive: true, force: true });
  }

  /** Appends an event to events.jsonl, unless its kind has used up its share. */
  log(event: HearsayEvent): void {
    const { kind, atMs } = event;
    const before = this.#bytesByKind.get(kind) ?? 0;
    if (before > KIND_BYTES_MAX) return;
    const line = JSON.stringify(event, bytesAsBase64);
    const bytes = before + Buffer.byteLength(line) + 1;
    this.#bytesByKind.set(kind, bytes);
    this.#events?.write(
      `${bytes > KIND_BYTES_MAX ? JSON.stringify({ kind: "omitted", omittedKind: kind, atMs }) : line}\n`,
    );
  }

  /** Writes run.json with the settings and, once known, the outcome. */
  async record(content: unknown): Promise<void> {
    await this.#write("run.json", `${JSON.stringify(content, null, 2)}\n`);
  }

  /** Writes report.html. */
  async report(page: string): Promise<void> {
    await this.#write("report.html", page);
  }

  /** Writes curve.csv. */
  async curve(observation: RunObservation): Promise<void> {
    await this.#write(CURVE_FILE, formatCsv(curveCells(observation)));
  }

  async #write(name: string, text: string): Promise<void> {
    const path = join(this.path, name);
    await writeAtomically(path, Buffer.from(text), "coordinator").catch((error: unknown) => {
      throw notWritable(path, error, 1);
    });
  }

  /**
   * Closes the event log and removes partial files left by crashed robots. Call it after all robots
   * have stopped.
   */
  async close(): Promise<void> {
    if (this.#events === undefined) return;
    await this.closeEventLog();
    await removeTemporaryFiles(join(this.path, "secret.txt")).catch(() => {});
  }

  /** Closes only the event log, which is safe while robots are running. */
  async closeEventLog(): Promise<void> {
    const events = this.#events;
    this.#events = undefined;
    if (events === undefined) return;
    await new Promise<void>((done) => {
      events.end(() => done());
      events.once("error", () => done());
    });
  }
}

/**
 * Returns the kind of `run --out`. A secret has no format, so the file must equal this run's secret,
 * or still be as an earlier run in `dir` wrote it.
 */
export function secretOutput(secret: Uint8Array, dir: string): OutputKind {
  return {
    name: `this secret, or the --out of an earlier run in ${dir}`,
    // The atomic rename would replace a device, and a pipe would block the coordinator.
    needsRegularFile: true,
    matches(_, path) {
      // A search needs no parsing, so a damaged run.json of an unrelated run does no harm.
      const out = `"out": ${JSON.stringify(resolve(path))}`;
      const earlier = globSync(`*/${RESULT_FILE}`, { cwd: dir })
        .map((name) => join(dir, name))
        .filter((file) => existsSync(join(file, "../run.json")))
        .filter((file) => readFileSync(join(file, "../run.json")).includes(out));
      const isEqual = (bytes: Uint8Array): boolean =>
        bytes.length === statSync(path).size && readFileSync(path).equals(bytes);
      return isEqual(secret) || earlier.some((file) => isEqual(readFileSync(file)));
    },
  };
}

/** Returns a directory name with a timestamp, so that a repeated run keeps earlier results. */
export function repeatDirectoryName(run: RunName): string {
  return `${run}-${currentTimestamp()}`;
}

/** Formats the current time for use in sortable names, such as `20261218T041733.123`. */
export function currentTimestamp(): string {
  return new Date().toISOString().replaceAll(/[-:Z]/g, "");
}

/** Room for the run.json or report.html of a run with millions of edges. */
export const RESULT_FILE_BYTES_MAX: number = 256 * MIB;

/** Run metadata read from run.json. */
export interface RecordedRun {
  readonly run: RunName;
  /** Start time in ISO 8601 format. */
  readonly startedAt: string;
  readonly directory: string;
  /** The run's Redis URL, which CLI commands use when `--redis` is not given. */
  readonly redis: string;
  /** Directory that holds the password of the run's private Redis server, if it has one. */
  readonly redisDirectory?: string;
  readonly hasEnded: boolean;
}

/** Finds the most recent run with this name whose run.json contains a Redis URL. */
export async function recordedRun(dir: string, run: RunName): Promise<RecordedRun | undefined> {
  const directories = await readdir(dir).catch((): string[] => []);
  // Directories of repeated runs end in a timestamp, so the newest sorts last.
  const own = directories.filter((name) => name === run || name.startsWith(`${run}-`)).sort();
  for (const directory of own.reverse()) {
    const recorded = await readRunRecord(join(dir, directory));
    if (recorded?.run === run) return recorded;
  }
  return undefined;
}

/** Finds the most recently started run in `dir`. */
export async function newestRun(dir: string): Promise<RecordedRun | undefined> {
  const directories = await readdir(dir).catch((): string[] => []);
  const runs = await Promise.all(
    directories.map((directory) => readRunRecord(join(dir, directory))),
  );
  return runs
    .filter((run) => run !== undefined)
    .sort((a, b) => b.startedAt.localeCompare(a.startedAt))[0];
}

/**
 * Reads run.json. Returns `undefined` for an unrelated directory or a run that is still starting.
 */
export async function readRunRecord(directory: string): Promise<RecordedRun | undefined> {
  try {
    // Unlike `readText`, these calls leave the process responsive while a disk stalls.
    const path = join(directory, "run.json");
    const stats = await stat(path);
    if (!stats.isFile() || stats.size > RESULT_FILE_BYTES_MAX) return undefined;
    const content = decodeText(await readFile(path));
    const record = JSON.parse(content) as Record<string, unknown>;
    const { run, redis, redisDirectory, startedAt, result } = record;
    if (typeof run !== "string" || !isRunName(run) || typeof redis !== "string") return undefined;
    return {
      run,
      directory,
      redis,
      ...(typeof redisDirectory === "string" && { redisDirectory }),
      startedAt: String(startedAt),
      hasEnded: result !== undefined,
    };
  } catch {
    return undefined;
  }
}

function bytesAsBase64(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // For a Buffer, `value` is already the result of its `toJSON`.
  const original = this[key];
  return original instanceof Uint8Array ? original.toBase64() : value;
}
