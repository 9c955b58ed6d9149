/**
 * Polling helper for tests, used instead of fixed sleeps.
 *
 * @module
 */

/** Default timeout, long enough for a slow or heavily loaded machine. */
const DEADLINE_MS = 300_000;

/**
 * Timeout for detecting hangs. It is generous because machine speeds vary; performance is covered
 * by the benchmarks.
 */
export const BOUNDED_MS = 60_000;

/**
 * Limits of the pause between checks, which grows with the time waited. Many checks query Redis or
 * a browser, so constant fast polling would starve the processes that the test is waiting for.
 */
const PAUSE_MS_MIN = 2;
const PAUSE_MS_MAX = 40;

/**
 * Polls until `check` returns true.
 *
 * @throws Error on timeout. The message includes the source code of `check`.
 */
export async function eventually(
  check: () => boolean | Promise<boolean>,
  deadlineMs: number = DEADLINE_MS,
): Promise<void> {
  const startMs = performance.now();
  while (!(await check())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > deadlineMs) {
      throw new Error(`condition not met within ${deadlineMs} ms: ${check.toString()}`);
    }
    await new Promise((resolve) => {
      setTimeout(resolve, Math.min(PAUSE_MS_MIN + waitedMs / 10, PAUSE_MS_MAX));
    });
  }
}
