/** Tests startup, readiness and shutdown, including rolling restarts of in-memory nodes. */
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";

import type { ScoresServer } from "../../../apps/scores/server.ts";
import { FaultyTransport } from "../../../lib/faults/faulty_transport.ts";
import { NODE_PLATFORM } from "../../../lib/platform/platform.ts";
import type { Transport } from "../../../lib/transport/transport.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/free_ports.ts";
import { send, nextMillisecond, openCluster, openScores } from "../../support/scores_cluster.ts";

const PLAYERS = 5000;

async function isOk(node: ScoresServer): Promise<boolean> {
  return (await node.handle(new Request(new URL("health", node.url)))).status === 200;
}

test("loses no players during a rolling restart", async () => {
  const ports = await freePorts(3);
  const open = (port: number): Promise<ScoresServer> => {
    const peers = ports.filter((other) => other !== port).map((other) => `127.0.0.1:${other}`);
    return openScores({ id: `node${port}`, port, peers });
  };
  const nodes = await Promise.all(ports.map(open));
  for (const node of nodes) await eventually(() => isOk(node));
  await eventually(() => nodes.every(({ mesh }) => mesh.status().alive === 2));
  const players = Array.from({ length: PLAYERS }, (_, i) => [`p${i}`, { score: i, timestamp: 1 }]);
  const body = JSON.stringify(Object.fromEntries(players));
  await send(nodes[0]!, "POST /gossip", { body });
  for (const [i, node] of nodes.entries()) {
    await node.close();
    nodes[i] = await open(ports[i]!);
    await eventually(() => isOk(nodes[i]!));
  }
  const { length } = [...nodes[2]!.mesh.entries()];
  expect(length).toBe(PLAYERS);
});

test("during shutdown, replicates pending writes and rejects new writes with HTTP 503", async () => {
  const [a, b] = (await openCluster(2)) as [ScoresServer, ScoresServer];
  await eventually(() => a.mesh.status().alive === 1 && b.mesh.status().alive === 1);
  // Partition the node so that the next write is not replicated.
  b.mesh.partition("all");
  b.mesh.set("x", 1);
  const closed = b.close();
  // In-process requests take no turn of the event loop, so they cannot race the drain timeout.
  await setImmediate();
  const write = new Request(new URL("update?playerId=eve&score=1", b.url), { method: "POST" });
  expect(await b.handle(write)).toMatchObject({ status: 503 });
  expect(await isOk(b)).toBe(false);
  b.mesh.partition([]);
  await closed;
  expect(a.mesh.get("x")).toBe(1);
});

test("completes a shutdown even if a name conflict is detected midway", async () => {
  const [port] = await freePorts(1);
  let faults!: FaultyTransport;
  const plan = { rules: [{ kind: "loss", rate: 1 }] } as const;
  const through = (inner: Transport): Transport =>
    (faults = new FaultyTransport({ inner, plan, seed: "" }));
  await openScores({ id: "a", peers: [`127.0.0.1:${port}`], through });
  await nextMillisecond();
  const node = await openScores({ id: "a", port: port! });
  // Drain until the conflict occurs. A real drain could time out first on a slow machine.
  vi.spyOn(node.mesh, "drain").mockImplementation(
    () => new Promise((_, reject) => void node.mesh.on("nameConflict", reject)),
  );
  const closed = node.close();
  faults.setPlan({ rules: [] });
  await closed;
  expect(node.mesh.id).not.toBe("a");
  expect(() => node.mesh.set("eve", 2)).toThrow("the mesh is closed");
});

test("with --merge sum, rejects PUT while waiting for the initial sync with peers", async () => {
  const first = await openScores({ merge: "sum" });
  const body = '{"score":5}';
  expect(await send(first, "PUT /players/eve", { body })).toMatchObject({ status: 200 });
  expect(await isOk(first)).toBe(true);
  const peers = [new URL(first.url).host];
  const second = await openScores({ id: "node2", merge: "sum", peers });
  second.mesh.partition("all");
  expect(await send(second, "PUT /players/eve", { body })).toMatchObject({ status: 503 });
  second.mesh.partition([]);
  await eventually(() => isOk(second));
  expect((await send(second, "PUT /players/eve", { body })).text).toContain('"score":5,');
});

test("starts if its peers on this machine are down, and shows their state in /health", async () => {
  const [port] = await freePorts(1);
  const node = await openScores({ peers: [`127.0.0.1:${port}`] });
  await eventually(() => isOk(node));
  const health = async (): Promise<string> => (await send(node, "GET /health")).text;
  await eventually(async () => (await health()).includes("connection refused"));
  await openScores({ id: "node2", port: port! });
  await eventually(async () => (await health()).includes('"state":"connected"'));
  expect(JSON.parse(await health()).seeds).toMatchObject([{ address: `127.0.0.1:${port}` }]);
});

test("waits for a seed whose name does not resolve, and serves the API meanwhile", async () => {
  const lookup = vi.spyOn(NODE_PLATFORM, "lookup").mockRejectedValue(new Error("ENOTFOUND"));
  onTestFinished(() => lookup.mockRestore());
  const node = await openScores({ peers: ["scores.invalid:8081"] });
  const health = async (): Promise<string> => (await send(node, "GET /health")).text;
  await eventually(async () => (await health()).includes('"reason":"seed-silent"'));
  expect(await isOk(node)).toBe(false);
  expect(await send(node, "POST /update?playerId=eve&score=1")).toMatchObject({ status: 200 });
});

test("does not treat peers as down when the event loop stalls during startup", async () => {
  const first = await openScores();
  const second = await openScores({ id: "node2", peers: [new URL(first.url).host] });
  second.mesh.partition("all");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
  for (let turn = 0; turn < 10; turn++) await setImmediate();
  expect(await isOk(second)).toBe(false);
});
