/** Tests the size limits of the cache, the session store and the rate limiter in virtual time. */
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import type { Request } from "express";
import expressSession, { type SessionData } from "express-session";
import type { Keyv } from "keyv";
import { describe, expect, onTestFinished, test, vi } from "vitest";

import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { MeshRateLimitStore } from "../../../mesh/adapters/express_rate_limit.ts";
import { MeshSessionStore, SessionStoreFullError } from "../../../mesh/adapters/express_session.ts";
import { createKeyv, MeshKeyvStore } from "../../../mesh/adapters/keyv.ts";
import { InvalidValueError, type Mesh } from "../../../mesh/mod.ts";
import { seedFor, seeds } from "../../support/runs.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

const LIMIT_BYTES = 1024 * 1024;
const LIMIT = { sizeBytesMax: LIMIT_BYTES };
const HEADROOM_BYTES = 1.25 * LIMIT_BYTES;

/** The limit has room for 20 of these. */
const PAGE = "x".repeat(50_000);

test.each([0, 1000, 1.5 * LIMIT_BYTES + 0.5, NaN, Infinity, "1GB"] as number[])(
  "rejects the limit %o",
  (sizeBytesMax) =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      for (const Store of [MeshKeyvStore, MeshSessionStore, MeshRateLimitStore])
        expect(() => new Store(mesh, { sizeBytesMax })).toThrow(InvalidValueError);
    }),
);

async function cachePages(cache: Keyv, name: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await cache.set(`${name}${i}`, PAGE);
}

describe("the cache", () => {
  test("evicts the oldest keys of any namespace, even one that this server has not opened", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const users = createKeyv(a, { namespace: "users" });
      await cachePages(users, "user", 10);
      await a.replicated();
      const pages = createKeyv(b, { namespace: "pages", ...LIMIT });
      await sim.sleep(10);
      await cachePages(pages, "page", 15);
      await b.replicated();
      expect(await users.hasMany(["user4", "user5"])).toEqual([false, true]);
      expect(await pages.has("page0")).toBe(true);
    }));

  test("obeys the smallest limit of the live servers", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const cache = createKeyv(a, { sizeBytesMax: 2 * LIMIT_BYTES });
      createKeyv(a);
      createKeyv(b, LIMIT);
      await b.replicated();
      await cachePages(cache, "first", 50);
      expect(a.map("keyv").size).toBe(20);
      await b.close();
      await sim.until(() => a.status().alive === 0);
      await cachePages(cache, "second", 50);
      expect(a.map("keyv").size).toBe(41);
    }));

  test.each(seeds(1, 20))("shrinks in steps and keeps the newest of random keys, seed %s", (seed) =>
    simulateMesh(async (sim) => {
      const random = seededRandom(seed);
      const mesh = await sim.open("a");
      const written = new Set<string>();
      const write = async (cache: Keyv, count: number): Promise<void> => {
        for (let i = 0; i < count; i++) {
          const key = String(randomBelow(random, 2000));
          written.delete(key);
          written.add(key);
          await cache.set(key, "x".repeat(randomBelow(random, 20_000)));
        }
      };
      await write(createKeyv(mesh), 1500);
      // The headroom above this limit is more than one write evicts.
      const sizeBytesMax = 6 * LIMIT_BYTES;
      const cache = createKeyv(mesh, { sizeBytesMax });
      const map = mesh.map("keyv");
      await write(cache, 1);
      expect(map.sizeBytes).toBeGreaterThan(sizeBytesMax);
      await write(cache, 500);
      expect(map.sizeBytes).toBeLessThanOrEqual(sizeBytesMax);
      expect(map.sizeBytes).toBeGreaterThan(0.95 * sizeBytesMax);
      expect(await cache.hasMany([...written].slice(-map.size))).not.toContain(false);
    }),
  );

  test("stays nearly full while all servers write at once", () =>
    simulateMesh(async (sim) => {
      const meshes = await sim.openAll(["a", "b", "c"]);
      const caches = meshes.map((mesh) => createKeyv(mesh, LIMIT));
      await Promise.all(caches.map((cache) => cache.has("a")));
      for (let round = 0; round < 30; round++) {
        for (const [i, cache] of caches.entries()) void cache.set(`${round}/${i}`, PAGE);
        await sim.sleep(20);
        for (const mesh of round < 7 ? [] : meshes) {
          expect(mesh.map("keyv").size).toBeGreaterThanOrEqual(20);
          expect(mesh.map("keyv").sizeBytes).toBeLessThanOrEqual(HEADROOM_BYTES);
        }
      }
    }));

  test("keeps the newest keys of both sides when a partition heals", () =>
    simulateMesh(async (sim) => {
      const meshes = await sim.openAll(["a", "b"]);
      const caches = meshes.map((mesh) => createKeyv(mesh, LIMIT));
      sim.partition(["a"]);
      await sim.until(() => meshes.every((mesh) => mesh.status().alive === 0));
      for (let round = 0; round < 20; round++) {
        for (const [i, cache] of caches.entries()) await cache.set(`${round}/${i}`, PAGE);
        await sim.sleep(10);
      }
      sim.heal();
      await sim.sleep(60_000);
      for (const mesh of meshes) expect(mesh.map("keyv").size).toBe(25);
      for (const cache of caches)
        expect(await cache.hasMany(["6/0", "6/1", "8/0", "8/1"])).toEqual([
          false,
          false,
          true,
          true,
        ]);
    }));
});

