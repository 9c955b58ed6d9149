/**
 * On-disk store of test results. Each run has a directory `<dir>/<workload>/<time>-<seed>/`
 * containing results.json, history.jsonl, messages.jsonl, plan.json, results.html and node-logs/.
 * `<dir>/latest` links to the newest run.
 *
 * @module
 */
import { createWriteStream, type WriteStream } from "node:fs";
import {
  lstat,
  mkdir,
  readdir,
  readFile,
  rename,
  symlink,
  unlink,
  writeFile,
} from "node:fs/promises";
import { dirname, join, relative, resolve } from "node:path";
import { parseJson } from "../../lib/json.ts";
import { hasErrorCode } from "../../lib/platform/file_system.ts";
import { makeDirectories } from "../../lib/platform/make_directories.ts";
import type { Verdict } from "../checkers/history.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { TestPlan } from "./plan.ts";

/** Maximum number of runs that can start in the same millisecond with the same seed. */
const SAME_NAME_MAX = 1000;

/** Maximum seed length in a directory name. File systems limit names to 255 bytes. */
const SEED_LENGTH_MAX = 80;

/** Maximum size of a results file. Larger files are skipped when listing runs. */
const RESULTS_BYTES_MAX = 64 * 2 ** 20;

/** Number of runs read concurrently. */
const READ_CONCURRENCY = 16;

/**
 * The directory that holds a run's results. Files may be nested one level deep, as in
 * `node-logs/n0.log`.
 */
export interface StoredRun {
  /** Absolute path of the directory. */
  readonly path: string;
  write(name: string, text: string): Promise<void>;
  /** Opens a file for writing. The caller must end the stream. */
  stream(name: string): Promise<WriteStream>;
}

/** An entry in the list of runs. Fields that could not be read are undefined. */
export interface RunSummary {
  /** Directory name, which starts with a timestamp. */
  readonly name: string;
  readonly workload: string;
  /** The run's verdict, or `unfinished` if results.json is missing or unreadable. */
  readonly verdict: Verdict | "unfinished";
  /** The reason why the verdict is not a plain pass, if there is one. */
  readonly warning: string | undefined;
  /** Maelstrom's verdict, if the run was checked strictly and it differs. */
  readonly maelstromVerdict?: Verdict | undefined;
  readonly plan: Partial<TestPlan>;
  readonly msgsPerOp: number | undefined;
}

/**
 * Creates the directory for a new run and points `latest` to it.
 *
 * @throws UserError if the store is not writable.
 */
export async function openStore(
  dir: string,
  { workload, seed }: Pick<TestPlan, "workload" | "seed">,
  now: Date,
): Promise<StoredRun> {
  const time = now.toISOString().replaceAll(/[-:]/g, "");
  const name = `${time}-${fileName(seed).slice(0, SEED_LENGTH_MAX)}`;
  try {
    makeDirectories(join(dir, workload));
    const path = await createUniqueDirectory(resolve(dir, workload, name));
    await updateLatestLink(resolve(dir), path);
    return storedRun(path);
  } catch (error) {
    if (error instanceof UserError) throw error;
    const reason = (error as NodeJS.ErrnoException).code ?? String(error);
    throw new UserError(`cannot store results: ${resolve(dir)} is not writable (${reason})`, 2);
  }
}

/** Converts a string to a portable file name by replacing unsafe characters with `_`. */
export function fileName(text: string): string {
  return text.replaceAll(/[^A-Za-z0-9_.-]/g, "_").replace(/^\.+/, "_") || "_";
}

/** Returns whether a directory has the name of a stored run, which starts with a timestamp. */
export function isRunDirectory(name: string): boolean {
  return /^\d{8}T\d{6}\.\d{3}Z-/.test(name);
}

/**
 * Lists all runs, newest first, ignoring unrelated entries.
 *
 * @throws UserError if the directory does not exist.
 */
