/**
 * Inspects processes with `ps`, using only options that Linux and macOS share.
 *
 * @module
 */
import { spawnSync } from "node:child_process";

/** Returns whether a process exists and is not a zombie. */
export function isAlive(pid: number): boolean {
  return /^[^Z]/.test(fieldOf(pid, "stat"));
}

/** Returns whether a process has been stopped by a signal. */
export function isStopped(pid: number): boolean {
  return fieldOf(pid, "stat").startsWith("T");
}

/** Returns the command line of a process, or "" if it has exited. */
export function commandOf(pid: number): string {
  return fieldOf(pid, "command");
}

/**
 * Returns the PIDs of the other processes whose command line or environment contains `text`. macOS
 * can hide the environment of its own programs, such as /bin/sh.
 */
export function processesWith(text: string): number[] {
  return ps("axeww", "-o", "pid=", "-o", "command=")
    .split("\n")
    .filter((line) => line.includes(text))
    .map((line) => Number.parseInt(line))
    .filter((pid) => pid !== process.pid);
}

/** Returns the PIDs of a run's robots. */
export function robotProcessesOf(run: string): number[] {
  return processesWith(`"run":"${run}"`);
}

function fieldOf(pid: number, field: string): string {
  return ps("-ww", "-o", `${field}=`, "-p", String(pid)).trim();
}

function ps(...args: string[]): string {
  // With this process's environment, `ps` would find itself.
  const env = { PATH: process.env["PATH"] };
  const { error, stdout } = spawnSync("ps", args, { env, encoding: "utf8", maxBuffer: Infinity });
  if (error !== undefined) throw error;
  return stdout;
}
