/**
 * `fetch` wrapper that adds a timeout to the leaderboard page's requests.
 *
 * @module
 */

/**
 * Request timeout. Browsers limit connections per host, so a request could otherwise wait forever
 * while other tabs use them all.
 */
const REQUEST_TIMEOUT_MS = 5000;

/** Sends a request to the node. Rejects on a network error or timeout. */
export function request(url: string, init: RequestInit = {}): Promise<Response> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  return fetch(url, { ...init, signal });
}