export async function listRuns(dir: string): Promise<RunSummary[]> {
  const workloads = await readdir(dir, { withFileTypes: true }).catch(() => {
    throw new UserError(`cannot list runs: ${resolve(dir)} is not a readable directory`, 2);
  });
  const found: { workload: string; name: string }[] = [];
  for (const workload of workloads) {
    if (!workload.isDirectory()) continue;
    // A directory that is not a workload's, such as lost+found, may be unreadable.
    const entries = await readdir(join(dir, workload.name), { withFileTypes: true }).catch(
      () => [],
    );
    for (const entry of entries) {
      if (entry.isDirectory() && isRunDirectory(entry.name)) {
        found.push({ workload: workload.name, name: entry.name });
      }
    }
  }
  found.sort((a, b) => (a.name < b.name ? 1 : a.name > b.name ? -1 : 0));
  const summaries: RunSummary[] = [];
  for (let from = 0; from < found.length; from += READ_CONCURRENCY) {
    const batch = found.slice(from, from + READ_CONCURRENCY);
    summaries.push(...(await Promise.all(batch.map((run) => summaryOf(dir, run)))));
  }
  return summaries;
}

async function summaryOf(
  dir: string,
  { workload, name }: { workload: string; name: string },
): Promise<RunSummary> {
  const path = join(dir, workload, name);
  const plan = (await readObject(join(path, "plan.json"))) as Partial<TestPlan>;
  const results = await readObject(join(path, "results.json"));
  const net = objectOf(results["net"]);
  const msgsPerOp = objectOf(net["servers"])["msgs-per-op"];
  return {
    name,
    workload,
    verdict: verdictOf(results["valid?"]) ?? "unfinished",
    maelstromVerdict: verdictOf(results["maelstrom-verdict"]),
    warning: typeof results["warning"] === "string" ? results["warning"] : undefined,
    plan,
    msgsPerOp: typeof msgsPerOp === "number" ? msgsPerOp : undefined,
  };
}

function verdictOf(value: unknown): Verdict | undefined {
  return typeof value === "boolean" || value === "unknown" ? value : undefined;
}

/** Reads a JSON object. Returns `{}` on failure, since the run may still be in progress. */
async function readObject(path: string): Promise<Record<string, unknown>> {
  try {
    // In someone else's results, a symbolic link could point to any file.
    const stats = await lstat(path);
    if (!stats.isFile() || stats.size > RESULTS_BYTES_MAX) return {};
    return objectOf(parseJson(await readFile(path, "utf8")));
  } catch {
    return {};
  }
}

function objectOf(value: unknown): Record<string, unknown> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}

function storedRun(path: string): StoredRun {
  const preparePath = async (name: string): Promise<string> => {
    if (!name.split("/").every((part) => part === fileName(part)) || name.split("/").length > 2) {
      throw new RangeError(
        `file name must be a portable relative path at most one directory deep, got ${name}`,
      );
    }
    const file = join(path, name);
    makeDirectories(dirname(file));
    return file;
  };
  return {
    path,
    write: async (name, text) => writeFile(await preparePath(name), text),
    stream: async (name) => createWriteStream(await preparePath(name)),
  };
}

/** Creates a new directory, adding a numeric suffix if the name is taken. */
async function createUniqueDirectory(path: string): Promise<string> {
  for (let n = 1; n <= SAME_NAME_MAX; n++) {
    const name = n === 1 ? path : `${path}.${n}`;
    try {
      await mkdir(name);
      return name;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
  }
  throw new UserError(`cannot store results: too many runs named ${path}`);
}

/** Updates `latest`, atomically where possible so that the link is never missing. */
async function updateLatestLink(dir: string, path: string): Promise<void> {
  const latest = join(dir, "latest");
  // A file or directory with this name belongs to the user.
  if ((await lstat(latest).catch(() => undefined))?.isSymbolicLink() === false) return;
  try {
    if (process.platform === "win32") {
      // Unlike a symbolic link, a junction needs no privileges, but a rename cannot replace it.
      await unlink(latest).catch(() => {});
      await symlink(path, latest, "junction");
    } else {
      await symlink(relative(dir, path), `${path}.latest`);
      await rename(`${path}.latest`, latest);
    }
  } catch (error) {
    // The link is optional. A concurrent run may be replacing it, and file systems such as FAT
    // have no links, which Windows reports as EISDIR.
    const windowsCodes =
      process.platform === "win32" ? ["EEXIST", "EBUSY", "ENOENT", "EISDIR"] : [];
    if (!hasErrorCode(error, "EPERM", "ENOTSUP", ...windowsCodes)) throw error;
  }
}