function sessionOf(text: string, maxAge = 3_600_000): SessionData {
  return { cookie: { maxAge }, text } as unknown as SessionData;
}

/** Saves and reads sessions until one fails, and returns how many succeeded. */
async function saveUntilFull(
  store: MeshSessionStore,
  name: string,
  session: SessionData,
): Promise<number> {
  for (let count = 0; count < 1000; count++) {
    const error: unknown = await store.set(name + count, { ...session }).catch((cause) => cause);
    await store.get(name + count);
    if (error === undefined) continue;
    expect(error).toBeInstanceOf(SessionStoreFullError);
    expect(error).toHaveProperty("code", "ERR_SESSION_STORE_FULL");
    return count;
  }
  throw new Error("the store has no limit");
}

/** Saves sessions whose cookie never comes back. */
async function crawl(store: MeshSessionStore, count: number, name = "bot"): Promise<void> {
  for (let i = 0; i < count; i++) await store.set(name + i, sessionOf(PAGE));
}

/** Replaces a session as a login does, and returns the new ID. */
async function regenerate(store: MeshSessionStore, sessionID: string): Promise<string> {
  const request = Object.assign(new IncomingMessage(new Socket()) as Request, { sessionID });
  await new Promise((resolve) => store.regenerate(request, resolve));
  await store.set(request.sessionID, request.session as SessionData);
  return request.sessionID;
}

