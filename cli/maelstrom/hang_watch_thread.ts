/**
 * Worker thread for hang_watch.ts.
 *
 * @module
 */
import { writeSync } from "node:fs";
import { workerData } from "node:worker_threads";
import { SHARED_INDEXES } from "./hang_watch.ts";

/**
 * A node is considered hung if it blocks the event loop for this long. A correct handler takes far
 * less time, even on a slow machine.
 */
const HANG_THRESHOLD_MS = 10_000;

const POLL_MS = 500;

const STDERR = 2;

const { cells, nodes } = workerData as {
  readonly cells: Int32Array;
  readonly nodes: readonly string[];
};

let seen = -1;
let sinceMs = 0;

setInterval(() => {
  const nowMs = performance.now();
  const beats = cells[SHARED_INDEXES.beats]!;
  if (cells[SHARED_INDEXES.isArmed] === 0 || beats !== seen) {
    seen = beats;
    sinceMs = nowMs;
    return;
  }
  if (nowMs - sinceMs < HANG_THRESHOLD_MS) return;
  const node = nodes[cells[SHARED_INDEXES.acting]!] ?? "a node";
  const message = `INVALID: ${node} has blocked the event loop for ${HANG_THRESHOLD_MS / 1000} s (infinite loop?)`;
  writeSync(STDERR, `hearsay: ${message}\n`);
  // Use SIGKILL, because the blocked main thread cannot run signal handlers.
  process.kill(process.pid, "SIGKILL");
}, POLL_MS);
