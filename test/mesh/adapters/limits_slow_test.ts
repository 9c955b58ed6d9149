/** Checks the figures that docs/mesh/adapters.md gives for the adapters' limits, in virtual time. */
import session from "express-session";
import { Server } from "socket.io";
import { expect, test, vi } from "vitest";

import { MeshRateLimitStore } from "../../../mesh/adapters/express_rate_limit.ts";
import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { createAdapter } from "../../../mesh/adapters/socket_io.ts";
import { LONG } from "../../support/runs.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

const HOSTS = ["a", "b", "c"];

test.each([
  [0, 3],
  [300, 150],
  [900, 458],
])("if another server blocks for %i ms, a save takes %i ms", LONG, (blockMs, medianMs) =>
  simulateMesh(async (sim) => {
    const [store] = (await sim.openAll(HOSTS)).map((mesh) => new MeshSessionStore(mesh));
    await sim.sleep(5000);
    const durationsMs: number[] = [];
    const saves = Array.from({ length: 200 }, async (_, i) => {
      await sim.sleep(97 * i);
      const startMs = sim.nowMs();
      await store!.set(`s${i}`, { cookie: new session.Cookie(), role: "guest" });
      durationsMs.push(sim.nowMs() - startMs);
    });
    while (durationsMs.length < saves.length) {
      sim.process("c").pause();
      await sim.sleep(blockMs);
      sim.process("c").resume();
      await sim.sleep(10);
    }
    await Promise.all(saves);
    const measuredMs = durationsMs.toSorted((a, b) => a - b)[100]!;
    expect(Math.abs(measuredMs - medianMs)).toBeLessThan(1 + 0.1 * medianMs);
  }),
);

test.each([
  [0, 5000, 7000],
  [3000, 24_000, 27_000],
])(
  "after a pause of %i ms and a crash, fetchSockets() takes %i to %i ms",
  LONG,
  async (pauseMs, waitMsMin, waitMsMax) => {
    for (let seed = 1; seed <= 10; seed++)
      await simulateMesh(
        async (sim) => {
          const meshes = await sim.openAll(HOSTS);
          const servers = meshes.map((mesh) => new Server({ adapter: createAdapter(mesh) }));
          await sim.sleep(60_000);
          sim.process("c").pause();
          await sim.sleep(pauseMs);
          sim.process("c").resume();
          await sim.sleep(2000);
          sim.kill("c");
          const startMs = sim.nowMs();
          await servers[0]!.fetchSockets();
          expect(sim.nowMs() - startMs).toBeGreaterThan(waitMsMin);
          expect(sim.nowMs() - startMs).toBeLessThan(waitMsMax);
          for (const server of servers) await server.sockets.adapter.close();
        },
        { seed: String(seed) },
      );
  },
);

test("a limit of 5 admits 15 of 60 simultaneous requests", LONG, () =>
  simulateMesh(async (sim) => {
    const stores = (await sim.openAll(HOSTS)).map((mesh) => new MeshRateLimitStore(mesh));
    for (const store of stores) store.init({ windowMs: 60_000 });
    const hits = Array.from({ length: 60 }, (_, i) => stores[i % 3]!.increment("client"));
    expect(hits.filter(({ totalHits }) => totalHits <= 5)).toHaveLength(15);
  }),
);

test("32 MiB hold about 10,000 unused sessions", LONG, () =>
  simulateMesh(async (sim) => {
    vi.spyOn(process, "emitWarning").mockReturnValue();
    const store = new MeshSessionStore(await sim.open("a"), { sizeBytesMax: 32 * 1024 * 1024 });
    for (let i = 0; i < 12_000; i++)
      await store.set(String(i).padStart(32, "0"), { cookie: new session.Cookie(), role: "guest" });
    expect(await store.length()).toBeCloseTo(10_000, -3);
  }),
);
