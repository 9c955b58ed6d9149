/**
 * Guards and writes the files that commands produce, such as reports. An output replaces only an
 * earlier output of its own kind, and never a file that the command reads.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  lstatSync,
  openSync,
  readSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { UserError, type UserExitCode } from "../platform/user_error.ts";

/** Enough for the header of any output. */
const START_BYTES = 65_536;

const REASONS: Record<string, string> = {
  EACCES: "permission denied",
  ENOENT: "the parent directory does not exist",
  ENOTDIR: "a path component is not a directory",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full",
};

/** A format that a command writes. */
export interface OutputKind {
  /** The format's name in an error, such as `a replay file`. */
  readonly name: string;
  /** Checks whether an existing file has this format, given the text at its start. */
  readonly matches: (start: string, path: string) => boolean;
  /** Whether a device or a pipe is refused. @default false */
  readonly needsRegularFile?: boolean;
}

export const PAGE_OUTPUT: OutputKind = {
  name: "a page that hearsay wrote",
  matches: (start) => /^<!doctype html>.*<title>[^<]* · hearsay<\/title>/s.test(start),
};

export const REPLAY_OUTPUT: OutputKind = {
  name: "a replay file",
  matches: (start) => /^\{\s*"version":\s*\d+,\s*"kind":\s*"(scenario|test)"/.test(start),
};

/** An output's path, unless the user has not asked for it, and its kind. */
export type PlannedOutput = readonly [path: string | undefined, kind: OutputKind];

/**
 * Checks a command's outputs before it starts its work.
 *
 * @param inputs The files that the command reads.
 * @throws UserError (exit code 2) if an output is not writable, or would replace an input, another
 *   output or a file of another kind.
 */
export function checkOutputs(
  outputs: readonly PlannedOutput[],
  inputs: readonly (string | undefined)[] = [],
): void {
  const read = new Map(inputs.flatMap((path) => (path ? [[identityOf(path), path]] : [])));
  const written = new Set<string>();
  for (const [path, kind] of outputs) {
    if (path === undefined) continue;
    try {
      checkWritable(path, kind);
      const identity = identityOf(path) ?? join(realpathSync.native(dirname(path)), basename(path));
      const input = read.get(identity);
      if (input !== undefined)
        throw new Error(
          `it is ${input === path ? "an input" : `the input ${input}`}; choose another name`,
        );
      if (written.has(identity)) throw new Error("it is also another output; name two files");
      written.add(identity);
      checkKind(path, kind);
    } catch (error) {
      throw notWritable(path, error);
    }
  }
}

/**
 * Replaces a file only once its new text is complete. It is synchronous, so that no signal handler
 * can exit halfway. A link, a device or a pipe is written in place, as a rename would replace it.
 *
 * @param subject The file's name in an error.
 * @throws UserError if the file cannot be written, or is of another kind.
 */
export function writeOutput(
  path: string,
  text: string | Iterable<string>,
  kind: OutputKind,
  subject = path,
): void {
  let temporary: string | undefined;
  try {
    checkKind(path, kind);
    const existing = lstatSync(path, { throwIfNoEntry: false });
    if (existing?.isFile() ?? true) temporary = join(dirname(path), `.${randomUUID()}.tmp`);
    const file = openSync(temporary ?? path, "w", existing?.mode);
    try {
      for (const piece of typeof text === "string" ? [text] : text) writeFileSync(file, piece);
    } finally {
      closeSync(file);
    }
    if (temporary) renameSync(temporary, path);
  } catch (error) {
    if (temporary) rmSync(temporary, { force: true });
    // Node's message may name the temporary file, which means nothing to the user.
    const reason = (error as Error).message.replace(temporary ?? path, () => path);
    throw new UserError(`cannot write ${subject}: ${reason}`);
  }
}

/** Explains an error of node:fs. */
export function notWritable(path: string, error: unknown, exitCode: UserExitCode = 2): UserError {
  const { code, message } = error as NodeJS.ErrnoException;
  return new UserError(`cannot write ${path}: ${REASONS[code ?? ""] ?? message}`, exitCode);
}

/** Returns a value that all names of an existing file share, including its links. */
function identityOf(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  const { dev, ino } = statSync(path, { bigint: true });
  // Some network file systems have no inode numbers.
  return ino === 0n ? realpathSync.native(path) : `${dev}:${ino}`;
}

function checkWritable(path: string, { needsRegularFile }: OutputKind): void {
  if (path === "") throw new Error("the file name is empty");
  const directory = dirname(path);
  if (statSync(directory).isFile()) throw new Error(`${directory} is not a directory`);
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing?.isDirectory() || /[/\\]$/.test(path)) throw new Error("is a directory");
  if (existing) accessSync(path, constants.W_OK);
  else if (lstatSync(path, { throwIfNoEntry: false })) throw new Error("it is a broken link");
  // The temporary file goes into the directory, which a writer may also list and sync.
  if (existing?.isFile() ?? true)
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK);
  else if (needsRegularFile) throw new Error("not a regular file");
}

function checkKind(path: string, kind: OutputKind): void {
  const existing = statSync(path, { throwIfNoEntry: false });
  if (!existing?.isFile() || existing.size === 0) return;
  const start = Buffer.alloc(START_BYTES);
  const file = openSync(path, "r");
  try {
    // Unlike an input, this may be binary or cut. A spreadsheet may have added a byte order mark.
    const text = start.toString("utf8", 0, readSync(file, start)).replace(/^\uFEFF/, "");
    if (kind.matches(text, path)) return;
  } finally {
    closeSync(file);
  }
  throw new Error(`it exists and is not ${kind.name}; choose another name, or remove the file`);
}
