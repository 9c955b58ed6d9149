/** Tests `MeshSessionStore` with express-session in three processes. */
import { expect, onTestFinished, test } from "vitest";

import {
  countLoggedOut,
  countUndone,
  countUndoneByPause,
  LOGGED_OUT,
  SERVERS,
  SessionCluster,
} from "../../../bench/sessions_cluster.ts";
import type { SessionServerSettings } from "../../../bench/sessions_peer.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";
import { byTier, runs } from "../../support/runs.ts";

async function start(settings?: SessionServerSettings): Promise<SessionCluster> {
  const cluster = new SessionCluster(settings);
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return cluster;
}

for (const [rows, tier] of byTier([{ loss: 0 }], [{ loss: 0.1 }]))
  test.each(rows)(
    "at a loss rate of $loss, no read undoes a write, and every server knows a login",
    tier,
    async (settings) => {
      const cluster = await start(settings);
      const count = runs(10, 100);
      expect(await countUndone(cluster, count, "/logout", LOGGED_OUT)).toBe(0);
      expect(await countUndone(cluster, count, "/set-role/guest", "guest")).toBe(0);
      expect(await countLoggedOut(cluster, 2 * count)).toBe(0);
    },
  );

for (const [rows, tier] of byTier([8000], [1200, 3000, 30_000]))
  test.each(rows)(
    "a server that was paused for %i ms accepts no session that has ended meanwhile",
    { ...tier, ...REQUIRES_POSIX },
    async (pauseMs) => {
      expect(await countUndoneByPause(await start(), 20, pauseMs)).toBe(0);
    },
  );

test("replacing all servers under traffic loses no session and revives none", async () => {
  const cluster = await start();
  const roles = new Map<string, string>();
  const replaced = new AbortController();
  const visit = async (): Promise<void> => {
    for (let turn = 0; !replaced.signal.aborted; turn++) {
      const cookie = await cluster.login(turn);
      const [path, role] = turn % 2 === 0 ? ["/logout", LOGGED_OUT] : ["/set-role/guest", "guest"];
      const [, read] = await Promise.all([
        cluster.get(turn + 1, path, cookie),
        cluster.get(turn + 2, "/role", cookie),
      ]);
      expect(["admin", role]).toContain(read);
      expect(await cluster.get(turn, "/role", cookie)).toBe(role);
      roles.set(cookie, role);
    }
  };
  const replaceAll = async (): Promise<void> => {
    for (let index = 0; index < runs(1, 3) * SERVERS; index++)
      await cluster.replace(index % SERVERS);
  };
  await Promise.all([
    replaceAll().finally(() => replaced.abort()),
    ...Array.from({ length: runs(1, 8) }, visit),
  ]);
  expect(roles.size).toBeGreaterThan(1);
  for (const [cookie, role] of roles)
    for (let server = 0; server < SERVERS; server++)
      expect(await cluster.get(server, "/role", cookie)).toBe(role);
});
