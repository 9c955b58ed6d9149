/**
 * Runs the external programs that provide a server, such as package managers and compilers.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { basename } from "node:path";
import { stripVTControlCharacters } from "node:util";

import { formatDuration, parseDuration } from "../../lib/format.ts";
import { findOnPath } from "../../lib/platform/executable.ts";
import { signalProcess } from "../../lib/platform/signal_process.ts";
import { usageError } from "../../lib/platform/user_error.ts";

export interface ToolOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** How long the program may print nothing. @default {@linkcode stallTimeoutMs} */
  readonly stallMs?: number;
  readonly onOutput?: (text: string) => void;
}

/** Error for a program that was killed because it stalled or took too long. */
export class ToolTimeoutError extends Error {}

/** Default time without progress. A package manager prints nothing while it downloads one file. */
const STALL_TIMEOUT_MS = 180_000;
/** Total time limit, in stall timeouts. It ends a program that prints its retries forever. */
const STALL_TIMEOUTS_MAX = 20;
/** Upper limit for the stall timeout, which keeps the total within the range of `setTimeout`. */
const STALL_TIMEOUT_MS_MAX = 86_400_000;
/** Amount of output to keep, enough to contain the error of a parallel build. */
const OUTPUT_CHARACTERS_MAX = 64 * 1024;
const IS_WINDOWS = process.platform === "win32";

/**
 * Runs its arguments, and kills their process group when stdin closes, which happens however this
 * process exits. The guard starts first, so that the program never runs without it.
 */
const GUARD_SCRIPT = `exec 3<&0 </dev/null
( { read -r line <&3; kill -s KILL 0; } >/dev/null 2>&1 & )
exec "$@" 3<&-`;

/**
 * Returns how long a download or build may make no progress.
 *
 * @throws UserError (exit code 2) if HEARSAY_DOWNLOAD_TIMEOUT is not a positive duration.
 */
export function stallTimeoutMs(env: NodeJS.ProcessEnv): number {
  const value = env["HEARSAY_DOWNLOAD_TIMEOUT"];
  const ms = value ? parseDuration(value) : STALL_TIMEOUT_MS;
  if (ms) return Math.min(ms, STALL_TIMEOUT_MS_MAX);
  throw usageError(
    `HEARSAY_DOWNLOAD_TIMEOUT must be a duration such as 90s or 10m, got "${value}"`,
  );
}

/**
 * Runs a program, given by name or path, and returns the end of its output. The program and its
 * children are killed if it stalls or if this process exits.
 *
 * @throws Error with the program's name and the most relevant line of its output.
 */
export async function runTool(
  command: string,
  args: readonly string[],
  { env, cwd, stallMs = stallTimeoutMs(env), onOutput }: ToolOptions,
): Promise<string> {
  const name = basename(command);
  const path = name === command ? findOnPath(name, env) : command;
  if (path === undefined) throw new Error(`${name} not found`);
  // A separate process group lets one signal reach the program's children too.
  const child = IS_WINDOWS
    ? spawn(path, args, { env, cwd, stdio: ["ignore", "pipe", "pipe"] })
    : spawn("/bin/sh", ["-c", GUARD_SCRIPT, "sh", path, ...args], { env, cwd, detached: true });
  await once(child, "spawn");
  let timeout: string | undefined;
  const abort = (reason: string): void => {
    timeout = reason;
    signalProcess(IS_WINDOWS ? child.pid! : -child.pid!, "SIGKILL");
    for (const stream of child.stdio) stream?.destroy();
  };
  const totalMs = stallMs * STALL_TIMEOUTS_MAX;
  const stall = setTimeout(abort, stallMs, `made no progress for ${formatDuration(stallMs)}`);
  const total = setTimeout(abort, totalMs, `did not finish in ${formatDuration(totalMs)}`);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      stall.refresh();
      output = (output + text).slice(-OUTPUT_CHARACTERS_MAX);
      onOutput?.(text);
    });
  }
  await once(child, "close");
  clearTimeout(stall);
  clearTimeout(total);
  if (timeout !== undefined) throw new ToolTimeoutError(`${name} ${timeout}`);
  if (child.exitCode === 0) return output;
  const status = child.signalCode ?? `exit code ${child.exitCode}`;
  throw new Error(`${name} failed: ${errorLine(output) || status}`);
}

/** Returns the first line of `output` that reports an error, or else the last line. */
export function errorLine(output: string): string {
  const lines = stripVTControlCharacters(output)
    .trim()
    .split(/\s*[\r\n]\s*/);
  // make also prints its commands, which can contain the compiler flag -Werror.
  const line = lines.find((each) =>
    /^E: |^critical |(?<!-W)error[: ](?!.*\(ignored\))/i.test(each),
  );
  return (line ?? lines.at(-1)!).slice(0, 300);
}

/**
 * Removes `directory` when this process exits, even by SIGKILL, unless the returned function is
 * called first. It has no effect on Windows, which has no `sh`.
 */
export function removeAfterExit(directory: string): () => void {
  if (IS_WINDOWS) return () => {};
  // The second pass removes what a program wrote while it was being killed.
  const script = 'read -r line || { rm -rf "$1"; sleep 1; rm -rf "$1"; }';
  const shell = spawn("/bin/sh", ["-c", script, "sh", directory], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  // The work can proceed without the shell, which matters only after an abrupt exit.
  shell.on("error", () => {}).unref();
  shell.stdin.on("error", () => {});
  return () => void shell.stdin.end("\n");
}
