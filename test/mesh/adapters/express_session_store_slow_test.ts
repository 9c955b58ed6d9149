/** Tests the lifetimes, failures and waiting of `MeshSessionStore`. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { cpSync, readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import express, { type RequestHandler } from "express";
import session, { type SessionData, type SessionOptions } from "express-session";
import { expect, onTestFinished, test, vi } from "vitest";

import {
  MeshSessionStore,
  type MeshSessionStoreOptions,
} from "../../../mesh/adapters/express_session.ts";
import { InvalidValueError, Mesh } from "../../../mesh/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { blocksOf } from "../../support/markdown.ts";
import { eventually } from "../../support/eventually.ts";

const HOUR_MS = 3_600_000;

/** Opens two servers, `a` and `b`, that never declare each other dead. */
async function openPair(options?: MeshSessionStoreOptions) {
  const a = await Mesh.open({ id: "a", peerTimeoutMs: HOUR_MS });
  const b = await Mesh.open({ id: "b", peers: [a.status().address], peerTimeoutMs: HOUR_MS });
  onTestFinished(async () => void (await Promise.all([a.close(), b.close()])));
  await b.joined();
  const store = new MeshSessionStore(a, options);
  const other = new MeshSessionStore(b, options);
  await eventually(() =>
    [a, b].every((mesh) => mesh.map("read-group:express-session:sessions").size === 2),
  );
  await Promise.all([store.length(), other.length()]);
  return { a, b, store, other };
}

function sessionOf(cookie: object, role = "admin"): SessionData {
  return { cookie, role } as SessionData;
}

function inHours(hours: number): object {
  return { originalMaxAge: hours * HOUR_MS, expires: new Date(Date.now() + hours * HOUR_MS) };
}

const logIn: RequestHandler = (request, response) => {
  request.session.role = "admin";
  response.redirect("/");
};

const showExpiry: RequestHandler = (request, response) => {
  request.session.role = "admin";
  response.json(request.session.cookie.expires);
};

