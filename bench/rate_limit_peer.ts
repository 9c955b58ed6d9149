/**
 * An Express server that limits requests with `MeshRateLimitStore`.
 *
 * @module
 */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { MeshRateLimitStore } from "../mesh/adapters/express_rate_limit.ts";
import { Mesh } from "../mesh/mod.ts";
import { peerSettings, serve } from "./peer.ts";

export interface LimiterSettings {
  readonly limit: number;
  readonly windowMs: number;
  readonly peers: readonly string[];
}

export type LimiterCommand =
  | { readonly kind: "status" | "partition" | "heal" | "resetAll" }
  | { readonly kind: "resetKey"; readonly client: string };

export interface LimiterStatus {
  /** Base URL. `/limited/CLIENT` counts a hit, and `/hits/CLIENT` returns the count. */
  readonly url: string;
  readonly meshAddress: string;
  readonly peerCount: number;
  readonly storedEntries: number;
}

const { limit, windowMs, peers } = peerSettings() as LimiterSettings;
const mesh = await Mesh.open({ peers });
const store = new MeshRateLimitStore(mesh);
const limiter = rateLimit({
  limit,
  windowMs,
  store,
  keyGenerator: ({ path }) => path.slice(1),
  // A request with `?refund` is counted and then decremented.
  skipFailedRequests: true,
  requestWasSuccessful: ({ query }) => !("refund" in query),
});
const server = express()
  .use("/limited", limiter, (_request, response) => response.end())
  .get("/hits/:client", async ({ params }, response) =>
    response.json((await limiter.getKey(params.client))?.totalHits ?? 0),
  )
  .listen(0, "127.0.0.1");
// Closing an idle connection could race with a slow client's next request.
server.keepAliveTimeout = 0;
await once(server, "listening");

serve((command: LimiterCommand): LimiterStatus => {
  if (command.kind === "partition") mesh.partition("all");
  else if (command.kind === "heal") mesh.partition([]);
  else if (command.kind === "resetKey") store.resetKey(command.client);
  else if (command.kind === "resetAll") store.resetAll();
  const { address, storage } = mesh.status();
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    meshAddress: address,
    peerCount: mesh.peers.filter(({ status }) => status === "alive").length,
    storedEntries: storage.entries,
  };
});
