/**
 * An Express server whose sessions are in the mesh or in Redis.
 *
 * @module
 */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import express from "express";
import session, { type Store } from "express-session";
import { MeshSessionStore } from "../mesh/adapters/express_session.ts";
import { Mesh } from "../mesh/mod.ts";
import { faultyPlatform } from "./mesh/stores/mesh.ts";
import { peerSettings, serve } from "./peer.ts";

declare module "express-session" {
  interface SessionData {
    role: string;
  }
}

export interface SessionServerSettings {
  /** Selects connect-redis instead of the mesh. */
  readonly redisUrl?: string;
  readonly peers?: readonly string[];
  /** Share of the mesh's datagrams that this server loses. */
  readonly loss?: number;
}

export interface SessionServerStatus {
  readonly url: string;
  readonly meshAddress: string | undefined;
}

const { redisUrl, peers = [], loss = 0 } = peerSettings() as SessionServerSettings;
const mesh = redisUrl === undefined ? await openMesh() : undefined;
const store = mesh === undefined ? await openRedisStore() : new MeshSessionStore(mesh);
const cookie = { maxAge: 3_600_000 };

const server = express()
  .use(session({ store, cookie, resave: false, secret: "secret", saveUninitialized: false }))
  .get("/role", (request, response) =>
    response.status(request.session.role ? 200 : 401).send(request.session.role ?? "logged out"),
  )
  .get("/renew", ({ session: { cookie: current, role } }, response) => {
    // A lifetime that grows by seconds per millisecond makes every request extend its session.
    current.maxAge = cookie.maxAge + 10_000 * (Date.now() % 1e9);
    response.status(role ? 200 : 401).send(role);
  })
  .get("/set-role/:role", (request, response) => {
    request.session.role = request.params.role;
    response.send("ok");
  })
  .get("/logout", (request, response) => {
    request.session.destroy((error) => response.sendStatus(error ? 500 : 200));
  })
  .listen(0, "127.0.0.1");
// Closing an idle connection could race with a slow client's next request.
server.keepAliveTimeout = 0;
await once(server, "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

serve(async ({ kind }: { kind: "status" | "stop" }): Promise<SessionServerStatus> => {
  if (kind === "stop") {
    await promisify(server.close.bind(server))();
    await mesh?.drain();
    await mesh?.close();
  }
  return { url, meshAddress: mesh?.status().address };
});

async function openMesh(): Promise<Mesh> {
  const opened = await Mesh.open({
    peers,
    keys: ["a key that every server of the benchmark has"],
    ...(loss > 0 && { tcp: false, platform: faultyPlatform({ loss, delayMs: 0 }, () => false) }),
  });
  await opened.joined();
  return opened;
}

async function openRedisStore(): Promise<Store> {
  const [{ RedisStore }, redis] = await Promise.all([import("connect-redis"), import("redis")]);
  return new RedisStore({ client: await redis.createClient({ url: redisUrl! }).connect() });
}
