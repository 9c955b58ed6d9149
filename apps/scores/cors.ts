/**
 * Cross-origin resource sharing (CORS) for browser clients that are served from another origin.
 *
 * Works on Node.js responses instead of as Hono middleware, because the event stream and the errors
 * of a node that is starting bypass Hono.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http";

const PREFLIGHT_HEADERS = {
  "access-control-allow-methods": "GET, POST, PUT, DELETE",
  "access-control-allow-headers": "Authorization, Content-Type, Last-Event-ID",
  // Seconds. With the default of 5, most writes would need two round trips.
  "access-control-max-age": "600",
};

/**
 * Adds CORS headers to the response if the request comes from one of `origins`.
 *
 * @returns Whether the request was a preflight, which has then been answered.
 */
export function handleCors(
  origins: readonly string[],
  { method, headers }: IncomingMessage,
  response: ServerResponse,
): boolean {
  if (origins.length === 0) return false;
  response.setHeader("vary", "Origin");
  if (headers.origin === undefined || !origins.includes(headers.origin)) return false;
  response.setHeader("access-control-allow-origin", headers.origin);
  const isPreflight = method === "OPTIONS" && "access-control-request-method" in headers;
  if (isPreflight) response.writeHead(204, PREFLIGHT_HEADERS).end();
  return isPreflight;
}