describe("the session store", () => {
  test("evicts the oldest sessions that no server has read, and warns once", () =>
    simulateMesh(async (sim) => {
      const warnings = spyOnWarnings();
      const [a, b] = await sim.openAll(["a", "b"]);
      const here = new MeshSessionStore(a, LIMIT);
      const there = new MeshSessionStore(b);
      await there.length();
      await here.set("ann", sessionOf(""));
      await there.get("ann");
      await here.set("listed", sessionOf(""));
      await here.all();
      await crawl(here, 50);
      const newest = Array.from({ length: 19 }, (_, i) => `bot${31 + i}`);
      expect(await there.ids()).toEqual(["ann", ...newest]);
      expect(warnings.mock.calls).toEqual([
        [expect.stringContaining("sizeBytesMax"), { code: "HEARSAY_SESSION_EVICTED" }],
      ]);
      expect(await saveUntilFull(there, "user", sessionOf(PAGE))).toBe(20);
    }));

  test.each([0, 50])("warns once each time that it is nearly full, after %i bots", (bots) =>
    simulateMesh(async (sim) => {
      const warnings = spyOnWarnings();
      const warningCount = (): number =>
        warnings.mock.calls.filter(([message]) => String(message).includes("80% full")).length;
      const store = new MeshSessionStore(await sim.open("a"), LIMIT);
      for (const round of [1, 2]) {
        await crawl(store, bots);
        let count = 0;
        for (; warningCount() < round; count++) {
          await store.set(`early${count}`, sessionOf(""));
          await store.get(`early${count}`);
        }
        const remainingCount = await saveUntilFull(store, "late", sessionOf(""));
        expect(count / (count + remainingCount)).toBeCloseTo(0.8, 1);
        expect(warningCount()).toBe(round);
        await store.clear();
      }
    }),
  );

  test("reports the size of the used sessions on every server, and warns when reads raise it", () =>
    simulateMesh(async (sim) => {
      const warnings = spyOnWarnings();
      const [a, b, c] = await sim.openAll(["a", "b", "c"]);
      const here = new MeshSessionStore(a, LIMIT);
      const there = new MeshSessionStore(b);
      await crawl(here, 19);
      for (let i = 0; i < 10; i++) await here.get(`bot${i}`);
      await a.replicated();
      for (const store of [here, there, new MeshSessionStore(c)]) {
        const { sizeBytes, usedBytes, sizeBytesMax } = store.status();
        expect(sizeBytes / sizeBytesMax).toBeCloseTo(0.95, 1);
        expect(usedBytes / sizeBytesMax).toBeCloseTo(0.5, 2);
      }
      expect(warnings).not.toHaveBeenCalled();
      for (let i = 10; i < 19; i++) await there.get(`bot${i}`);
      expect(warnings.mock.calls).toEqual([
        [expect.stringContaining("sizeBytesMax"), { code: "HEARSAY_SESSION_NEARLY_FULL" }],
      ]);
    }));

  test.each(["x", '"', "€"])("counts no part of unused sessions full of %s as used", (character) =>
    simulateMesh(async (sim) => {
      const store = new MeshSessionStore(await sim.open("a"));
      for (let i = 0; i < 10; i++) await store.set(`bot${i}`, sessionOf(character.repeat(2000)));
      const { usedBytes, sizeBytes } = store.status();
      expect(usedBytes / sizeBytes).toBeLessThan(0.01);
    }),
  );

  test("needs the memory that the guide's formula gives for a steady stream of visitors", () =>
    simulateMesh(async (sim) => {
      const store = new MeshSessionStore(await sim.open("a"));
      const visitorsPerLifetime = 300;
      const session = sessionOf("x".repeat(160), 2000 * visitorsPerLifetime);
      for (let visitor = 0; visitor < 2 * visitorsPerLifetime; visitor++) {
        const id = String(visitor).padStart(32, "0");
        await store.set(id, { ...session });
        await store.get(id);
        await sim.sleep(2000);
      }
      const expectedBytes = visitorsPerLifetime * (2300 + JSON.stringify(session).length);
      expect(store.status().usedBytes / expectedBytes).toBeCloseTo(1, 1);
    }));

  test("evicts an unused session whose lifetime a second save has extended", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const store = new MeshSessionStore(await sim.open("a"), LIMIT);
      await store.set("extended", sessionOf("", 1000));
      await store.set("extended", sessionOf(""));
      await sim.sleep(10_000);
      await crawl(store, 25);
      expect(await store.get("extended")).toBeNull();
    }));

  test("keeps a session that has replaced a used one, although its own cookie never came back", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const store = new MeshSessionStore(await sim.open("a"), LIMIT);
      expressSession({
        store,
        genid: ({ sessionID }) => `after ${sessionID}`,
        secret: "secret",
        resave: false,
        saveUninitialized: false,
      });
      for (const id of ["used", "unused"]) await store.set(id, sessionOf(""));
      await store.get("used");
      for (const id of ["used", "unused", "unsaved"]) await regenerate(store, id);
      await crawl(store, 25);
      expect((await store.ids())!.filter((id) => !id.startsWith("bot"))).toEqual(["after used"]);
    }));

  test("lets a user replace a session while used sessions exceed the limit", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const store = new MeshSessionStore(await sim.open("a"), LIMIT);
      expressSession({ store, secret: "secret", resave: false, saveUninitialized: false });
      await saveUntilFull(store, "user", sessionOf(PAGE));
      for (const id of ["user1", "user2"]) await store.set(id, sessionOf(PAGE + PAGE));
      expect(await store.get(await regenerate(store, "user0"))).not.toBeNull();
    }));

  test("shrinks in steps when it is far above its limit, and leaves nothing after clear()", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const mesh = await sim.open("a");
      await crawl(new MeshSessionStore(mesh), 100);
      const store = new MeshSessionStore(mesh, LIMIT);
      await crawl(store, 1, "first");
      expect(await store.length()).toBe(81);
      await crawl(store, 5, "later");
      expect(await store.length()).toBe(19);
      await store.clear();
      expect(mesh.map("sessions:unused").sizeBytes).toBe(0);
    }));

  test("refuses new sessions at the limit, and lets existing ones grow into the headroom", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const meshes = await sim.openAll(["a", "b"]);
      const here = new MeshSessionStore(meshes[0], LIMIT);
      const there = new MeshSessionStore(meshes[1]);
      await Promise.all([here.length(), there.length()]);
      expect(await saveUntilFull(here, "user", sessionOf(PAGE))).toBe(20);
      expect(await saveUntilFull(there, "late", sessionOf(PAGE))).toBe(0);
      expect(await there.get("late0")).toBeNull();
      expect(await saveUntilFull(there, "user", sessionOf(PAGE + PAGE))).toBe(5);
      await here.set("user10", sessionOf(PAGE.toUpperCase()));
      expect(await there.get("user10")).toHaveProperty("text", PAGE.toUpperCase());
      for (let i = 0; i < 5; i++) await here.destroy(`user${i}`);
      expect(await saveUntilFull(there, "late", sessionOf(PAGE))).toBe(6);
    }));

  test("makes room by dropping the expired sessions that are held for a crashed server", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const [a, b] = await sim.openAll(["a", "b"]);
      const store = new MeshSessionStore(a, { ...LIMIT, onUnconfirmed: () => {} });
      await saveUntilFull(new MeshSessionStore(b, LIMIT), "old", sessionOf(PAGE, 30_000));
      sim.kill("b");
      // The anchor of a session that was read lasts for over ten minutes.
      await sim.sleep(12 * 60_000);
      expect(a.status().storage.heldEntries).toBe(40);
      expect(await saveUntilFull(store, "new", sessionOf(PAGE))).toBe(20);
    }));

  test("bounds the records of logouts", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const store = new MeshSessionStore(mesh, LIMIT);
      for (let i = 0; i < 500; i++) await store.destroy(`user${i}`);
      expect(mesh.map("sessions:destroyed").sizeBytes).toBeLessThanOrEqual(LIMIT_BYTES / 4);
      await expect(store.set("user499", sessionOf(""))).rejects.toThrow("destroyed session");
    }));
});

