/**
 * HTTP requests of the leaderboard page.
 *
 * @module
 */

/** Without a timeout, a request hangs forever if other tabs hold all connections to the node. */
const REQUEST_TIMEOUT_MS = 5000;

/** Sends a request to the node. Rejects on a network error or timeout. */
export function request(url: string, init: RequestInit = {}): Promise<Response> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  return fetch(url, { ...init, signal });
}
