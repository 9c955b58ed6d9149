/**
 * Worker thread for {@linkcode Alarm}. Sleeps until the shared deadline, notifies the main thread
 * and repeats.
 *
 * @module
 */
import { parentPort, workerData } from "node:worker_threads";
import { type AlarmThread, NEVER_NS, STOP_NS } from "./alarm.ts";

/** `Atomics.wait` takes its timeout in milliseconds. */
const NS_PER_MS = 1_000_000;

const { cell, startedNs } = workerData as AlarmThread;

for (;;) {
  const dueNs = Atomics.load(cell, 0);
  if (dueNs === STOP_NS) break;
  const leftNs = dueNs - (process.hrtime.bigint() - startedNs);
  if (leftNs > 0n) {
    // The wait also ends early if the main thread changes the deadline.
    Atomics.wait(cell, 0, dueNs, dueNs === NEVER_NS ? Infinity : Number(leftNs) / NS_PER_MS);
  } else if (Atomics.compareExchange(cell, 0, dueNs, NEVER_NS) === dueNs) {
    parentPort!.postMessage(0, []);
  }
}
