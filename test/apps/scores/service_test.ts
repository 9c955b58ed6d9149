/** Tests concurrent operations and disk failures of the scores service in virtual time. */
import { expect, test } from "vitest";

import { SCORE_RULES } from "../../../apps/scores/core/shared_scores.ts";
import { ScoresService, type ScoresServiceOptions } from "../../../apps/scores/service.ts";
import type { Mesh } from "../../../mesh/node/mesh.ts";
import { ScoresClient } from "../../support/scores_client.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

/** Virtual time in which two nodes are certain to converge. */
const SETTLE_MS = 30_000;

function serve(mesh: Mesh, options: Partial<ScoresServiceOptions> = {}): ScoresClient {
  return ScoresClient.of(new ScoresService(mesh, mesh.status().address, { peers: [], ...options }));
}

test("prefers the later nanosecond timestamp to the later write, and leaves the clock alone", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const a = serve(mesh);
    const b = serve(await sim.open("b", { seeds: ["a"] }));
    const startMs = mesh.nowMs();
    const futureNs = 8n * 10n ** 18n;
    sim.partition(["a"], ["b"]);
    await a.gossip("eve", 1, futureNs + 1n);
    await sim.sleep(1000);
    await b.gossip("eve", 2, futureNs);
    sim.heal();
    await sim.sleep(SETTLE_MS);
    for (const client of [a, b]) {
      expect((await client.leaderboard()).players).toMatchObject([{ score: 1 }]);
      expect(await client.conflicts()).toMatchObject([{ by: "a", lostScore: 2, lostBy: "b" }]);
    }
    expect(mesh.nowMs() - startMs).toBeLessThan(2 * SETTLE_MS);
  }));

test("a JSON peer cannot undo a later write on another node by resending a future score", () =>
  simulateMesh(async (sim) => {
    const [a, b] = (await sim.openAll(["a", "b"])).map((mesh) => serve(mesh));
    const futureNs = 8n * 10n ** 18n;
    await a!.gossip("eve", 1, futureNs);
    await sim.sleep(1000);
    await b!.submit("eve", 2);
    await sim.sleep(1000);
    await a!.gossip("eve", 1, futureNs);
    expect((await a!.leaderboard()).players).toMatchObject([{ score: 2 }]);
  }));

test.each(SCORE_RULES)("with --merge %s, a deletion spares only the concurrent score", (merge) =>
  simulateMesh(async (sim) => {
    const a = serve(await sim.open("a"), { merge });
    const b = serve(await sim.open("b", { seeds: ["a"] }), { merge });
    await a.submit("eve", 5);
    await sim.sleep(SETTLE_MS);
    sim.partition(["a"], ["b"]);
    await a.submit("eve", 7);
    await sim.sleep(1000);
    expect(await b.delete("eve")).toMatchObject({ status: 200 });
    sim.heal();
    await sim.sleep(SETTLE_MS);
    for (const client of [a, b])
      expect((await client.leaderboard()).players).toMatchObject([{ score: 7 }]);
  }),
);

test("reports a disk failure caused by a replicated write, then becomes healthy again", () =>
  simulateMesh(async (sim) => {
    const lines: string[] = [];
    const dir = "/data";
    const a = serve(await sim.open("a", { dir }), { dir, warn: (line) => lines.push(line) });
    const b = serve(await sim.open("b", { seeds: ["a"] }));
    await sim.sleep(SETTLE_MS);
    sim.host("a").disk.capacityBytes = 0;
    await b.submit("eve", 1);
    await sim.sleep(SETTLE_MS);
    expect(lines).toEqual(["cannot persist writes: disk full or unavailable"]);
    expect(await a.isHealthy()).toBe(false);
    sim.host("a").disk.capacityBytes = Infinity;
    await sim.sleep(SETTLE_MS);
    expect(await a.isHealthy()).toBe(true);
  }));

