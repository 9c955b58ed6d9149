/** Tests interoperability with peers that only gossip their full state as JSON. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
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
