/**
 * Measures time, event loop stalls and memory inside a benchmark node.
 *
 * @module
 */

const SAMPLE_INTERVAL_MS = 2;

/** Returns the time on the monotonic clock that all processes on the machine share. */
export function machineNowMs(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return seconds * 1e3 + nanoseconds / 1e6;
}

/** Returns the size of all live objects, including buffers. Requires `--expose-gc`. */
export function liveBytes(): number {
  // The second collection waits for the first one to release its buffers.
  gc!();
  gc!();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/**
 * Finds the longest event loop stall since its construction. It counts the CPU time of the main
 * thread, including garbage collection, so other processes do not affect the result.
 */
export class StallMeter {
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS);
  #previousMs = threadCpuMs();
  #longestMs = 0;

  /** Returns the longest stall in milliseconds. */
  stop(): number {
    clearInterval(this.#timer);
    this.#sample();
    return this.#longestMs;
  }

  #sample(): void {
    const nowMs = threadCpuMs();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#previousMs);
    this.#previousMs = nowMs;
  }
}

function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
