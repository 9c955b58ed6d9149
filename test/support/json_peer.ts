/**
 * Minimal game server that periodically posts its full state, in the `/state` format, to a random
 * peer. It follows the description of the reference server and shares no code with this project.
 *
 * @module
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";

type State = Record<string, { score: number; timestamp: number }>;

export interface TestJsonPeer {
  readonly address: string;
  readonly state: State;
}

export async function startJsonPeer(peers: string[], intervalMs: number): Promise<TestJsonPeer> {
  const state: State = {};
  const server = createServer(async (request, response) => {
    let body = "";
    for await (const chunk of request) body += String(chunk);
    if (request.headers["content-type"] !== "application/json") {
      response.writeHead(400).end();
      return;
    }
    for (const [id, remote] of Object.entries(JSON.parse(body) as State)) {
      const local = state[id];
      if (local === undefined || remote.timestamp > local.timestamp) state[id] = remote;
    }
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const timer = setInterval(() => {
    const peer = peers[Math.trunc(Math.random() * peers.length)];
    const headers = { "content-type": "application/json" };
    const body = JSON.stringify(state);
    fetch(`http://${peer}/gossip`, { method: "POST", headers, body }).catch(() => {});
  }, intervalMs);
  onTestFinished(() => {
    clearInterval(timer);
    server.close();
    server.closeAllConnections();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, state };
}
