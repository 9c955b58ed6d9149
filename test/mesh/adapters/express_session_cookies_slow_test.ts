/** Tests that `MeshSessionStore` treats a cookie's lifetime as express-session's own store does. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import express from "express";
import session, { type Store } from "express-session";
import { expect, onTestFinished, test, vi } from "vitest";

import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { Mesh } from "../../../mesh/mod.ts";

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const LARGEST_DATE = new Date(8.64e15);

/** Serves an application whose route `/cookie` assigns `change`, and returns a client that keeps cookies. */
async function serve(store: Store, cookie: object, change: object) {
  const server = express()
    .use(session({ store, secret: "secret", resave: false, saveUninitialized: false, cookie }))
    .use(({ path, session: current }, response) => {
      if (path.includes("login")) current.role = "admin";
      if (path.includes("cookie")) Object.assign(current.cookie, change);
      response.json([current.role, current.cookie.originalMaxAge]);
    })
    .listen(0, "127.0.0.1");
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  const headers = { cookie: "" };
  return async (
    path: string,
  ): Promise<[role: string | null, lifetimeMs: number | false | null]> => {
    const { port } = server.address() as AddressInfo;
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers });
    headers.cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? headers.cookie;
    return (await response.json()) as never;
  };
}

test.each<[options: object, atLogin: object, ttlMsMin: number]>([
  [{ maxAge: 1000 }, { expires: false }, 23 * HOUR_MS],
  [{ maxAge: 1000 }, { maxAge: null }, 23 * HOUR_MS],
  [{ expires: false }, {}, 23 * HOUR_MS],
  [{ maxAge: false }, {}, 23 * HOUR_MS],
  [{}, { expires: new Date("9999-12-31") }, 4000 * YEAR_MS],
  [{}, { maxAge: 2 ** 47 }, 4000 * YEAR_MS],
  // express-session restarts the lifetime before it sends the cookie, so the largest date would overflow.
  [{}, { expires: new Date(LARGEST_DATE.getTime() - HOUR_MS) }, 4000 * YEAR_MS],
])("keeps the login with the cookie options %j and %j", async (options, atLogin, ttlMsMin) => {
  await using mesh = await Mesh.open();
  const store = new MeshSessionStore(mesh);
  const get = await serve(store, options, atLogin);
  await get("/login/cookie");
  for (let i = 0; i < 2; i++) expect((await get("/"))[0]).toBe("admin");
  expect(mesh.map("sessions").ttlMs((await store.ids())![0]!)).toBeGreaterThan(ttlMsMin);
});

test.each([{ expires: LARGEST_DATE }, { maxAge: Infinity }, { expires: Infinity }, {}])(
  "saves and renews a session with the cookie %o and the largest ttlMs",
  async (options) => {
    await using mesh = await Mesh.open();
    const store = new MeshSessionStore(mesh, { ttlMs: 2 ** 47 });
    const saved = { cookie: Object.assign(new session.Cookie(), options), role: "admin" };
    await store.set("id", saved);
    await store.set("renewed", {
      ...saved,
      cookie: Object.assign(new session.Cookie(), { maxAge: HOUR_MS }),
    });
    await store.touch("renewed", saved);
    for (const id of ["id", "renewed"]) {
      expect(await store.get(id)).toMatchObject({ role: "admin" });
      expect(mesh.map("sessions").ttlMs(id)).toBeGreaterThan(4000 * YEAR_MS);
    }
  },
);

test.each([
  [{ maxAge: 720 * HOUR_MS }, 720],
  [{ maxAge: HOUR_MS }, 1],
  [{ expires: false }, 24],
])("saves a request that changes only the cookie, to %j", async (change, hours) => {
  await using mesh = await Mesh.open();
  const store = new MeshSessionStore(mesh);
  const lifetimes: number[] = [];
  for (const each of [new session.MemoryStore(), store]) {
    const get = await serve(each, { maxAge: 48 * HOUR_MS }, change);
    await get("/login");
    await get("/cookie");
    const set = vi.spyOn(each, "set");
    const [role, lifetimeMs] = await get("/");
    expect([role, set.mock.calls]).toEqual(["admin", []]);
    lifetimes.push(Math.round(Number(lifetimeMs) / HOUR_MS));
  }
  expect(lifetimes[1]).toBe(lifetimes[0]);
  expect(mesh.map("sessions").ttlMs((await store.ids())![0]!)! / HOUR_MS).toBeCloseTo(hours, 1);
});
