/** Tests the lifetimes, failures and waiting of `MeshSessionStore`. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { setTimeout } from "node:timers/promises";
import express from "express";
import session, { type SessionData } from "express-session";
import { expect, onTestFinished, test, vi } from "vitest";

import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { InvalidValueError, Mesh } from "../../../mesh/mod.ts";
import { eventually } from "../../support/eventually.ts";

const HOUR_MS = 3_600_000;

async function openPair(): Promise<[Mesh, Mesh]> {
  const options = { peerTimeoutMs: HOUR_MS };
  const a = await Mesh.open({ id: "a", ...options });
  const b = await Mesh.open({ id: "b", peers: [a.status().address], ...options });
  onTestFinished(async () => void (await Promise.all([a.close(), b.close()])));
  await b.joined();
  return [a, b];
}

function sessionOf(cookie: object, role = "admin"): SessionData {
  return { cookie, role } as SessionData;
}

function inHours(hours: number): object {
  return { originalMaxAge: hours * HOUR_MS, expires: new Date(Date.now() + hours * HOUR_MS) };
}

/** Serves an application that logs in at `/login`, and returns that URL. */
async function serve(store: MeshSessionStore): Promise<string> {
  const server = express()
    .use(session({ store, secret: "secret", resave: false, saveUninitialized: false }))
    .get("/login", (request, response) => {
      request.session.role = "admin";
      response.redirect("/");
    })
    .listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/login`;
}

test("a session lives as long as its cookie, or for ttlMs if the cookie has no expiry", async () => {
  const [a, b] = await openPair();
  const store = new MeshSessionStore(a, { ttlMs: 5 * HOUR_MS });
  const hoursOf = (id: string): number => Math.round(b.map("sessions").ttlMs(id)! / HOUR_MS);
  await store.set("browser", sessionOf({ originalMaxAge: null, expires: null }));
  await store.set("dated", sessionOf(inHours(2)));
  expect([hoursOf("browser"), hoursOf("dated"), await store.length()]).toEqual([5, 2, 2]);
  await store.touch("dated", sessionOf(inHours(3)));
  await store.touch("absent", sessionOf(inHours(3)));
  await store.set("browser", sessionOf(inHours(1)));
  expect([hoursOf("browser"), hoursOf("dated"), await store.get("absent")]).toEqual([1, 3, null]);
  await store.set("browser", sessionOf(inHours(-1)));
  expect(await store.all()).toMatchObject([{ id: "dated", role: "admin" }]);
  await store.clear();
  expect(b.map("sessions").size).toBe(0);
});

test("reads shortly after a renewal send none, and never leave less than the lifetime", async () => {
  const [a] = await openPair();
  const store = new MeshSessionStore(a);
  await store.set("id", sessionOf(inHours(1)));
  const touch = vi.spyOn(a.map("sessions"), "touch");
  for (let read = 0; read < 10; read++) await store.touch("id", sessionOf(inHours(2)));
  expect(touch).toHaveBeenCalledOnce();
  expect(a.map("sessions").ttlMs("id")).toBeGreaterThan(2 * HOUR_MS + 30_000);
  expect(a.map("sessions").ttlMs("id")).toBeLessThan(2 * HOUR_MS + 61_000);
});

test("saving during a request keeps a session that has been renewed past its stored date", async () => {
  const store = new MeshSessionStore((await openPair())[0]);
  const saved = sessionOf({ ...inHours(-1), originalMaxAge: HOUR_MS });
  await store.set("id", Object.defineProperty(saved, "req", { value: {} }));
  expect(await store.length()).toBe(1);
});

test("saving an unchanged session, as `resave` does, does not undo a concurrent logout", async () => {
  const [a, b] = await openPair();
  const first = new MeshSessionStore(a);
  const second = new MeshSessionStore(b);
  await first.set("id", sessionOf({ ...inHours(1), expires: new Date(Date.now() + 60_000) }));
  await second.get("id");
  await Promise.all([first.destroy("id"), second.set("id", sessionOf(inHours(1)))]);
  expect([await first.get("id"), await second.get("id")]).toEqual([null, null]);
});

test.each([
  ["is too large", sessionOf({}, "x".repeat(200_000))],
  ["cannot be serialized", sessionOf({}, 1n as never)],
  ["has a malformed date", sessionOf({ expires: "soon" })],
  ["has a malformed age", sessionOf({ maxAge: "60000" })],
])("a session that %s is an error, and removes the old one everywhere", async (_, invalid) => {
  const [a, b] = await openPair();
  const store = new MeshSessionStore(a);
  await store.set("id", sessionOf({}));
  const callback = vi.fn<(error: unknown) => void>();
  await store.set("id", invalid, callback);
  expect(callback.mock.calls).toEqual([[expect.any(Error)]]);
  expect(b.map("sessions").size).toBe(0);
});

test("the headers of a redirect are sent only once the other server has the session", async () => {
  const [a, b] = await openPair();
  const url = await serve(new MeshSessionStore(a, { timeoutMs: HOUR_MS }));
  b.partition("all");
  const sizeAtResponse = fetch(url, { redirect: "manual" }).then(() => b.map("sessions").size);
  await eventually(() => a.map("sessions").size === 1);
  // Headers that were not held back would arrive during this time.
  await setTimeout(100);
  b.partition([]);
  expect(await sizeAtResponse).toBe(1);
});

test("a write succeeds and is reported if a server does not confirm it in time", async () => {
  const [a, b] = await openPair();
  const onUnconfirmed = vi.fn<(ids: string[]) => void>();
  const url = await serve(new MeshSessionStore(a, { timeoutMs: 20, onUnconfirmed }));
  b.partition("all");
  expect((await fetch(url, { redirect: "manual" })).status).toBe(302);
  expect(onUnconfirmed.mock.calls).toEqual([[["b"]]]);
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
