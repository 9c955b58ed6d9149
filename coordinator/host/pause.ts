/**
 * Pauses processes with SIGSTOP. A helper shell makes sure that they are resumed even if the caller
 * dies.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { signalProcess } from "../../lib/platform/signal_process.ts";

/**
 * Shell script that resumes the paused process if this process dies. It waits for its stdin to
 * close and then sends SIGCONT.
 */
const RESUME_SCRIPT = 'read _; kill -CONT "$1"';

/**
 * Pauses process `pid` with SIGSTOP and returns a function that resumes it. It is also resumed if
 * the calling process exits.
 */
export function pauseUntilClosed(pid: number): () => void {
  const guard = spawn("sh", ["-c", RESUME_SCRIPT, "sh", String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
  });
  // Start the guard process before sending SIGSTOP. The guard resumes the target even if this
  // process dies.
  guard.once("spawn", () => signalProcess(pid, "SIGSTOP"));
  guard.on("error", () => {});
  guard.stdin.on("error", () => {});
  guard.unref();
  let ended = false;
  return () => {
    if (ended) return;
    ended = true;
    guard.removeAllListeners("spawn");
    signalProcess(pid, "SIGCONT");
    // Kill the guard process so that it cannot send SIGCONT during a later pause.
    guard.kill("SIGKILL");
    guard.stdin.destroy();
  };
}
