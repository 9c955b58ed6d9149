/** Tests interoperability with peers that only gossip their full state as JSON. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { text as readText } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import { createSelfSignedCertificate } from "../../support/certificate.ts";
import { eventually } from "../../support/eventually.ts";
import { startJsonPeer } from "../../support/json_peer.ts";
import { send, openCluster, openScores } from "../../support/scores_cluster.ts";

test("exchanges updates with a JSON-only peer", async () => {
  const peers: string[] = [];
  const jsonPeer = await startJsonPeer(peers, 100);
  const node = await openScores({ peers: [jsonPeer.address] });
  const other = await openScores({ id: "node2", peers: [new URL(node.url).host] });
  peers.push(new URL(node.url).host);

  await send(other, "GET /update?playerId=eve&score=1");
  await eventually(() => jsonPeer.state["eve"]?.score === 1);
  jsonPeer.state["eve"] = { score: 2, timestamp: jsonPeer.state["eve"]!.timestamp + 1_000_000 };
  jsonPeer.state["bob"] = { score: 3, timestamp: 1696012345000000000 };
  await eventually(async () => {
    const { text } = await send(other, "GET /state");
    return text.includes('"eve":{"score":2,') && text.includes('"score":3');
  });
  const { text } = await send(other, "GET /players/bob");
  expect(text).toBe('{"rank":1,"id":"bob","score":3,"timestamp":1696012345000000000}');
  await send(other, "GET /update?playerId=bob&score=4");
  await eventually(() => jsonPeer.state["bob"]!.score === 4);
});

test("a deleted player stays deleted when a plain JSON peer resends the old score", async () => {
  const peers: string[] = [];
  const jsonPeer = await startJsonPeer(peers, 20);
  const node = await openScores();
  const other = await openScores({ id: "node2", peers: [new URL(node.url).host] });
  peers.push(new URL(node.url).host);
  jsonPeer.state["eve"] = { score: 2, timestamp: 1696012345000000000 };
  await eventually(async () => (await send(other, "GET /players/eve")).status === 200);

  await send(other, "DELETE /players/eve");
  await eventually(async () => (await send(node, "GET /players/eve")).status === 404);
  jsonPeer.state["bob"] = { score: 3, timestamp: 1696012345000000000 };
  await eventually(async () => (await send(other, "GET /players/bob")).status === 200);
  expect((await send(node, "GET /state")).text).not.toContain("eve");

  // A score written after the deletion recreates the player.
  jsonPeer.state["eve"] = { score: 4, timestamp: (Date.now() + 3_600_000) * 1_000_000 };
  await eventually(async () => (await send(other, "GET /players/eve")).status === 200);
});

test("nodes with different cluster names exchange no scores as JSON", async () => {
  // A server that answers like a scores node of another cluster.
  const bodies: string[] = [];
  const foreign = createHttpServer(async (request, response) => {
    const body = await readText(request);
    if (request.headers["content-type"] === "application/json") bodies.push(body);
    response.writeHead(403, { "hearsay-address": "http://127.0.0.1:1/gossip" }).end();
  });
  onTestFinished(() => void foreign.close());
  await once(foreign.listen(0, "127.0.0.1"), "listening");
  const unnamed = await openScores();
  const named = await openScores({
    id: "node2",
    cluster: "staging",
    peers: [new URL(unnamed.url).host],
  });
  await send(named, "POST /update?playerId=tester&score=1");
  // This node starts last, so the other one would have sent its scores by the time this one does.
  const peers = [`127.0.0.1:${(foreign.address() as AddressInfo).port}`];
  await send(await openScores({ id: "node3", peers }), "POST /update?playerId=eve&score=1");
  await eventually(() => bodies.length > 0);
  expect(bodies).toEqual(["{}\n"]);
  expect((await send(unnamed, "GET /state")).text).toBe("{}\n");
  const body = '{"bob":{"score":1,"timestamp":1}}';
  expect(await send(named, "POST /gossip", { body })).toMatchObject({
    status: 403,
    text: '{"error":"JSON gossip is not supported with --cluster"}',
  });
});

test("never sends scores in plaintext when HTTPS is enabled", async (context) => {
  const files = createSelfSignedCertificate(context);
  const tls = { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
  const received: string[] = [];
  const listener = createServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", (data) => {
      received.push(data.toString("latin1", 0, 4));
      socket.destroy();
    });
  });
  onTestFinished(() => void listener.close());
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const { port } = listener.address() as AddressInfo;
  await openScores({ tls, peers: [`127.0.0.1:${port}`] });
  // A node starts pushing JSON to non-mesh peers after two seconds, so wait longer than that.
  await sleep(2500);
  await eventually(() => received.length > 0);
  expect(received).not.toContain("POST");
});

test("skips a score above 2^53 and merges the remaining players", async () => {
  const node = await openScores();
  const body = '{"eve":{"score":9007199254740993,"timestamp":1},"bob":{"score":1,"timestamp":1}}';
  expect((await send(node, "POST /gossip", { body })).text).toBe('{"leftOut":["eve"]}');
  expect((await send(node, "GET /state")).text).toBe('{"bob":{"score":1,"timestamp":1}}\n');
});

test("identifies mesh members by the hearsay-address response header", async () => {
  const [a, b] = await openCluster(2);
  const response = await send(b!, "POST /gossip", { body: "{}" });
  expect(response.headers.get("hearsay-address")).toBe(`${b!.url}gossip`);
  await eventually(() => a!.mesh.peers.length === 1);
  expect(a!.mesh.peers.map(({ address }) => address)).toEqual([`${b!.url}gossip`]);
});
