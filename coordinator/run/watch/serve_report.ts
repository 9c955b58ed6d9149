/**
 * The report of a run that is over, for a browser that cannot open its file.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { UserError } from "../../../robots/platform/user_error.ts";
import { type PageServer, servePages } from "../../ui/web/http_server.ts";

/** @throws UserError when the run has left none, or the port is not to be had. */
export async function serveReport(
  directory: string,
  port: number,
  host: string,
): Promise<PageServer> {
  const path = join(directory, "report.html");
  const page = await readFile(path).catch(() => {
    throw new UserError(
      `cannot show the run because it must have left a report: there is no ${path}`,
    );
  });
  return servePages(
    async ({ url }, response) => {
      response.writeHead(url === "/" ? 200 : 404, { "Content-Type": "text/html; charset=utf-8" });
      response.end(url === "/" ? page : "");
    },
    port,
    host,
  );
}
