/**
 * Sends signals to processes that may have already exited.
 *
 * @module
 */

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
