/**
 * Waits for a condition without adding noticeable load to a measurement.
 *
 * @module
 */
import { sleep } from "../lib/platform/deadline.ts";

const POLL_MS = 100;

/** Long enough to start 10,000 robots on a busy machine. */
const TIMEOUT_MS = 120_000;

/** Returns the first truthy result of `check`. @throws Error on timeout, naming `condition`. */
export async function waitFor<T>(
  condition: string,
  check: () => T | false | Promise<T | false>,
): Promise<T> {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  while (performance.now() < deadlineMs) {
    const result = await check();
    if (result) return result;
    await sleep(POLL_MS);
  }
  throw new Error(`timed out waiting for ${condition}`);
}