/** Serves an application with one route, and returns its URL. */
async function serve(
  store: MeshSessionStore,
  route = logIn,
  options?: Partial<SessionOptions>,
): Promise<string> {
  const server = express()
    .use(session({ store, secret: "secret", resave: false, saveUninitialized: false, ...options }))
    .get("/", route)
    .listen(0, "127.0.0.1");
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

async function cookieFrom(url: string): Promise<string> {
  const response = await fetch(url, { redirect: "manual" });
  await response.text();
  return response.headers.getSetCookie()[0]!.split(";")[0]!;
}

test("a session lives as long as its cookie, or for ttlMs if the cookie has no expiry", async () => {
  const { b, store } = await openPair({ ttlMs: 5 * HOUR_MS });
  const hoursOf = (id: string): number => Math.round(b.map("sessions").ttlMs(id)! / HOUR_MS);
  await store.set("browser", sessionOf({ originalMaxAge: null, expires: null }));
  await store.set("dated", sessionOf(inHours(2)));
  expect([hoursOf("browser"), hoursOf("dated"), await store.length()]).toEqual([5, 2, 2]);
  await store.touch("dated", sessionOf(inHours(3)));
  await store.touch("absent", sessionOf(inHours(3)));
  await store.set("browser", sessionOf(inHours(1)));
  expect(await store.ids()).toEqual(["browser", "dated"]);
  expect([hoursOf("browser"), hoursOf("dated"), await store.get("absent")]).toEqual([1, 3, null]);
  await store.set("browser", sessionOf(inHours(-1)));
  expect(await store.all()).toMatchObject([{ id: "dated", role: "admin" }]);
  await store.clear();
  expect(b.map("sessions").size).toBe(0);
});

test("reads shortly after a renewal send none, and never leave less than the lifetime", async () => {
  const { a, store } = await openPair();
  await store.set("id", sessionOf(inHours(1)));
  const touch = vi.spyOn(a.map("sessions"), "touch");
  for (let read = 0; read < 10; read++) await store.touch("id", sessionOf(inHours(2)));
  expect(touch).toHaveBeenCalledOnce();
  expect(a.map("sessions").ttlMs("id")).toBeGreaterThan(2 * HOUR_MS + 30_000);
  expect(a.map("sessions").ttlMs("id")).toBeLessThan(2 * HOUR_MS + 61_000);
  expect(a.map("sessions:anchors").ttlMs("id")).toBeGreaterThan(2 * HOUR_MS + 61_000);
});

test("saving during a request keeps a session that has been renewed past its stored date", async () => {
  const { store } = await openPair();
  const saved = sessionOf({ ...inHours(-1), originalMaxAge: HOUR_MS });
  await store.set("id", Object.defineProperty(saved, "req", { value: {} }));
  expect(await store.length()).toBe(1);
});

test.each([true, false])(
  "with resave: %s, the cookie of an active session shows the time since its last request",
  async (resave) => {
    const { store } = await openPair();
    const url = await serve(store, showExpiry, {
      resave,
      rolling: true,
      cookie: { maxAge: 60_000 },
    });
    const headers = { cookie: await cookieFrom(url) };
    await setTimeout(1500);
    const visitedAtMs = Date.now();
    await (await fetch(url, { headers })).text();
    const expiresAtMs = Date.parse((await (await fetch(url, { headers })).json()) as string);
    expect(expiresAtMs).toBeGreaterThan(visitedAtMs + 59_000);
    expect(expiresAtMs).toBeLessThanOrEqual(Date.now() + 60_000);
  },
);

test("saving an unchanged session, as `resave` does, does not undo a concurrent change", async () => {
  const { store, other } = await openPair();
  await store.set("id", sessionOf({ ...inHours(1), expires: new Date(Date.now() + 60_000) }));
  await Promise.all([
    store.set("id", sessionOf(inHours(1), "guest")),
    other.set("id", sessionOf(inHours(1))),
  ]);
  expect([await store.get("id"), await other.get("id")]).toMatchObject([
    { role: "guest" },
    { role: "guest" },
  ]);
});

test("a slow request that changes its session succeeds, but does not undo a logout", async () => {
  const { a, store, other } = await openPair();
  const cookie = await cookieFrom(await serve(store));
  const url = await serve(other, async (request, response) => {
    await store.destroy(request.sessionID);
    // The tombstone has expired by the time that the request saves the session.
    a.map("sessions:destroyed").clear();
    await a.replicated();
    request.session.role = "guest";
    response.send("saved");
  });
  expect(await (await fetch(url, { headers: { cookie } })).text()).toBe("saved");
  expect([await store.ids(), await other.ids()]).toEqual([[], []]);
});

test("a request can save a session that has expired since it was loaded", async () => {
  const { a, store, other } = await openPair();
  await store.set("id", sessionOf({ maxAge: 1000 }));
  const loaded = (await store.get("id"))!;
  await eventually(() => !a.map("sessions").has("id"));
  // Wait until the anchor would have expired too.
  await setTimeout(300);
  await store.set("id", Object.assign(loaded, sessionOf(inHours(1), "guest")));
  expect(await other.get("id")).toMatchObject({ role: "guest" });
});

test("the route in the monitoring guide serves the fill level", async () => {
  await using mesh = await Mesh.open();
  const store = new MeshSessionStore(mesh, { sizeBytesMax: 2 ** 20 });
  await store.set("id", sessionOf({}));
  await store.get("id");
  const page = readFileSync(new URL("../../../docs/mesh/monitoring.md", import.meta.url), "utf8");
  const app = express();
  runInNewContext(blocksOf(page, ["js"])[0]!, { app, mesh, store });
  await using server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  const response = await fetch(
    `http://127.0.0.1:${(server.address() as AddressInfo).port}/metrics`,
  );
  expect(await response.text()).toMatch(/^session_store_used_ratio 0\.002\d+$/m);
});

test("a lone server with a directory answers a logout only once it is on disk", async () => {
  const dir = tempDirectory();
  await using mesh = await Mesh.open({ dir });
  const store = new MeshSessionStore(mesh);
  for (const id of ["ended", "kept"]) await store.set(id, sessionOf({}));
  await mesh.flush();
  await store.destroy("ended");
  // The copy has what a crash at this moment would leave.
  const copy = tempDirectory();
  cpSync(dir, copy, { recursive: true });
  await using restarted = await Mesh.open({ dir: copy });
  expect(await new MeshSessionStore(restarted).ids()).toEqual(["kept"]);
});

test("a server's own pause does not use up the time that it has for catching up", async () => {
  await using seed = await Mesh.open();
  seed.partition("all");
  await using mesh = await Mesh.open({ peers: [seed.status().address] });
  const loaded = new MeshSessionStore(mesh, { timeoutMs: 300 }).get("id");
  seed.partition([]);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3100);
  expect(await loaded).toBe(null);
});

test("saving a copy of a destroyed session is an error", async () => {
  const { store, other } = await openPair();
  await store.set("id", sessionOf({}));
  const copy = structuredClone((await other.get("id"))!);
  await store.destroy("id");
  await expect(other.set("id", copy)).rejects.toThrow("belongs to a destroyed session");
  expect([await store.get("id"), await other.get("id")]).toEqual([null, null]);
});

