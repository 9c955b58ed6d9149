/**
 * The health endpoints and metrics of `run`, `host` and `robot`, for a container platform.
 *
 * `/live` shows only that the process responds. It does not depend on Redis, because restarting
 * every host during an outage would discard the robots' progress.
 *
 * @module
 */
import { once } from "node:events";
import { Option } from "commander";
import { METRICS_CONTENT_TYPE } from "../../lib/platform/prometheus.ts";
import { listenExitCode, UserError } from "../../lib/platform/user_error.ts";
import { type Address, bindAddress, formatAddress } from "../shared/values.ts";

const PORT_DEFAULT = 8080;

export const healthBindOption = (): Option =>
  new Option(
    "--health-bind <address>",
    "serve /live, /ready and Prometheus /metrics at HOST:PORT, or at :PORT on all interfaces",
  ).argParser(bindAddress(PORT_DEFAULT));

/**
 * Serves the endpoints until the process exits, unless `address` is `undefined`. They reveal only status
 * codes and counts, so they need neither a token nor a Host check.
 *
 * @throws UserError if the address cannot be bound.
 */
export async function serveHealth(
  address: Address | undefined,
  isReady: () => boolean,
  metrics: () => string,
): Promise<void> {
  if (address === undefined) return;
  // Most processes have no health checks, and start sooner without this module.
  const { createServer } = await import("node:http");
  const server = createServer(({ url = "" }, response) => {
    const [path] = url.split("?");
    if (path === "/metrics")
      response.setHeader("Content-Type", METRICS_CONTENT_TYPE).write(metrics());
    else if (path === "/ready") response.statusCode = isReady() ? 200 : 503;
    else if (path !== "/live") response.statusCode = 404;
    response.end();
  });
  try {
    await once(server.listen(address.port, address.host || undefined).unref(), "listening");
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === "EADDRINUSE" ? "address already in use" : message;
    throw new UserError(
      `cannot serve health checks on ${formatAddress(address)}: ${reason}`,
      listenExitCode(code),
    );
  }
}
