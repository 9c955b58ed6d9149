/**
 * Read-only HTTP server for the directory of stored test results. It serves only files that are
 * inside the directory of a run.
 *
 * @module
 */
import { constants } from "node:fs";
import { open, readdir, realpath } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join, relative, sep } from "node:path";
import { pipeline } from "node:stream/promises";
import { UserError } from "../../../lib/platform/user_error.ts";
import { type ListenOptions, type PageServer, servePages } from "../../../ui/web/http_server.ts";
import { hash } from "../../../ui/web/page.ts";
import { errorPage, directoryPage, runsPage, STYLE, VERDICTS, verdictName } from "./store_pages.ts";
import { isRunDirectory, listRuns, type RunSummary } from "../store.ts";
import { formatMetric, METRICS_CONTENT_TYPE, samplesBy } from "../../../lib/platform/prometheus.ts";

/**
 * Content types by extension. Other files are served as plain text, so that node logs cannot be
 * interpreted as HTML.
 */
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".json": "application/json; charset=utf-8",
};

const TEXT = "text/plain; charset=utf-8";
const HTML = "text/html; charset=utf-8";

const BASE_POLICY = "default-src 'none'; img-src data:; base-uri 'none'; frame-ancestors 'none'";
/**
 * Content Security Policy for index pages. It allows their style sheet and filter form, but no
 * scripts.
 */
const INDEX_POLICY = `${BASE_POLICY}; form-action 'self'; style-src '${hash(STYLE)}'`;
/**
 * Content Security Policy that isolates results.html from the other pages. The page's own policy
 * further restricts scripts by hash.
 */
const RESULTS_POLICY = `${BASE_POLICY}; form-action 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; sandbox allow-scripts`;
const FILE_POLICY = `${BASE_POLICY}; form-action 'none'; sandbox`;

/**
 * Serves the test results stored in `dir` over HTTP.
 *
 * @throws UserError if the directory does not exist or has no results, or if the address cannot be bound.
 */
export async function serveStore(dir: string, options: ListenOptions): Promise<PageServer> {
  const root = await realpath(dir).catch(() => {
    throw new UserError(
      `cannot serve the store: directory not found: ${dir}; 'hearsay test' creates it`,
      2,
    );
  });
  if ((await listRuns(root)).length === 0) {
    throw new UserError(
      `no results found in ${dir}; specify a directory such as runs or store, which 'hearsay run' and 'hearsay test' create`,
      2,
    );
  }
  return servePages((request, response) => handleRequest(root, request, response), options);
}

async function handleRequest(
  root: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.setHeader("Allow", "GET, HEAD");
    return sendHtml(request, response, 405, errorPage("Method not allowed"));
  }
  const target = parseTarget(request.url ?? "/");
  if (target === undefined) return sendHtml(request, response, 400, errorPage("Invalid URL"));
  const { path, query } = target;
  if (path.length === 0) {
    const filter = {
      workload: query.get("workload") || undefined,
      verdict: query.get("verdict") || undefined,
    };
    return sendHtml(request, response, 200, runsPage(await listRuns(root), filter));
  }
  if (path.length === 1 && path[0] === "metrics") {
    response.setHeader("Content-Type", METRICS_CONTENT_TYPE);
    response.end(metricsText(await listRuns(root)));
    return;
  }
  if (await sendFile(root, path, request, response)) return;
  sendHtml(request, response, 404, errorPage("Not found"));
}

/** Formats the test counts as Prometheus metrics. */
function metricsText(runs: readonly RunSummary[]): string {
  const values = VERDICTS.map((verdict) => {
    const count = runs.filter((run) => verdictName(run) === verdict).length;
    return [verdict, count] as const;
  });
  return formatMetric("tests", "gauge", "Tests in the store.", samplesBy("verdict", values));
}

/**
 * Splits a request URL into path segments and query. Returns `undefined` if the path is malformed
 * or unsafe.
 */
function parseTarget(address: string): { path: string[]; query: URLSearchParams } | undefined {
  // Parse manually, because `URL` would silently resolve `..` segments.
  const [pathname = "", search = ""] = address.split(/\?(.*)/s, 2);
  try {
    const path = pathname.split("/").filter(Boolean).map(decodeURIComponent);
    if (path.some((part) => part === "." || part === ".." || /[/\\\0]/.test(part)))
      return undefined;
    return { path, query: new URLSearchParams(search) };
  } catch {
    return undefined;
  }
}

/**
 * Responds with a file or a directory listing. Returns `false` if the path is not a regular file or
 * directory, or if it resolves to a location outside the store's runs.
 */
async function sendFile(
  root: string,
  path: readonly string[],
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const real = await realpath(join(root, ...path)).catch(() => undefined);
  if (real === undefined || !real.startsWith(root + sep)) return false;
  // The user may have named a directory that holds more than test results, such as a project.
  const [, run = ""] = relative(root, real).split(sep);
  if (!isRunDirectory(run)) return false;
  // O_NOFOLLOW guards against a symlink swapped in after the check. O_NONBLOCK avoids hanging on a
  // FIFO.
  const flags = constants.O_RDONLY | (constants.O_NOFOLLOW ?? 0) | (constants.O_NONBLOCK ?? 0);
  const file = await open(real, flags).catch(() => undefined);
  if (file === undefined) return false;
  // The `FileHandle` of Yarn Plug'n'Play is not disposable.
  await using resources = new AsyncDisposableStack();
  resources.defer(() => file.close());
  const stats = await file.stat();
  if (stats.isDirectory()) {
    const entries = await readdir(real, { withFileTypes: true });
    const names = entries.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name));
    sendHtml(request, response, 200, directoryPage(path, names.sort()));
    return true;
  }
  if (!stats.isFile()) return false;
  const { size } = stats;
  const isResults = path.length <= 3 && path.at(-1) === "results.html";
  const type = isResults ? HTML : (CONTENT_TYPES[extname(real)] ?? TEXT);
  response.writeHead(200, {
    "Content-Type": type,
    "Content-Length": size,
    "Content-Security-Policy": isResults ? RESULTS_POLICY : FILE_POLICY,
  });
  if (request.method === "HEAD" || size === 0) response.end();
  // Stop at Content-Length in case the file grows during the read.
  else await pipeline(file.createReadStream({ end: size - 1, autoClose: false }), response);
  return true;
}

function sendHtml(
  request: IncomingMessage,
  response: ServerResponse,
  code: number,
  text: string,
): void {
  const body = Buffer.from(text);
  response.writeHead(code, {
    "Content-Type": HTML,
    "Content-Length": body.length,
    "Content-Security-Policy": INDEX_POLICY,
  });
  response.end(request.method === "HEAD" ? undefined : body);
}
