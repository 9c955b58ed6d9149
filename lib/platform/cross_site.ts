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

/**
 * Detects a GET request from a browser that does not say which page caused it, so that
 * {@linkcode isCrossSite} cannot judge it. On plain HTTP, a page can hide itself from the requests of
 * its images, scripts, frames and links. Any site can also redirect an address that the user typed.
 */
export function mayBeForgedGet(headers: IncomingHttpHeaders): boolean {
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site === "none";
  if (headers.origin !== undefined || headers.referer !== undefined) return false;
  // A page can change the second header, and an extension the first. PowerShell imitates the first,
  // and Node's `fetch` sends "*" for the second.
  const { "user-agent": agent = "", "accept-language": language = "*" } = headers;
  return (agent.startsWith("Mozilla/") && !agent.includes("PowerShell/")) || language !== "*";
}
