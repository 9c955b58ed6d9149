/**
 * Tells a program that could not be started from one that started and then crashed. The file is
 * examined only after it has failed, because a system may be set up to run any format.
 *
 * @module
 */
import { createReadStream, existsSync } from "node:fs";
import { basename, extname, isAbsolute, resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { isExecutable } from "../../../lib/platform/executable.ts";
import type { Crash } from "./node_host.ts";

/** The command of a node. It ran in an empty directory, where relative paths name nothing. */
export interface NodeCommand {
  readonly file: string;
  readonly args: readonly string[];
}

/** Returns the reason why a node could not be started, or `undefined` if its program did run. */
export async function findStartFailure(
  { file, args }: NodeCommand,
  { code, how, lastLines }: Crash,
): Promise<string | undefined> {
  const header = await readHeader(file);
  const exit = [how, ...lastLines.slice(-2)].join(": ");
  const isRefused = typeof code === "string" || NOT_STARTED_CODES.has(code);
  const [line, interpreter = ""] = /^#![ \t]*(\S*)[^\n]*/.exec(header?.toString() ?? "") ?? [];
  if (line !== undefined) {
    if (isRefused && line.endsWith("\r"))
      return "its #! line ends with CRLF; convert the file to Unix line endings";
    const exists = isAbsolute(interpreter) && existsSync(interpreter);
    if (!exists || !isExecutable(interpreter))
      return `the interpreter "${interpreter}" in its #! line ${exists ? "is not executable" : "does not exist"}`;
  } else if (header !== undefined) {
    if (header.length === 0) return "the file is empty";
    if (!header.includes(0))
      return `it does not start with a #! line, and failed as a shell script with ${exit}`;
    const native = await readHeader(process.execPath);
    // A file that the kernel refuses, such as an object file, is run by a shell, which rejects line 1.
    const wasRunByShell = lastLines.some((text) => text.startsWith(`${file}: 1: `));
    if (wasRunByShell || (native !== undefined && formatOf(header) !== formatOf(native)))
      return `it is not an executable for this system (${process.platform}, ${process.arch})`;
    if (code === "ENOENT") return "the dynamic loader that it was linked for does not exist";
  }
  if (typeof code === "string") return `the system refused to start it (${code})`;
  const script = args.find(
    (arg) =>
      (extname(arg) !== "" || existsSync(arg)) &&
      !(isAbsolute(arg) && existsSync(arg)) &&
      lastLines.some((text) => text.includes(basename(arg)) && NO_SUCH_FILE.test(text)),
  );
  if (script === undefined) return isRefused ? exit : undefined;
  return existsSync(script)
    ? `nodes run in a temporary directory, so pass ${resolve(script)} instead of ${script}`
    : `no such file: ${script}`;
}

/** Exit codes with which shells, `env` and the dynamic loader report that they cannot run a program. */
const NOT_STARTED_CODES: ReadonlySet<unknown> = new Set([126, 127]);

/** Matches the words with which interpreters, Node.js and Java report a missing script. */
const NO_SUCH_FILE = /no such file|cannot find module|unable to access jarfile/i;

/** Linux reads this much of a file to decide how to run it. */
const HEADER_BYTES = 256;

/** Returns `undefined` if the file is unreadable, which an executable may be. */
function readHeader(file: string): Promise<Buffer | undefined> {
  return buffer(createReadStream(file, { end: HEADER_BYTES - 1 })).catch(() => undefined);
}

/** Identifies the format of a binary file by its magic number and, for ELF, its processor. */
function formatOf(header: Buffer): string {
  const magic = header.toString("hex", 0, 4);
  if (magic === "7f454c46") return `ELF ${header.toString("hex", 18, 20)}`;
  if (magic === "cffaedfe" || magic === "cafebabe") return "Mach-O";
  return magic.startsWith("4d5a") ? "PE" : "unknown";
}