const WINDOW_MS = 2 ** 46;

function limiterOf(mesh: Mesh, prefix = "api", windowMs = WINDOW_MS): MeshRateLimitStore {
  const store = new MeshRateLimitStore(mesh, { prefix, ...LIMIT });
  store.init({ windowMs });
  return store;
}

/** Sends one hit each from `count` new clients, and returns the highest count that any of them got. */
function flood(store: MeshRateLimitStore, name: string, count: number): number {
  return Math.max(...Array.from({ length: count }, (_, i) => store.increment(name + i).totalHits));
}

function spyOnWarnings() {
  const spy = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return spy;
}

describe("the rate limiter", () => {
  test("keeps sharing the count of a known client during a flood, and warns once", () =>
    simulateMesh(async (sim) => {
      const warnings = spyOnWarnings();
      const [a, b] = await sim.openAll(["a", "b"]);
      const here = limiterOf(a);
      const there = limiterOf(b);
      here.increment("ann");
      for (const store of [here, limiterOf(a, "other")]) expect(flood(store, "bot", 2000)).toBe(1);
      expect(a.map("rate-limit", { merge: "sum" }).sizeBytes).toBeLessThan(1.01 * LIMIT_BYTES);
      await a.replicated();
      there.increment("ann");
      await b.replicated();
      expect(here.increment("ann").totalHits).toBe(3);
      expect(warnings.mock.calls).toEqual([
        [expect.stringContaining("sizeBytesMax"), { code: "HEARSAY_RATE_LIMIT_FULL" }],
      ]);
      flood(there, "bot", 2000);
      expect(b.map("rate-limit", { merge: "sum" }).sizeBytes).toBeLessThan(1.01 * HEADROOM_BYTES);
      expect(there.increment("ann").totalHits).toBe(3);
    }));

  test("counts a new client locally when full, and forgets one hit per 1,024 further clients", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const mesh = await sim.open("a");
      const store = limiterOf(mesh);
      const other = limiterOf(mesh, "other");
      flood(store, "early", 1000);
      for (let hit = 1; hit <= 10; hit++) expect(store.increment("ann").totalHits).toBe(hit);
      const forgottenCount = 1 + randomBelow(seededRandom(seedFor("local clients")), 4);
      flood(store, "late", forgottenCount * 1024);
      store.decrement("ann");
      expect(store.get("ann")?.totalHits).toBe(9 - forgottenCount);
      store.resetKey("ann");
      expect([store, other].map((each) => each.increment("ann").totalHits)).toEqual([1, 1]);
      store.resetAll();
      expect([store, other].map((each) => each.get("ann")?.totalHits)).toEqual([undefined, 1]);
    }));

  test("counts a long client key without storing it", () =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const store = limiterOf(mesh);
      const clients = ["1", "2", "1"].map((end) => "k".repeat(10_000) + end);
      expect(clients.map((client) => store.increment(client).totalHits)).toEqual([1, 1, 2]);
      expect(mesh.map("rate-limit", { merge: "sum" }).sizeBytes).toBeLessThan(3000);
    }));

  test("shares new clients again in the next window", () =>
    simulateMesh(async (sim) => {
      spyOnWarnings();
      const [a, b] = await sim.openAll(["a", "b"]);
      const store = limiterOf(a, "api", 60_000);
      flood(store, "bot", 1100);
      await sim.sleep(store.increment("ann").resetTime!.getTime() - Date.now() + 2000);
      store.increment("ann");
      await a.replicated();
      expect(limiterOf(b, "api", 60_000).increment("ann").totalHits).toBe(2);
    }));
});
