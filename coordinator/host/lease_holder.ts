/**
 * Identifies lease holders. Each process of a run has a unique name of the form
 * `<host name>/<process id>`.
 *
 * @module
 */

/** Returns the name under which this process holds leases. */
export function ownHolder(hostName: string): string {
  return `${hostName}/${process.pid}`;
}

/**
 * Returns whether the lease holder is a process on this machine that has exited. Returns `false` if
 * the holder is on another machine.
 */
export function isDeadLocalProcess(holder: string, hostName: string): boolean {
  const end = holder.lastIndexOf("/");
  const pid = Number(holder.slice(end + 1));
  if (holder.slice(0, end) !== hostName || !Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return (error as NodeJS.ErrnoException).code === "ESRCH";
  }
}
