/**
 * A proxy before nodes of `hearsay scores`, as nginx is with nothing but `proxy_pass`: nodes see another Host, answers
 * are held back until they are whole, and what nobody takes is answered with 502.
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
  /** Which node answers at a path. */
  route: (path: string) => ScoresServer | undefined | Promise<never>;
  /** How many follow the events. */
  readers = 0;

  private constructor(url: string, route: ScoresProxy["route"]) {
    this.url = url;
    this.route = route;
  }

  /** Opens one that is closed at the end of the test. */
  static async open(route: ScoresProxy["route"]): Promise<ScoresProxy> {
    const server = createServer(async (incoming, outgoing) => {
      const node = await proxy.route(incoming.url!);
      if (node === undefined) {
        outgoing.writeHead(502).end("<h1>Bad Gateway</h1>");
        return;
      }
      const { host } = new URL(node.url);
      const { method, headers } = incoming;
      // Browsers send it over HTTPS and to their own machine only.
      delete headers["sec-fetch-site"];
      const onward = request(new URL(incoming.url!, node.url), {
        method: method!,
        headers: { ...headers, host },
      });
      incoming.pipe(onward);
      outgoing.on("close", () => onward.destroy());
      onward.on("error", () => outgoing.destroy());
      onward.on("response", async (answer) => {
        const isStream = incoming.url === "/events";
        if (isStream) proxy.readers += 1;
        answer.on("close", () => void (proxy.readers -= Number(isStream)));
        const isHeldBack = answer.headers["x-accel-buffering"] !== "no";
        const whole = isHeldBack ? await answer.toArray().catch(() => []) : [];
        outgoing.writeHead(answer.statusCode!, answer.headers);
        if (isHeldBack) outgoing.end(Buffer.concat(whole));
        else answer.pipe(outgoing);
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
