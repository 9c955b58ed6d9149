/**
 * Sends signals to processes that may have already exited.
 *
 * @module
 */
import { readFileSync } from "node:fs";

/** Returns whether this system can pause a process. Windows has no SIGSTOP. */
export function canPauseProcesses(): boolean {
  return process.platform !== "win32";
}

/**
 * Sends a signal to a process, or to a process group if `pid` is negative, unless it has exited.
 *
 * @throws Error if this system does not have the signal.
 */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    // macOS and Windows report EPERM for a process that is in the middle of exiting.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ESRCH" && code !== "EPERM") throw error;
  }
}

/** Returns a function that counts its consecutive calls in which SIGSTOP held a process. Only Linux tells. */
export function countSuspensions(pid: number): () => number {
  let count = 0;
  return () => {
    try {
      const isSuspended = /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
      return (count = isSuspended ? count + 1 : 0);
    } catch {
      return 0;
    }
  };
}
