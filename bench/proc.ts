/**
 * Reads process CPU and memory usage from /proc. Results are NaN on systems other than Linux.
 *
 * @module
 */
import { readFileSync } from "node:fs";

/** Unit of CPU time in /proc (USER_HZ is 100 on every Linux platform that Node supports). */
const TICK_MS = 10;

/** Field numbers of the user times in proc(5). Each is followed by the matching system time. */
const UTIME_FIELD = 14;
const CUTIME_FIELD = 16;

/** Returns the total user and system CPU time of `pid`, in milliseconds. */
export function cpuMs(pid: number): number {
  return statCpuMs(pid, UTIME_FIELD);
}

/** Returns the total CPU time of this process's exited descendants, in milliseconds. */
export function exitedChildrenCpuMs(): number {
  return statCpuMs(process.pid, CUTIME_FIELD);
}

/** Returns the total user and system CPU time of all processes since boot, in milliseconds. */
export function machineCpuMs(): number {
  const [, user, nice, system] = read("/proc/stat").split(/\s+/);
  return (Number(user) + Number(nice) + Number(system)) * TICK_MS;
}

/**
 * Returns the proportional set size (private memory plus a share of shared memory) in megabytes.
 */
export function pssMb(pid: number): number {
  const kilobytes = /^Pss:\s+(\d+) kB$/m.exec(read(`/proc/${pid}/smaps_rollup`))?.[1];
  return Number(kilobytes ?? Number.NaN) / 1024;
}

/** Returns the peak resident set size in bytes, or NaN if the process has exited. */
export function peakRssBytes(pid: number): number {
  return Number(/^VmHWM:\s+(\d+) kB$/m.exec(read(`/proc/${pid}/status`))?.[1]) * 1024;
}

function statCpuMs(pid: number, field: number): number {
  // Skip the parenthesized command name, which may contain spaces. `fields[0]` is then field 3.
  const fields = read(`/proc/${pid}/stat`).split(") ").at(-1)!.split(" ");
  const [user, system] = fields.slice(field - 3);
  return (Number(user) + Number(system)) * TICK_MS;
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
