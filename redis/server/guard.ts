/**
 * Runs a server under a guard script. The script stops the server when this process exits, even if
 * this process is killed with SIGKILL.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { withDeadline } from "../../lib/platform/deadline.ts";
import { signalProcess } from "../../lib/platform/signal_process.ts";
import { environmentOf, type RedisBinary } from "./binary.ts";

export interface GuardedProcess {
  readonly pid: number;
  /**
   * Checks whether the server has logged that it listens. Until then, a reply on its port may come
   * from another program.
   */
  readonly isListening: () => Promise<boolean>;
  /** Resolves with the server's last log lines once the server and the guard have exited. */
  readonly exited: Promise<string>;
  /** Stops the server and the guard in bounded time. Idempotent; never rejects. */
  readonly stop: () => Promise<void>;
}

/** The lines that a server and a Sentinel log once they have bound all of their ports. */
export const LISTENING_LOG_LINE = /ready to accept connections|Sentinel ID is/i;

/**
 * Shell script that stops the server when this process dies. The script blocks reading a pipe from
 * this process, and kills the server when the pipe closes. After the server exits, the script
 * removes the server's directory.
 *
 * A background subshell does the reading. Background commands get no stdin, so the pipe is
 * duplicated to file descriptor 3, which the server does not inherit. If the server exits first,
 * the subshell is killed so that it cannot later signal a reused PID.
 */
const GUARD_SCRIPT = `
directory=$1; shift
exec 3<&0
"$@" 3<&- </dev/null >"$directory/log" 2>&1 &
server=$!
echo "$server"
{ read -r line <&3; kill -KILL "$server"; } </dev/null >/dev/null 2>&1 &
watch=$!
exec 3<&-
wait "$server" 2>/dev/null
code=$?
kill "$watch" 2>/dev/null
tail -n 5 "$directory/log" >&2
rm -rf "$directory"
exit "$code"
`;

/**
 * How long to wait after SIGTERM. Redis normally exits within milliseconds because it has nothing
 * to save.
 */
const SIGTERM_TIMEOUT_MS = 2_000;
/** How long to wait for the guard script to clean up after the server is killed with SIGKILL. */
const SIGKILL_TIMEOUT_MS = 1_000;

/**
 * Starts `binary` with `args`. The server logs to `directory`, which is removed when it exits.
 *
 * @throws Error if `sh` is missing or cannot start the server.
 */
export async function spawnGuarded(
  binary: RedisBinary,
  args: readonly string[],
  directory: string,
): Promise<GuardedProcess> {
  const guard = spawn(
    "sh",
    ["-c", GUARD_SCRIPT, "hearsay-redis-guard", directory, binary.path, ...args],
    {
      env: environmentOf(binary),
      stdio: ["pipe", "pipe", "pipe"],
      // Start a separate session so that Ctrl-C does not stop the server, which is still needed
      // during cleanup.
      detached: true,
    },
  );
  // Ignore EPIPE: the guard may exit before we close the pipe.
  guard.stdin.on("error", () => {});
  let logTail = "";
  guard.stderr.setEncoding("utf8").on("data", (text: string) => void (logTail += text));
  const ended = Promise.withResolvers<string>();
  guard.once("close", () => ended.resolve(logTail));
  const exited = ended.promise;

  const started = Promise.withResolvers<number>();
  guard.once("error", started.reject);
  createInterface({ input: guard.stdout }).once("line", (line) => started.resolve(Number(line)));
  void exited.then(() => started.reject(new Error(`cannot start ${binary.path}: ${logTail}`)));
  const pid = await started.promise;

  // The server must not keep this process alive. The guard stops it when we exit.
  guard.unref();
  for (const stream of guard.stdio) (stream as { unref?: () => void } | null)?.unref?.();

  const exitsWithin = (limitMs: number): Promise<boolean> =>
    withDeadline(exited, limitMs, "Redis shutdown").then(
      () => true,
      () => false,
    );
  const stop = async (): Promise<void> => {
    if (guard.exitCode !== null || guard.signalCode !== null) return void (await exited);
    signalProcess(pid, "SIGTERM");
    // Resume the server in case a test paused it with SIGSTOP, so that it can handle SIGTERM.
    signalProcess(pid, "SIGCONT");
    if (await exitsWithin(SIGTERM_TIMEOUT_MS)) return;
    guard.stdin.destroy();
    if (await exitsWithin(SIGKILL_TIMEOUT_MS)) return;
    signalProcess(pid, "SIGKILL");
    guard.kill("SIGKILL");
  };
  // The log is missing before the server starts and after it exits.
  const isListening = async (): Promise<boolean> =>
    LISTENING_LOG_LINE.test(await readFile(join(directory, "log"), "utf8").catch(() => ""));
  let stopping: Promise<void> | undefined;
  return { pid, isListening, exited, stop: () => (stopping ??= stop()) };
}
