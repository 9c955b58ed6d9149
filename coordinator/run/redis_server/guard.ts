/**
 * Runs a server that must not outlive this process, not even when this process is killed with
 * SIGKILL and can do nothing any more.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

import { withDeadline } from "../../../robots/platform/deadline.ts";
import { signalProcess } from "../../../robots/platform/signal_process.ts";
import { environmentOf, type RedisBinary } from "./binary.ts";

export interface Guarded {
  readonly pid: number;
  /** Resolves with the last lines that the server wrote when server and guard have ended. */
  readonly exited: Promise<string>;
  /** Ends both in bounded time. Idempotent; never rejects. */
  readonly stop: () => Promise<void>;
}

/**
 * The guard. Its stdin is a pipe that only this process holds: when this process dies the pipe
 * closes, `read` returns and the server is killed. When the server ends, the guard removes the
 * folder and exits. The server must not hold the pipe, and a shell gives background commands no
 * stdin, so it is descriptor 3. The watch ends with the server, because another process may get the
 * server's number.
 */
const GUARD = `
folder=$1; shift
exec 3<&0
"$@" 3<&- </dev/null >"$folder/log" 2>&1 &
server=$!
echo "$server"
{ read -r line <&3; kill -KILL "$server"; } </dev/null >/dev/null 2>&1 &
watch=$!
exec 3<&-
wait "$server" 2>/dev/null
code=$?
kill "$watch" 2>/dev/null
tail -n 5 "$folder/log" >&2
rm -rf "$folder"
exit "$code"
`;

/** Redis needs milliseconds for SIGTERM because it saves nothing. */
const TERM_MS_MAX = 2_000;
/** After SIGKILL only the guard's last steps are left. */
const KILL_MS_MAX = 1_000;

/**
 * Starts `binary` with `args`. The guard removes `folder`, where the server's log is, in the end.
 *
 * @throws Error when there is no `sh` or it cannot start the server.
 */
export async function spawnGuarded(
  binary: RedisBinary,
  args: readonly string[],
  directory: string,
): Promise<Guarded> {
  const guard = spawn("sh", ["-c", GUARD, "hearsay-redis-guard", directory, binary.path, ...args], {
    env: environmentOf(binary),
    stdio: ["pipe", "pipe", "pipe"],
    // A session of its own: Ctrl-C reaches only us, and we need the server while we clean up.
    detached: true,
  });
  // The server may end before we close its guard's pipe.
  guard.stdin.on("error", () => {});
  let lastWords = "";
  guard.stderr.setEncoding("utf8").on("data", (text: string) => void (lastWords += text));
  const ended = Promise.withResolvers<string>();
  guard.once("close", () => ended.resolve(lastWords));
  const exited = ended.promise;

  const started = Promise.withResolvers<number>();
  guard.once("error", started.reject);
  createInterface({ input: guard.stdout }).once("line", (line) => started.resolve(Number(line)));
  void exited.then(() => started.reject(new Error(`cannot start ${binary.path}: ${lastWords}`)));
  const pid = await started.promise;

  // The server must not keep this process alive; the guard notices its end.
  guard.unref();
  for (const stream of guard.stdio) (stream as { unref?: () => void } | null)?.unref?.();

  const endsWithin = (limitMs: number): Promise<boolean> =>
    withDeadline(exited, limitMs, "the end of Redis").then(
      () => true,
      () => false,
    );
  const stop = async (): Promise<void> => {
    if (guard.exitCode !== null || guard.signalCode !== null) return void (await exited);
    signalProcess(pid, "SIGTERM");
    // A test may have stopped it with SIGSTOP.
    signalProcess(pid, "SIGCONT");
    if (await endsWithin(TERM_MS_MAX)) return;
    guard.stdin.destroy();
    if (await endsWithin(KILL_MS_MAX)) return;
    signalProcess(pid, "SIGKILL");
    guard.kill("SIGKILL");
  };
  let stopping: Promise<void> | undefined;
  return { pid, exited, stop: () => (stopping ??= stop()) };
}
