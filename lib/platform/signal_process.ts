/**
 * Sends signals to processes that may have already exited.
 *
 * @module
 */

/** Sends a signal to a process, or to a process group if `pid` is negative; ignores failures. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already exited.
  }
}