test.each([
  ["PUT", "players/eve", '{"score":1}'],
  ["POST", "gossip", '{"eve":{"score":1,"timestamp":1}}'],
])(
  "%s /%s reads no body without the token and applies none after shutdown begins",
  (method, path, body) =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const service = new ScoresService(mesh, mesh.status().address, {
        peers: [],
        token: "secret",
      });
      const request = new Request(`http://localhost/${path}`, { method, body });
      const send = async (headers: object): Promise<Response> =>
        service.fetch(request, { incoming: { headers } });
      expect([(await send({})).status, request.bodyUsed]).toEqual([401, false]);
      const response = send({ authorization: "Bearer secret" });
      service.close();
      expect([(await response).status, mesh.get("eve")]).toEqual([503, undefined]);
    }),
);

test("/health marks a live peer behind a broken link as unreachable, and stays healthy", () =>
  simulateMesh(async (sim) => {
    const [mesh] = await sim.openAll(["a", "b", "c"]);
    const a = serve(mesh);
    mesh.partition(["b"]);
    await sim.sleep(SETTLE_MS);
    const { status, peers } = await a.health();
    expect(status).toBe("ok");
    expect(peers).toContainEqual(expect.objectContaining({ id: "b", isReachable: false }));
    expect(peers).toContainEqual(expect.objectContaining({ id: "c", isReachable: true }));
  }));

test("a new node with another merge rule is not ready, and its peers warn but stay ready", () =>
  simulateMesh(async (sim) => {
    const [a, b] = (await sim.openAll(["a", "b"])).map((mesh) => serve(mesh, { merge: "sum" }));
    const wrong = await sim.open("c", { seeds: ["a"] });
    const c = serve(wrong);
    await sim.sleep(SETTLE_MS);
    expect(await Promise.all([a!, b!, c].map((node) => node.isHealthy()))).toEqual([
      true,
      true,
      false,
    ]);
    await c.submit("stray", 1);
    expect(await c.health()).toMatchObject({ status: "incompatible", warnings: { length: 2 } });
    expect(await a!.health()).toMatchObject({
      warnings: ["cannot share scores with c: it uses --merge last, but this node uses sum"],
    });
    const added = serve(await sim.open("d", { seeds: ["c"] }), { merge: "sum" });
    await sim.sleep(SETTLE_MS);
    expect(await added.isHealthy()).toBe(true);
    await wrong.close();
    const fixed = serve(await sim.open("c", { seeds: ["a"] }), { merge: "sum" });
    await sim.sleep(SETTLE_MS);
    for (const node of [a!, b!, fixed])
      expect(await node.health()).toMatchObject({ status: "ok", warnings: [] });
  }));

test("a node that has the scores is ready among a majority with another merge rule", () =>
  simulateMesh(async (sim) => {
    await serve(await sim.open("a"), { merge: "sum" }).submit("eve", 1);
    const wrong = [];
    for (const id of ["b", "c"]) wrong.push(serve(await sim.open(id, { seeds: ["a"] })));
    await sim.sleep(SETTLE_MS);
    const d = serve(await sim.open("d", { seeds: ["a"] }), { merge: "sum" });
    await sim.sleep(SETTLE_MS);
    expect(await d.health()).toMatchObject({ status: "ok", warnings: { length: 2 } });
    expect(await Promise.all(wrong.map((node) => node.isHealthy()))).toEqual([false, false]);
  }));

test("an incompatible node becomes ready when its only peer is gone", () =>
  simulateMesh(async (sim) => {
    const first = await sim.open("a");
    serve(first, { merge: "max" });
    const b = serve(await sim.open("b", { seeds: ["a"] }));
    await sim.sleep(SETTLE_MS);
    expect(await b.isHealthy()).toBe(false);
    await first.close();
    await sim.sleep(SETTLE_MS);
    expect(await b.health()).toMatchObject({ status: "ok", warnings: [] });
  }));
