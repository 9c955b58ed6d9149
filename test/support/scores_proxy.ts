/**
 * Reverse proxy that mimics nginx with a bare `proxy_pass`: it rewrites Host, buffers responses,
 * and returns 502 when there is no upstream.
 *
 * @module
 */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";

import type { ScoresServer } from "../../apps/scores/server.ts";

export class ScoresProxy {
  readonly url: string;
  /** Selects the upstream server for a URL path. */
  route: (path: string) => ScoresServer | undefined | Promise<never>;
  /** Number of open event streams. */
  subscribers = 0;

  private constructor(url: string, route: ScoresProxy["route"]) {
    this.url = url;
    this.route = route;
  }

  /** Starts a proxy and stops it when the test ends. */
  static async open(route: ScoresProxy["route"]): Promise<ScoresProxy> {
    const server = createServer(async (incoming, outgoing) => {
      const node = await proxy.route(incoming.url!);
      if (node === undefined) {
        outgoing.writeHead(502).end("<h1>Bad Gateway</h1>");
        return;
      }
      const { host } = new URL(node.url);
      const { method, headers } = incoming;
      // Simulate a remote HTTP site: browsers send this header only over HTTPS or to localhost.
      delete headers["sec-fetch-site"];
      const upstream = request(new URL(incoming.url!, node.url), {
        method: method!,
        headers: { ...headers, host },
      });
      incoming.pipe(upstream);
      outgoing.on("close", () => upstream.destroy());
      upstream.on("error", () => outgoing.destroy());
      upstream.on("response", async (response) => {
        const isStream = incoming.url === "/events";
        if (isStream) proxy.subscribers += 1;
        response.on("close", () => void (proxy.subscribers -= Number(isStream)));
        const isBuffered = response.headers["x-accel-buffering"] !== "no";
        const chunks = isBuffered ? await response.toArray().catch(() => []) : [];
        outgoing.writeHead(response.statusCode!, response.headers);
        if (isBuffered) outgoing.end(Buffer.concat(chunks));
        else response.pipe(outgoing);
      });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const proxy = new ScoresProxy(`http://127.0.0.1:${port}/`, route);
    onTestFinished(() => {
      server.close();
      server.closeAllConnections();
    });
    return proxy;
  }
}
