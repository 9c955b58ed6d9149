/**
 * Timeout, retry and polling helpers. Timeouts are needed because a client library may leave a
 * promise pending forever when its connection drops.
 *
 * @module
 */
import type { Environment } from "../environment.ts";

/** Thrown when an operation times out. The operation is not canceled and may still complete. */
export class DeadlineExceededError extends Error {
  override readonly name = "DeadlineExceededError";

  constructor(operation: string, limitMs: number) {
    super(`${operation} took longer than ${limitMs} ms`);
  }
}

/**
 * Settles with the result of `work`.
 *
 * @throws DeadlineExceededError if `work` does not settle within `limitMs`.
 */
export function withDeadline<T>(work: Promise<T>, limitMs: number, operation: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new DeadlineExceededError(operation, limitMs)), limitMs);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, delayMs);
  });
}

/** Resolves after `delayMs` on an injected timer, which may run in virtual time. */
export function delay(after: Environment["after"], delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    after(delayMs, resolve);
  });
}

const RETRY_MS = 100;

/**
 * Retries `attempt` until it succeeds, so that brief outages are tolerated.
 *
 * @param attempt Must be idempotent, because an attempt that appears to fail may have taken effect.
 * @throws The last attempt's error, once `timeoutMs` has elapsed.
 */
export async function retryFor<T>(timeoutMs: number, attempt: () => Promise<T>): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > endMs) throw error;
      await sleep(RETRY_MS);
    }
  }
}

const POLL_INTERVAL_MS = 50;

/**
 * Calls `poll` until its result satisfies `done` or `timeoutMs` elapses. Returns the last result.
 */
export async function pollUntil<T>(
  timeoutMs: number,
  poll: () => Promise<T>,
  done: (result: T) => boolean,
): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await poll();
    if (done(result) || performance.now() > endMs) return result;
    await sleep(POLL_INTERVAL_MS);
  }
}

/** How long a wait may last before the user needs an explanation. */
const SLOW_MS = 1000;

/** Settles with the result of `work`, and calls `explain` once if that takes a noticeable time. */
export function explainIfSlow<T>(work: Promise<T>, explain: () => void): Promise<T> {
  const timer = setTimeout(explain, SLOW_MS);
  return work.finally(() => clearTimeout(timer));
}
