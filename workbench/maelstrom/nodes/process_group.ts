/**
 * Kills process trees. Descendants are found by their process group or, if they have left the
 * group, by an inherited environment variable.
 *
 * @module
 */
import { execFile, spawnSync } from "node:child_process";
import { readdir, readFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";

import { signalProcess } from "../../../lib/platform/signal_process.ts";

/** Environment variable that marks a run's processes and their descendants. */
export const MARK_VARIABLE = "HEARSAY_NODE";

/** Arguments that make `ps` print every process's ID, command line and environment. */
export const PS_ARGUMENTS: readonly string[] = ["axeww", "-o", "pid=", "-o", "command="];

/**
 * Maximum number of scans of the process table. Several are needed because processes may fork
 * during a scan.
 */
const SCANS_MAX = 40;

/**
 * Number of consecutive empty process scans required. One is not enough, because a process's
 * environment is briefly unreadable during exec.
 */
const EMPTY_SCANS = 2;
const SCAN_INTERVAL_MS = 20;

/** Time limit for taskkill, which normally takes a tenth of a second. */
const TASKKILL_TIMEOUT_MS = 5000;

/** Returns whether this system has process groups. */
export function hasProcessGroups(): boolean {
  return process.platform !== "win32";
}

/** Kills a running process and its group or, on Windows, its descendants. */
export function killTree(leader: number): void {
  if (hasProcessGroups()) return signalGroup(leader, "SIGKILL");
  // This call is synchronous, because taskkill finds descendants only while their parent is alive.
  const options = { stdio: "ignore", windowsHide: true, timeout: TASKKILL_TIMEOUT_MS } as const;
  const { status } = spawnSync("taskkill", ["/f", "/t", "/pid", String(leader)], options);
  if (status !== 0) signalProcess(leader, "SIGKILL");
}

/** Signals a process group. Does nothing if the group no longer exists. */
export function signalGroup(leader: number, signal: NodeJS.Signals): void {
  signalProcess(-leader, signal);
}

/**
 * Kills all processes whose `HEARSAY_NODE` environment variable starts with `mark`. Does nothing on
 * Windows, which does not show the environment of other processes.
 */
export async function killMarked(mark: string): Promise<void> {
  if (process.platform === "win32") return;
  let emptyScans = 0;
  for (let scan = 0; scan < SCANS_MAX; scan++) {
    const found = await findMarked(mark);
    for (const pid of found) signalProcess(pid, "SIGKILL");
    emptyScans = found.length === 0 ? emptyScans + 1 : 0;
    if (emptyScans === EMPTY_SCANS) return;
    await setTimeout(SCAN_INTERVAL_MS);
  }
}

/** Returns the IDs of running processes whose marker environment variable starts with `mark`. */
async function findMarked(mark: string): Promise<number[]> {
  if (process.platform !== "linux") return findMarkedWithPs(mark);
  const names = await readdir("/proc").catch(() => []);
  const found = await Promise.all(
    names.filter((name) => /^\d+$/.test(name)).map((name) => pidIfMarked(name, mark)),
  );
  return found.filter((id) => id !== undefined);
}

/** Finds marked processes on systems without /proc. Linux cannot rely on `ps` being installed. */
function findMarkedWithPs(mark: string): Promise<number[]> {
  return new Promise((resolve) => {
    // If `ps` fails, the process groups have still been killed.
    execFile("ps", PS_ARGUMENTS, { maxBuffer: Infinity }, (_error, table) => {
      const rows = table.split("\n").filter((row) => row.includes(` ${MARK_VARIABLE}=${mark}`));
      resolve(rows.map((row) => Number.parseInt(row)).filter((pid) => pid > 0));
    });
  });
}

async function pidIfMarked(name: string, mark: string): Promise<number | undefined> {
  // The read fails for other users' processes and for processes that have just exited.
  const environment = await readFile(`/proc/${name}/environ`, "latin1").catch(() => "");
  const hasMark = `\0${environment}`.includes(`\0${MARK_VARIABLE}=${mark}`);
  return hasMark ? Number(name) : undefined;
}
