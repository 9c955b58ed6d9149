/**
 * Preloaded into the processes of a run. On SIGUSR2, collects garbage and writes the live size of
 * the heap and its buffers to a file that is named after the PID.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

process.on("SIGUSR2", () => {
  globalThis.gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const file = join(process.env.HEAP_PROBE_DIR, String(process.pid));
  writeFileSync(file, String(heapUsed + arrayBuffers));
});
