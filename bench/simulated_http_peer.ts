/**
 * Child process of the simulated-http benchmark. It runs both the server and the client.
 *
 * @module
 */
import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { simulate } from "../workbench/programs/mod.ts";
import { serve } from "./peer.ts";

export interface HttpLoad {
  readonly client: keyof typeof CLIENTS;
  readonly requests: number;
  readonly isSimulated: boolean;
}

const BODY = JSON.stringify({ account: "alice", amount: 100 });

const CLIENTS = {
  fetch: async (url: string) => (await fetch(url, { method: "POST", body: BODY })).text(),
  async "node:http"(url: string) {
    const [response] = await once(http.request(url, { method: "POST" }).end(BODY), "response");
    return text(response as http.IncomingMessage);
  },
};

serve(async ({ client, requests, isSimulated }: HttpLoad) => {
  // A seed runs twice to detect nondeterminism, so count the requests instead of assuming them.
  let count = 0;
  const load = async (url: string): Promise<void> => {
    for (let i = 0; i < requests; i++, count++)
      if ((await CLIENTS[client](url)) !== BODY) throw new Error("the response is not the request");
  };
  const before = process.cpuUsage();
  if (isSimulated) {
    await simulate({ out: false }, async (sim) => {
      await sim.client("server", () => listen(80, "server"));
      await sim.client("client", () => load("http://server"));
    });
  } else {
    const server = await listen(0, "127.0.0.1");
    await load(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    server.close();
  }
  const { user, system } = process.cpuUsage(before);
  return { perCpuS: count / ((user + system) / 1e6) };
});

async function listen(port: number, host: string): Promise<http.Server> {
  const server = http.createServer((request, response) => {
    void text(request).then((body) => response.end(body));
  });
  await once(server.listen(port, host), "listening");
  return server;
}
