/**
 * An Express server whose sessions are in the mesh or in Redis.
 *
 * @module
 */
import { randomBytes, randomUUID } from "node:crypto";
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
    lastSeenMs?: number;
  }
}

export interface SessionServerSettings {
  /** Selects connect-redis instead of the mesh. */
  readonly redisUrl?: string;
  readonly peers?: readonly string[];
  /** Share of the mesh's datagrams that this server loses. */
  readonly loss?: number;
}

export interface SessionServerRequest {
  readonly kind: "status" | "stop";
  /** Number of sessions to create first, a multiple of 100. */
  readonly count?: number;
}

export interface SessionServerStatus {
  readonly url: string;
  readonly meshAddress: string | undefined;
  readonly residentBytes: number;
}

const { redisUrl, peers = [], loss = 0 } = peerSettings() as SessionServerSettings;
const mesh = redisUrl === undefined ? await openMesh() : undefined;
const store: Store =
  mesh === undefined ? await openRedisStore() : new MeshSessionStore(mesh, { onUnconfirmed() {} });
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
  .get("/visit", ({ session: current }, response) => {
    if (current.role) current.lastSeenMs = Date.now();
    response.send(current.role ?? "logged out");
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

serve(async ({ kind, count = 0 }: SessionServerRequest): Promise<SessionServerStatus> => {
  for (let added = 0; added < count; added += 100)
    await Promise.all(Array.from({ length: 100 }, addSession));
  if (kind === "stop") {
    await promisify(server.close.bind(server))();
    await mesh?.drain();
    await mesh?.close();
  }
  return { url, meshAddress: mesh?.status().address, residentBytes: process.memoryUsage.rss() };
});

/** Stores a session of about 0.5 kB. */
function addSession(): Promise<void> {
  const expires = new Date(Date.now() + cookie.maxAge);
  const data = {
    cookie: { originalMaxAge: cookie.maxAge, expires },
    role: randomBytes(200).toString("hex"),
  };
  return new Promise((resolve, reject) =>
    store.set(randomUUID(), data, (error?: Error) => (error ? reject(error) : resolve())),
  );
}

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
