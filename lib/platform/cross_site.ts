/**
 * The check that protects HTTP servers against cross-site request forgery (CSRF), in which a web
 * page makes its visitor's browser send a command to another server.
 *
 * @module
 */
import type { IncomingHttpHeaders } from "node:http";

/**
 * Detects requests from another origin by their Sec-Fetch-Site header. Browsers omit that header on
 * plain HTTP requests to remote hosts, so Origin and Referer serve as a fallback.
 */
export function isCrossSite(headers: IncomingHttpHeaders): boolean {
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site !== "same-origin" && site !== "none";
  const from = headers.origin ?? headers.referer;
  return from !== undefined && URL.parse(from)?.host !== headers.host;
}
