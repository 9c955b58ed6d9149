/**
 * Pauses processes with SIGSTOP. A helper shell makes sure that they are resumed even if the caller
 * dies.
 *
 * @module
 */
import { spawn } from "node:child_process";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { signalProcess } from "../../lib/platform/signal_process.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { type GroupLayout, groupNames, groupSize } from "../../robots/redis/robot_groups.ts";

/**
 * Shell script that resumes the paused process if this process dies. It waits for its stdin to
 * close and then sends SIGCONT. Like this process, it must survive a hangup.
 */
const RESUME_SCRIPT = 'trap "" HUP; read _; kill -CONT "$1"';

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

/**
 * Checks a fault plan on behalf of a host that cannot pause processes. Robots that share a process
 * are paused inside it, which works on every system.
 *
 * @throws UserError (exit code 2) if the plan may pause a process.
 */
export function refuseProcessPauses(plan: FaultPlan, layout: GroupLayout, host: string): void {
  if (!plan.rules.some(({ kind }) => kind === "pause")) return;
  if (groupNames(layout).every((group) => groupSize(group) > 1)) return;
  throw usageError(cannotPauseMessage(host));
}

export function cannotPauseMessage(host: string): string {
  return `cannot inject pauses: host ${host} runs Windows, which cannot pause a process; remove the pause rule from the fault plan, or use WSL`;
}
