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

/** How often to check the condition. The short pause lets other tasks run. */
const POLL_INTERVAL_MS = 2;

/**
 * Polls until `check` returns true.
 *
 * @throws Error on timeout. The message includes the source code of `check`.
 */
export async function eventually(
  check: () => boolean | Promise<boolean>,
  deadlineMs: number = DEADLINE_MS,
): Promise<void> {
  const endMs = performance.now() + deadlineMs;
  while (!(await check())) {
    if (performance.now() > endMs) {
      throw new Error(`condition not met within ${deadlineMs} ms: ${check.toString()}`);
    }
    await new Promise((resolve) => {
      setTimeout(resolve, POLL_INTERVAL_MS);
    });
  }
}
