/**
 * Goal: servers that gossip only whole states as JSON stay in step with a mesh, and members never talk like that.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import { selfSigned } from "../../support/certificate.ts";
import { eventually } from "../../support/eventually.ts";
import { startPlainPeer } from "../../support/plain_peer.ts";
import { ask, openCluster, openScores } from "../../support/scores_cluster.ts";

test("a peer that speaks only JSON hears of changes, and is heard", async () => {
  const peers: string[] = [];
  const plain = await startPlainPeer(peers, 100);
  const node = await openScores({ peers: [plain.address] });
  const other = await openScores({ id: "node2", peers: [new URL(node.url).host] });
  peers.push(new URL(node.url).host);

  await ask(other, "GET /update?playerId=eve&score=1");
  await eventually(() => plain.state["eve"]?.score === 1);
  plain.state["eve"] = { score: 2, timestamp: plain.state["eve"]!.timestamp + 1_000_000 };
  plain.state["bob"] = { score: 3, timestamp: 1696012345000000000 };
  await eventually(async () => {
    const { text } = await ask(other, "GET /state");
    return text.includes('"eve":{"score":2,') && text.includes('"score":3');
  });
  const { text } = await ask(other, "GET /players/bob");
  expect(text).toBe('{"rank":1,"id":"bob","score":3,"timestamp":1696012345000000000}');
  await ask(other, "GET /update?playerId=bob&score=4");
  await eventually(() => plain.state["bob"]!.score === 4);
});

test("a peer that speaks only JSON does not bring back who was deleted", async () => {
  const peers: string[] = [];
  const plain = await startPlainPeer(peers, 20);
  const node = await openScores();
  const other = await openScores({ id: "node2", peers: [new URL(node.url).host] });
  peers.push(new URL(node.url).host);
  plain.state["eve"] = { score: 2, timestamp: 1696012345000000000 };
  await eventually(async () => (await ask(other, "GET /players/eve")).status === 200);

  await ask(other, "DELETE /players/eve");
  await eventually(async () => (await ask(node, "GET /players/eve")).status === 404);
  plain.state["bob"] = { score: 3, timestamp: 1696012345000000000 };
  await eventually(async () => (await ask(other, "GET /players/bob")).status === 200);
  expect((await ask(node, "GET /state")).text).not.toContain("eve");

  // Who plays on after that is there again.
  plain.state["eve"] = { score: 4, timestamp: (Date.now() + 1000) * 1_000_000 };
  await eventually(async () => (await ask(other, "GET /players/eve")).status === 200);
});

test("nodes with HTTPS send no scores in plain text", async (context) => {
  const files = selfSigned(context);
  const tls = { cert: readFileSync(files.cert, "utf8"), key: readFileSync(files.key, "utf8") };
  const heard: string[] = [];
  const listener = createServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", (data) => {
      heard.push(data.toString("latin1", 0, 4));
      socket.destroy();
    });
  });
  onTestFinished(() => void listener.close());
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const { port } = listener.address() as AddressInfo;
  await openScores({ tls, peers: [`127.0.0.1:${port}`] });
  // By then it has sent JSON to whoever is no member.
  await sleep(2500);
  expect(heard).not.toHaveLength(0);
  expect(heard).not.toContain("POST");
});

test("a score that cannot be kept exactly keeps no other one out", async () => {
  const node = await openScores();
  const body = '{"eve":{"score":9007199254740993,"timestamp":1},"bob":{"score":1,"timestamp":1}}';
  expect((await ask(node, "POST /gossip", { body })).text).toBe('{"leftOut":["eve"]}');
  expect((await ask(node, "GET /state")).text).toBe('{"bob":{"score":1,"timestamp":1}}\n');
});

test("members of a mesh know each other without JSON", async () => {
  const [a, b] = await openCluster(2);
  const answer = await ask(b!, "POST /gossip", { body: "{}" });
  expect(answer.headers.get("hearsay-address")).toBe(`${b!.url}gossip`);
  await eventually(() => a!.mesh.peers.length === 1);
  expect(a!.mesh.peers.map(({ address }) => address)).toEqual([`${b!.url}gossip`]);
});
