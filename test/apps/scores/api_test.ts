/**
 * Goal: clients can write, read and follow scores at any node, and what cannot be done is refused in one line.
 */
import { mkdirSync, rmSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";

import type { ScoresServer } from "../../../apps/scores/server.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { type Answer, ask, openCluster, openScores } from "../../support/scores_cluster.ts";

const PLAYERS = '{"bob":{"score":7,"timestamp":6000000},"eve":{"score":7,"timestamp":5000001}}';

/** The ids of a page of the leaderboard. */
async function ranks(node: ScoresServer, query = ""): Promise<string> {
  const { players } = JSON.parse((await ask(node, `GET /leaderboard${query}`)).text) as {
    players: { rank: number; id: string }[];
  };
  return players.map(({ rank, id }) => `${rank} ${id}`).join(", ");
}

async function scoreOfEve(node: ScoresServer): Promise<number> {
  return (JSON.parse((await ask(node, "GET /players/eve")).text) as { score: number }).score;
}

test("players have scores, ranks and metadata", async () => {
  const node = await openScores();
  expect(await ask(node, "POST /gossip", { body: PLAYERS })).toMatchObject({ status: 200 });
  expect((await ask(node, "GET /players/bob")).text).toBe(
    '{"rank":2,"id":"bob","score":7,"timestamp":6000000}',
  );
  const body = '{"score":-3,"metadata":{"name":"Zoë","id":9007199254740993}}';
  const zoe = await ask(node, "PUT /players/zo%C3%AB%2F1", { body });
  expect(zoe.text).toMatch(/^\{"rank":3,"id":"zoë\/1","score":-3,"timestamp":\d{19},"metadata":/);
  expect(zoe.text).toContain('"metadata":{"name":"Zoë","id":9007199254740993}}');
  await ask(node, "PUT /players/eve", { body: '{"metadata":[]}' });
  expect((await ask(node, "GET /leaderboard?limit=2")).text).toBe(
    '{"total":3,"players":[{"rank":1,"id":"eve","score":7,"timestamp":5000001,"metadata":[]},{"rank":2,"id":"bob","score":7,"timestamp":6000000}]}',
  );
  expect((await ask(node, "DELETE /players/eve")).text).toBe("{}\n");
  expect((await ask(node, "GET /players/eve")).status).toBe(404);
  expect(await ranks(node)).toBe("1 bob, 2 zoë/1");
});

test("spaces around an id make no other player, and emoji may be joined", async () => {
  const node = await openScores();
  for (const id of ["eve", "eve%20", "%C2%A0eve", "%F0%9F%91%A9%E2%80%8D%F0%9F%9A%80"])
    expect(await ask(node, `POST /update?playerId=${id}&score=1`)).toMatchObject({ status: 200 });
  expect(await ranks(node)).toBe("1 eve, 2 👩‍🚀");
});

test("metadata may have 4 KiB, however it was written", async () => {
  const body = `{"score":1,"metadata":"${"\\u00e9".repeat(2000)}"}`;
  expect(await ask(await openScores(), "PUT /players/eve", { body })).toMatchObject({
    status: 200,
  });
});

test("the leaderboard shows a player among others, and finds names", async () => {
  const node = await openScores();
  for (let i = 1; i <= 9; i++) await ask(node, `POST /update?playerId=P${i}&score=${-i}`);
  expect(await ranks(node, "?around=P5&limit=3")).toBe("4 P4, 5 P5, 6 P6");
  expect(await ranks(node, "?around=P1&limit=3")).toBe("1 P1, 2 P2, 3 P3");
  expect(await ranks(node, "?around=P9&limit=3")).toBe("7 P7, 8 P8, 9 P9");
  expect(await ranks(node, "?around=P9&limit=99")).toMatch(/^1 P1, .* 9 P9$/);
  expect(await ranks(node, "?search=p7")).toBe("7 P7");
});

test("others get their turn while a node searches", async () => {
  const node = await openScores();
  const players = Array.from({ length: 2000 }, (_, i) => [`p${i}`, { score: i, timestamp: 1 }]);
  await ask(node, "POST /gossip", { body: JSON.stringify(Object.fromEntries(players)) });
  let isFound = false;
  const search = node.answer(new Request(`${node.url}leaderboard?search=p0`));
  const found = search.then(() => (isFound = true));
  await setImmediate();
  expect(isFound).toBe(false);
  await found;
  expect(await ranks(node, "?search=p0")).toBe("2000 p0");
});

test("a search misses nobody when players go meanwhile", async () => {
  const node = await openScores();
  const players = Array.from({ length: 1000 }, (_, i) => [`p${i}`, { score: -i, timestamp: 1 }]);
  await ask(node, "POST /gossip", { body: JSON.stringify(Object.fromEntries(players)) });
  const search = node.answer(new Request(`${node.url}leaderboard?search=p500`));
  // It has looked through the first 500, and waits for its next turn.
  node.mesh.delete("p499");
  await node.answer(new Request(`${node.url}players/p1`));
  expect(await (await search).json()).toMatchObject({ players: [{ rank: 500, id: "p500" }] });
});

test.each([
  ["GET /update", 400, "playerId must be 1 to 128 characters that can be seen: got nothing"],
  ["GET /update?playerId=&score=1", 400, "can be seen: got"],
  ["GET /update?playerId=%00&score=1", 400, "can be seen"],
  ["GET /update?playerId=%FF&score=1", 400, "UTF-8"],
  [`GET /update?playerId=${"x".repeat(129)}&score=1`, 400, "1 to 128"],
  ["GET /update?playerId=%2E%2E&score=1", 400, "can be seen"],
  ["GET /update?playerId=%20%E2%80%8B&score=1", 400, "can be seen"],
  ["GET /update?playerId=a%E2%80%AEb&score=1", 400, "can be seen"],
  ["GET /update?playerId=al%E2%80%8Bice&score=1", 400, "can be seen"],
  ["GET /update?playerId=al%E2%80%8Dice&score=1", 400, "can be seen"],
  ["GET /update?playerId=a", 400, "score must be a whole number"],
  ["GET /update?playerId=a&score=1e309", 400, "1e309"],
  ["GET /update?playerId=a&score=9223372036854775808", 400, "score must be"],
  ["GET /update?playerId=a&score=9007199254740992", 400, "score must be"],
  ["GET /update?playerId=a&score=NaN", 400, "score must be"],
  ["HEAD /update?playerId=a&score=1", 405, ""],
  ["PATCH /update", 405, "POST, GET"],
  ["GET /gossip", 405, "POST"],
  ["GET /players/nobody", 404, "no such player"],
  ["GET /leaderboard?limit=1001", 400, "limit must be"],
  ["GET /leaderboard?around=nobody", 404, "no such player"],
  ["GET /../etc/passwd", 404, "nothing here"],
])("refuses %.60s", async (line, status, reason) => {
  const node = await openScores();
  const answer = await ask(node, line);
  expect(answer).toMatchObject({ status, text: expect.stringContaining(reason) as string });
  expect((await ask(node, "GET /state")).text).toBe("{}\n");
});

test.each([
  ["PUT /players/a", "", 400],
  ["PUT /players/a", '{"score":"1"}', 400],
  ["PUT /players/a", '{"score":1.5}', 400],
  ["PUT /players/a", '{"score":1,"rank":1}', 400],
  ["PUT /players/a", '{"metadata":1}', 404],
  ["PUT /players/a", `{"score":1,"metadata":"${"x".repeat(4096)}"}`, 413],
  ["PUT /players/a", '{"score":1,"metadata":[1e999]}', 400],
  ["PUT /players/a", " ".repeat(17_000), 413],
  ["POST /gossip", '{"a":{"score":1}}', 400],
  ["POST /gossip", '{"a":{"score":1,"timestamp":-1}}', 400],
  ["POST /gossip", "[]", 400],
])("refuses %s with %.60s", async (line, body, status) => {
  const node = await openScores();
  expect(await ask(node, line, { body })).toMatchObject({ status });
  expect((await ask(node, "GET /state")).text).toBe("{}\n");
});

test("takes writes only from whoever has the token, and from no other site", async () => {
  const node = await openScores({ token: "secret", writesPerSecond: 2 });
  const write = (headers: Record<string, string>): Promise<Answer> =>
    ask(node, "GET /update?playerId=a&score=1", { headers });
  expect(await write({})).toMatchObject({
    status: 401,
    text: '{"error":"writing needs the header Authorization: Bearer TOKEN"}',
  });
  expect(await write({ authorization: "Bearer other" })).toMatchObject({
    status: 401,
    text: '{"error":"this is not the token of this node"}',
  });
  const authorization = "Bearer secret";
  expect(await write({ authorization, origin: "http://evil.test" })).toMatchObject({ status: 403 });
  expect(await write({ authorization, referer: "http://evil.test/" })).toMatchObject({
    status: 403,
  });
  expect(await write({ authorization, origin: new URL(node.url).origin })).toMatchObject({
    status: 200,
  });
  await eventually(async () => (await write({ authorization })).status === 429);
});

test("takes no more players than it may, and no updates by GET where that is turned off", async () => {
  const node = await openScores({ playersMax: 1, getUpdates: false });
  expect(await ask(node, "GET /update?playerId=a&score=1")).toMatchObject({ status: 405 });
  expect(await ask(node, "POST /update?playerId=a&score=1")).toMatchObject({ status: 200 });
  expect(await ask(node, "POST /update?playerId=b&score=1")).toMatchObject({ status: 507 });
  expect(await ask(node, "POST /update?playerId=a&score=2")).toMatchObject({ status: 200 });
});

test("a state is taken in but for the players that cannot be, which the answer names", async () => {
  const node = await openScores({ playersMax: 1 });
  const body =
    '{"a":{"score":1,"timestamp":9000000000000000001},"b":{"score":1,"timestamp":1},"c":{"score":1,"timestamp":1},"b ":{"score":1,"timestamp":1}}';
  expect(await ask(node, "POST /gossip", { body })).toMatchObject({
    status: 200,
    text: '{"leftOut":["a","b ","c"]}',
  });
  expect(await ranks(node)).toBe("1 b");
});

test("whoever asks only for the head of the events gets no more", async () => {
  const answer = await ask(await openScores(), "HEAD /events");
  expect([answer.status, answer.headers.get("content-type")]).toEqual([200, "text/event-stream"]);
});

test("scores compete or are added up where that is the rule", async () => {
  const [best] = await openCluster(1, { merge: "max" });
  const [sums, other] = await openCluster(2, { merge: "sum" });
  for (const each of [5, 7, 6]) {
    await ask(best!, `POST /update?playerId=eve&score=${each}`);
    await ask(sums!, `POST /update?playerId=eve&score=${each}`);
  }
  expect(await scoreOfEve(best!)).toBe(7);
  expect(await scoreOfEve(sums!)).toBe(18);
  expect(await ask(best!, "POST /gossip", { body: PLAYERS })).toMatchObject({ status: 200 });
  expect(await ranks(best!)).toBe("1 eve, 2 bob");
  expect(await ask(sums!, "POST /gossip", { body: PLAYERS })).toMatchObject({ status: 403 });
  await eventually(async () => (await ask(other!, "GET /players/eve")).status === 200);
  await eventually(async () => (await scoreOfEve(other!)) === 18);
  const beyond = await ask(sums!, "POST /update?playerId=eve&score=9007199254740991");
  expect(beyond).toMatchObject({ status: 400, text: expect.stringContaining("2^53") as string });
  await ask(other!, "PUT /players/eve", { body: '{"score":20}' });
  await eventually(async () => (await scoreOfEve(sums!)) === 20);
});

test("a sum that got too large at two nodes at once can be made less, and set", async () => {
  const nodes = await openCluster(2, { merge: "sum" });
  for (const node of nodes) node.mesh.cutOff("everybody");
  for (const node of nodes) await ask(node, "POST /update?playerId=eve&score=9007199254740000");
  for (const node of nodes) node.mesh.cutOff([]);
  await eventually(async () => (await scoreOfEve(nodes[0]!)) === 18014398509480000);
  expect((await ask(nodes[0]!, "POST /update?playerId=eve&score=-9")).status).toBe(200);
  await eventually(async () => (await ask(nodes[0]!, "GET /health")).status === 200);
  await ask(nodes[0]!, "PUT /players/eve", { body: '{"score":1}' });
  expect(await scoreOfEve(nodes[0]!)).toBe(1);
});

test("every node says which write lost to one that did not know of it", async () => {
  const [a, b] = await openCluster(2);
  await eventually(() => a!.mesh.peers.length === 1 && b!.mesh.peers.length === 1);
  a!.mesh.cutOff(["node2"]);
  b!.mesh.cutOff(["node1"]);
  await ask(a!, "POST /update?playerId=eve&score=1");
  await ask(b!, "POST /update?playerId=eve&score=2");
  a!.mesh.cutOff([]);
  b!.mesh.cutOff([]);
  await eventually(async () => {
    const answers = await Promise.all([a!, b!].map((node) => ask(node, "GET /conflicts")));
    return answers.every(({ text }) => text.includes("eve"));
  });
  const conflicts = await Promise.all([a!, b!].map((node) => ask(node, "GET /conflicts")));
  const { score } = JSON.parse((await ask(a!, "GET /players/eve")).text) as { score: number };
  const lostAtMs = expect.any(Number) as number;
  const lost = { lostScore: 3 - score, lostBy: `node${3 - score}`, lostAtMs };
  for (const { text } of conflicts)
    expect(JSON.parse(text)).toEqual({
      conflicts: [{ id: "eve", score, by: `node${score}`, ...lost }],
    });
  await eventually(async () => (await ask(b!, "GET /health")).status === 200);
  const health = JSON.parse((await ask(b!, "GET /health")).text) as object;
  expect(health).toMatchObject({ status: "ok", id: "node2", players: 1, peers: [{ id: "node1" }] });
  expect((await ask(b!, "GET /metrics")).text).toContain("\nhearsay_scores_players 1\n");
});

test("writes that did not know of each other are listed also when their nodes were restarted before they met", async () => {
  const dirs = [tempDirectory(), tempDirectory()];
  for (const [i, dir] of dirs.entries()) {
    const node = await openScores({ id: `node${i + 1}`, dir });
    await ask(node, `POST /update?playerId=eve&score=${i + 1}`);
    await node.close();
  }
  const a = await openScores({ id: "node1", dir: dirs[0]! });
  const b = await openScores({ id: "node2", dir: dirs[1]!, peers: [new URL(a.url).host] });
  const lists = (): Promise<string[]> =>
    Promise.all([a, b].map(async (node) => (await ask(node, "GET /conflicts")).text));
  await eventually(async () => (await lists()).every((text) => text.includes("eve")));
  for (const text of await lists())
    expect(text).toContain('"score":2,"by":"node2","lostScore":1,"lostBy":"node1"');
});

test("who was deleted comes back without metadata, also without what another node was told meanwhile", async () => {
  const [a, b] = await openCluster(2);
  await ask(a!, "PUT /players/eve", { body: '{"score":1,"metadata":"old"}' });
  await eventually(async () => (await ask(b!, "GET /players/eve")).text.includes("old"));
  a!.mesh.cutOff("everybody");
  b!.mesh.cutOff("everybody");
  await ask(a!, "DELETE /players/eve");
  expect((await ask(b!, "PUT /players/eve", { body: '{"metadata":"late"}' })).status).toBe(200);
  a!.mesh.cutOff([]);
  b!.mesh.cutOff([]);
  await eventually(async () => (await ask(b!, "GET /players/eve")).status === 404);
  await ask(b!, "POST /update?playerId=eve&score=2");
  // What follows a write comes after it.
  await ask(b!, "POST /update?playerId=bob&score=3");
  await eventually(async () => (await ask(a!, "GET /players/bob")).status === 200);
  for (const node of [a!, b!])
    expect((await ask(node, "GET /players/eve")).text).toMatch(/"score":2,"timestamp":\d+\}$/);
});

test("a node whose folder was removed says that it keeps nothing, until the folder is there again", async () => {
  const dir = tempDirectory();
  const lines: string[] = [];
  const node = await openScores({ dir, warn: (line) => lines.push(line) });
  const write = (): Promise<Answer> => ask(node, "POST /update?playerId=eve&score=1");
  expect(await write()).toMatchObject({ status: 200 });
  rmSync(dir, { recursive: true });
  for (let i = 0; i < 2; i++)
    expect(await write()).toMatchObject({
      status: 503,
      text: '{"error":"this node cannot keep anything now: its disk is full, or gone"}',
    });
  expect(lines).toEqual(["this node cannot keep anything now: its disk is full, or gone"]);
  expect(await ask(node, "GET /health")).toMatchObject({ status: 503 });
  mkdirSync(dir);
  await eventually(async () => (await ask(node, "GET /health")).status === 200);
  expect(await write()).toMatchObject({ status: 200 });
  await node.close();
  expect(await scoreOfEve(await openScores({ dir }))).toBe(1);
});

test("a node whose folder was removed says so when it stops, and does stop", async () => {
  const dir = tempDirectory();
  const node = await openScores({ dir });
  rmSync(dir, { recursive: true });
  await ask(node, "POST /update?playerId=eve&score=1");
  await expect(node.close()).rejects.toThrow("cannot keep what was written last");
  await expect(fetch(node.url)).rejects.toThrow("fetch failed");
});
