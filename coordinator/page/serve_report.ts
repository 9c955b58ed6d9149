/**
 * Serves the report of a finished run over HTTP, for browsers that cannot open the file directly.
 *
 * @module
 */
import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { readInput } from "../../lib/platform/read_input.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { type ListenOptions, type PageServer, servePages } from "../../ui/web/http_server.ts";
import { NOT_FOUND_PAGE } from "../../ui/web/page.ts";
import { RESULT_FILE_BYTES_MAX } from "../results/run_directory.ts";

/** Starts the server. @throws UserError if the report is missing or the port is unavailable. */
export async function serveReport(directory: string, options: ListenOptions): Promise<PageServer> {
  const path = join(directory, "report.html");
  const refuse = (problem: string): never => {
    throw usageError(`cannot serve the report: ${path} ${problem}`);
  };
  // In someone else's results, a symbolic link could point to any file.
  const stats = await lstat(path).catch(() => refuse("not found"));
  if (!stats.isFile()) refuse("is not a regular file");
  const page = readInput(path, "report", RESULT_FILE_BYTES_MAX);
  return servePages(async ({ url }, response) => {
    response.writeHead(url === "/" ? 200 : 404, { "Content-Type": "text/html; charset=utf-8" });
    response.end(url === "/" ? page : NOT_FOUND_PAGE);
  }, options);
}