test("a change during a partition does not undo a logout, even after the tombstone has expired", async () => {
  const { a, b, store, other } = await openPair({ timeoutMs: 100, onUnconfirmed() {} });
  await store.set("id", sessionOf({}));
  await a.replicated();
  b.partition("all");
  await store.destroy("id");
  a.map("sessions:destroyed").clear();
  await other.set("id", sessionOf(inHours(50), "guest"));
  b.partition([]);
  await Promise.all([a.replicated(), b.replicated()]);
  expect([await store.get("id"), await other.get("id")]).toEqual([null, null]);
  expect([await store.length(), await store.all()]).toEqual([0, []]);
});

test("a logout on a server that has missed the login takes effect once they meet", async () => {
  const { a, b, store, other } = await openPair({ timeoutMs: 100, onUnconfirmed() {} });
  b.partition("all");
  await store.set("id", sessionOf({}));
  await other.destroy("id");
  b.partition([]);
  await Promise.all([a.replicated(), b.replicated()]);
  expect([await store.get("id"), await other.get("id")]).toEqual([null, null]);
  expect([a.map("sessions:anchors").size, b.map("sessions:anchors").size]).toEqual([0, 0]);
});

test("a stored session without an anchor is not valid", async () => {
  const { a, store } = await openPair();
  a.map("sessions").set("id", JSON.stringify(sessionOf({})), { ttlMs: HOUR_MS });
  expect([await store.get("id"), await store.length()]).toEqual([null, 0]);
});

test.each([
  ["is too large", sessionOf({}, "x".repeat(200_000))],
  ["cannot be serialized", sessionOf({}, 1n as never)],
  ["has a malformed date", sessionOf({ expires: "soon" })],
  ["has a malformed age", sessionOf({ maxAge: "60000" })],
])("a session that %s is an error, and removes the old one everywhere", async (_, invalid) => {
  const { b, store } = await openPair();
  await store.set("id", sessionOf({}));
  const callback = vi.fn<(error: unknown) => void>();
  await store.set("id", invalid, callback);
  expect(callback.mock.calls).toEqual([[expect.any(Error)]]);
  expect(b.map("sessions").size).toBe(0);
});

test("a request can correct a session that could not be saved", async () => {
  const { store, other } = await openPair();
  await store.set("id", sessionOf({}));
  const loaded = (await store.get("id"))!;
  loaded.role = "x".repeat(200_000);
  await expect(store.set("id", loaded)).rejects.toThrow(InvalidValueError);
  loaded.role = "guest";
  await store.set("id", loaded);
  expect(await other.get("id")).toMatchObject({ role: "guest" });
});

test("saving a session does not hold back the end of a download", async () => {
  const { store } = await openPair();
  const sizeBytes = 20_000_000;
  const saved = Promise.withResolvers<unknown>();
  const url = await serve(store, async (request, response) => {
    request.session.role = "admin";
    response.send(Buffer.alloc(sizeBytes));
    await eventually(() => response.writableEnded);
    request.session.role = "guest";
    request.session.save(saved.resolve);
  });
  const [response] = (await once(get(url), "response")) as [IncomingMessage];
  await saved.promise;
  expect(Buffer.concat(await response.toArray()).length).toBe(sizeBytes);
});

test("the headers of a redirect are sent only once the other server has the session", async () => {
  const { a, b, store } = await openPair({ timeoutMs: HOUR_MS });
  const url = await serve(store);
  b.partition("all");
  const sizeAtResponse = fetch(url, { redirect: "manual" }).then(() => b.map("sessions").size);
  await eventually(() => a.map("sessions").size === 1);
  // Headers that were not held back would arrive during this time.
  await setTimeout(100);
  b.partition([]);
  expect(await sizeAtResponse).toBe(1);
});

test("a write succeeds and is reported if a server does not confirm it in time", async () => {
  const onUnconfirmed = vi.fn<(ids: string[]) => void>();
  const { b, store } = await openPair({ timeoutMs: 100, onUnconfirmed });
  const url = await serve(store);
  b.partition("all");
  expect((await fetch(url, { redirect: "manual" })).status).toBe(302);
  expect(onUnconfirmed.mock.calls).toEqual([[["b"]]]);
  b.partition([]);
});

test("a store whose mesh has not joined fails instead of reporting that there is no session", async () => {
  await using mesh = await Mesh.open({ peers: ["127.0.0.1:9"] });
  await expect(new MeshSessionStore(mesh, { timeoutMs: 20 }).get("id")).rejects.toThrow(
    "not joined",
  );
});

test.each([{ ttl: 60 }, { ttlMs: 0 }, { ttlMs: "1" }, { timeoutMs: NaN }, { onUnconfirmed: 1 }])(
  "rejects the options %j",
  async (options) => {
    await using mesh = await Mesh.open();
    expect(() => new MeshSessionStore(mesh, options as never)).toThrow(InvalidValueError);
  },
);
