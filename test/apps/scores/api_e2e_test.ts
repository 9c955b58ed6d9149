/**
 * Tests the scores HTTP API: reads, writes and conflicts on any node, and errors for invalid
 * requests.
 */
import { mkdirSync, rmSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";

import { SCORE_RULES } from "../../../apps/scores/core/shared_scores.ts";
import type { ScoresServer } from "../../../apps/scores/server.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { type HttpResult, send, openCluster, openScores } from "../../support/scores_cluster.ts";

const PLAYERS = '{"bob":{"score":7,"timestamp":6000000},"eve":{"score":7,"timestamp":5000001}}';

const COMPOSED = "Jos\u00e9";
const DECOMPOSED = "Jose\u0301";

/** Fetches a leaderboard page and formats it as `rank id` pairs. */
async function ranks(node: ScoresServer, query = ""): Promise<string> {
  const { players } = JSON.parse((await send(node, `GET /leaderboard${query}`)).text) as {
    players: { rank: number; id: string }[];
  };
  return players.map(({ rank, id }) => `${rank} ${id}`).join(", ");
}

async function scoreOfEve(node: ScoresServer): Promise<number> {
  return (JSON.parse((await send(node, "GET /players/eve")).text) as { score: number }).score;
}

test("stores, ranks and deletes players with their metadata", async () => {
  const node = await openScores();
  expect(await send(node, "POST /gossip", { body: PLAYERS })).toMatchObject({ status: 200 });
  expect((await send(node, "GET /players/bob")).text).toBe(
    '{"rank":2,"id":"bob","score":7,"timestamp":6000000}',
  );
  const body = '{"score":-3,"metadata":{"name":"Zoë","id":9007199254740993}}';
  const zoe = await send(node, "PUT /players/zo%C3%AB%2F1", { body });
  expect(zoe.text).toMatch(/^\{"rank":3,"id":"zoë\/1","score":-3,"timestamp":\d{19},"metadata":/);
  expect(zoe.text).toContain('"metadata":{"name":"Zoë","id":9007199254740993}}');
  await send(node, "PUT /players/eve", { body: '{"metadata":[]}' });
  expect((await send(node, "GET /leaderboard?limit=2")).text).toBe(
    '{"total":3,"players":[{"rank":1,"id":"eve","score":7,"timestamp":5000001,"metadata":[]},{"rank":2,"id":"bob","score":7,"timestamp":6000000}]}',
  );
  expect((await send(node, "DELETE /players/eve")).text).toBe("{}\n");
  expect((await send(node, "GET /players/eve")).status).toBe(404);
  expect(await ranks(node)).toBe("1 bob, 2 zoë/1");
});

test("trims whitespace from player ids and accepts emoji with zero-width joiners", async () => {
  const node = await openScores();
  for (const id of ["eve", "eve%20", "%C2%A0eve", "%F0%9F%91%A9%E2%80%8D%F0%9F%9A%80"])
    expect(await send(node, `POST /update?playerId=${id}&score=1`)).toMatchObject({ status: 200 });
  expect(await ranks(node)).toBe("1 eve, 2 👩‍🚀");
});

test.each(SCORE_RULES)("with --merge %s, all spellings of a name are one player", async (merge) => {
  const node = await openScores({ merge });
  const body = new URLSearchParams({ playerId: COMPOSED });
  await send(node, `POST /update?playerId=${DECOMPOSED}&score=0`, { body });
  await send(node, `POST /update?playerId=${COMPOSED}&score=1`);
  await send(node, `PUT /players/${DECOMPOSED}`, { body: '{"score":5,"metadata":7}' });
  for (const name of [COMPOSED, DECOMPOSED]) {
    expect((await send(node, `GET /players/${name}`)).text).toMatch(/"score":5,.*"metadata":7/);
    for (const query of ["around", "search"])
      expect(await ranks(node, `?${query}=${name}`)).toBe(`1 ${COMPOSED}`);
  }
  await send(node, `DELETE /players/${DECOMPOSED}`);
  expect(await ranks(node)).toBe("");
  // The first name fits the limit only when it is composed, and the second only when it is not.
  for (const name of ["e\u0301".repeat(128), "\u0958".repeat(128)])
    await send(node, `POST /update?playerId=${name}&score=1`);
  expect(await ranks(node)).toBe(`1 ${"\u00e9".repeat(128)}, 2 ${"\u0958".repeat(128)}`);
});

test("keeps stored players whose names differ only in spelling apart, and reaches each", async () => {
  const dir = tempDirectory();
  const old = await openScores({ dir });
  for (const [i, id] of [COMPOSED, DECOMPOSED, "Zoe\u0308"].entries()) old.mesh.set(id, [-i, 1]);
  await old.close();
  const node = await openScores({ dir });
  const all = `1 ${COMPOSED}, 2 ${DECOMPOSED}, 3 Zoe\u0308`;
  expect(await ranks(node)).toBe(all);
  const copy = await openScores();
  await send(copy, "POST /gossip", { body: (await send(node, "GET /state")).text });
  expect(await ranks(copy)).toBe(all);
  await send(node, `POST /update?playerId=${DECOMPOSED}&score=5`);
  await send(node, "POST /update?playerId=Zo\u00eb&score=9");
  expect(await ranks(node)).toBe(`1 Zoe\u0308, 2 ${DECOMPOSED}, 3 ${COMPOSED}`);
  expect(await ranks(node, `?search=${COMPOSED}`)).toBe(`2 ${DECOMPOSED}, 3 ${COMPOSED}`);
  for (const name of [DECOMPOSED, "Zo\u00eb"]) await send(node, `DELETE /players/${name}`);
  await send(node, "POST /update?playerId=Zoe\u0308&score=9");
  expect(await ranks(node)).toBe(`1 Zo\u00eb, 2 ${COMPOSED}`);
});

test("POST /gossip updates a player of another spelling, and does not undo the deletion", async () => {
  const node = await openScores();
  const gossip = (id: string, score: number): Promise<HttpResult> =>
    send(node, "POST /gossip", { body: JSON.stringify({ [id]: { score, timestamp: score } }) });
  await gossip(COMPOSED, 1);
  await gossip(DECOMPOSED, 2);
  expect((await send(node, "GET /state")).text).toBe(`{"${COMPOSED}":{"score":2,"timestamp":2}}\n`);
  await send(node, `DELETE /players/${COMPOSED}`);
  await gossip(DECOMPOSED, 2);
  expect(await ranks(node)).toBe("");
});

test("applies the 4 KiB metadata limit after decoding JSON escapes", async () => {
  const body = `{"score":1,"metadata":"${"\\u00e9".repeat(2000)}"}`;
  expect(await send(await openScores(), "PUT /players/eve", { body })).toMatchObject({
    status: 200,
  });
});

test("?around centers the leaderboard on a player, and ?search filters by name", async () => {
  const node = await openScores();
  for (let i = 1; i <= 9; i++) await send(node, `POST /update?playerId=P${i}&score=${-i}`);
  expect(await ranks(node, "?around=P5&limit=3")).toBe("4 P4, 5 P5, 6 P6");
  expect(await ranks(node, "?around=P1&limit=3")).toBe("1 P1, 2 P2, 3 P3");
  expect(await ranks(node, "?around=P9&limit=3")).toBe("7 P7, 8 P8, 9 P9");
  expect(await ranks(node, "?around=P9&limit=99")).toMatch(/^1 P1, .* 9 P9$/);
  expect(await ranks(node, "?search=p7")).toBe("7 P7");
});

test("does not block the event loop while searching a large leaderboard", async () => {
  const node = await openScores();
  const players = Array.from({ length: 2000 }, (_, i) => [`p${i}`, { score: i, timestamp: 1 }]);
  await send(node, "POST /gossip", { body: JSON.stringify(Object.fromEntries(players)) });
  let isFound = false;
  const search = node.handle(new Request(`${node.url}leaderboard?search=p0`));
  const found = search.then(() => (isFound = true));
  await setImmediate();
  expect(isFound).toBe(false);
  await found;
  expect(await ranks(node, "?search=p0")).toBe("2000 p0");
});

test("still finds a player if another player is deleted during the search", async () => {
  const node = await openScores();
  const players = Array.from({ length: 1000 }, (_, i) => [`p${i}`, { score: -i, timestamp: 1 }]);
  await send(node, "POST /gossip", { body: JSON.stringify(Object.fromEntries(players)) });
  const search = node.handle(new Request(`${node.url}leaderboard?search=p500`));
  // At this point, the search has paused after scanning the first 500 players. Delete one of them.
  node.mesh.delete("p499");
  await node.handle(new Request(`${node.url}players/p1`));
  expect(await (await search).json()).toMatchObject({ players: [{ rank: 500, id: "p500" }] });
});

test.each([
  ["GET /update", 400, "playerId must be 1 to 128 printable characters, got"],
  ["GET /update?playerId=&score=1", 400, "printable characters, got"],
  ["GET /update?playerId=%00&score=1", 400, "printable characters"],
  ["GET /update?playerId=%FF&score=1", 400, "UTF-8"],
  [`GET /update?playerId=${"x".repeat(129)}&score=1`, 400, "1 to 128"],
  ["GET /update?playerId=%2E%2E&score=1", 400, "printable characters"],
  ["GET /update?playerId=%20%E2%80%8B&score=1", 400, "printable characters"],
  ["GET /update?playerId=a%E2%80%AEb&score=1", 400, "printable characters"],
  ["GET /update?playerId=al%E2%80%8Bice&score=1", 400, "printable characters"],
  ["GET /update?playerId=al%E2%80%8Dice&score=1", 400, "printable characters"],
  ["GET /update?playerId=a", 400, "score must be an integer"],
  ["GET /update?playerId=a&score=1e309", 400, "1e309"],
  ["GET /update?playerId=a&score=9223372036854775808", 400, "score must be"],
  ["GET /update?playerId=a&score=9007199254740992", 400, "score must be"],
  ["GET /update?playerId=a&score=NaN", 400, "score must be"],
  ["HEAD /update?playerId=a&score=1", 405, ""],
  ["PATCH /update", 405, "POST, GET"],
  ["GET /gossip", 405, "POST"],
  ["GET /players/unknown", 404, "player not found"],
  ["GET /leaderboard?limit=1001", 400, "limit must be"],
  ["GET /leaderboard?around=unknown", 404, "player not found"],
  ["GET /../etc/passwd", 404, "route not found"],
])("rejects %.60s", async (line, status, reason) => {
  const node = await openScores();
  const response = await send(node, line);
  expect(response).toMatchObject({ status, text: expect.stringContaining(reason) as string });
  expect((await send(node, "GET /state")).text).toBe("{}\n");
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
])("rejects %s when the request body is %.60s", async (line, body, status) => {
  const node = await openScores();
  expect(await send(node, line, { body })).toMatchObject({ status });
  expect((await send(node, "GET /state")).text).toBe("{}\n");
});

test("rejects writes that are unauthenticated, cross-site or over the rate limit", async () => {
  const node = await openScores({ token: "secret", writesPerSecond: 2 });
  const write = (headers: Record<string, string>): Promise<HttpResult> =>
    send(node, "GET /update?playerId=a&score=1", { headers });
  expect(await write({})).toMatchObject({
    status: 401,
    text: '{"error":"writes require the header Authorization: Bearer TOKEN"}',
  });
  expect(await write({ authorization: "Bearer other" })).toMatchObject({
    status: 401,
    text: '{"error":"invalid token"}',
  });
  const authorization = "Bearer secret";
  expect(await write({ authorization, origin: "http://evil.test" })).toMatchObject({ status: 403 });
  const json = { authorization, "content-type": "application/json" };
  expect(await write({ ...json, origin: "http://evil.test" })).toMatchObject({ status: 403 });
  expect(await write({ authorization, referer: "http://evil.test/" })).toMatchObject({
    status: 403,
  });
  expect(await write({ authorization, origin: new URL(node.url).origin })).toMatchObject({
    status: 200,
  });
  await eventually(async () => (await write({ authorization })).status === 429);
});

test("enforces the playersMax option", async () => {
  const node = await openScores({ playersMax: 1 });
  expect(await send(node, "POST /update?playerId=a&score=1")).toMatchObject({ status: 200 });
  expect(await send(node, "POST /update?playerId=b&score=1")).toMatchObject({ status: 507 });
  expect(await send(node, "POST /update?playerId=a&score=2")).toMatchObject({ status: 200 });
});

test("POST /gossip merges valid players and lists the rejected ones", async () => {
  const node = await openScores({ playersMax: 1 });
  const body =
    '{"a":{"score":1,"timestamp":9000000000000000001},"b":{"score":1,"timestamp":1},"c":{"score":1,"timestamp":1},"b ":{"score":1,"timestamp":1}}';
  expect(await send(node, "POST /gossip", { body })).toMatchObject({
    status: 200,
    text: '{"leftOut":["a","b ","c"]}',
  });
  expect(await ranks(node)).toBe("1 b");
});

test("HEAD /events returns headers without opening a stream", async () => {
  const response = await send(await openScores(), "HEAD /events");
  expect([response.status, response.headers.get("content-type")]).toEqual([
    200,
    "text/event-stream",
  ]);
});

test("keeps the highest score with --merge max and the total with --merge sum", async () => {
  const [best] = await openCluster(1, { merge: "max" });
  const [sums, other] = await openCluster(2, { merge: "sum" });
  for (const each of [5, 7, 6]) {
    await send(best!, `POST /update?playerId=eve&score=${each}`);
    await send(sums!, `POST /update?playerId=eve&score=${each}`);
  }
  expect(await scoreOfEve(best!)).toBe(7);
  expect(await scoreOfEve(sums!)).toBe(18);
  expect(await send(best!, "POST /gossip", { body: PLAYERS })).toMatchObject({ status: 200 });
  expect(await ranks(best!)).toBe("1 eve, 2 bob");
  expect(await send(sums!, "POST /gossip", { body: PLAYERS })).toMatchObject({ status: 403 });
  await eventually(async () => (await send(other!, "GET /players/eve")).status === 200);
  await eventually(async () => (await scoreOfEve(other!)) === 18);
  const overflow = await send(sums!, "POST /update?playerId=eve&score=9007199254740991");
  expect(overflow).toMatchObject({
    status: 400,
    text: expect.stringContaining("safe integer range") as string,
  });
  // With sums, a node refuses to set a total until it has joined.
  await eventually(async () => (await send(other!, "GET /health")).status === 200);
  await send(other!, "PUT /players/eve", { body: '{"score":20}' });
  await eventually(async () => (await scoreOfEve(sums!)) === 20);
});

test("lets clients correct a score after concurrent increments push it beyond the safe integer range", async () => {
  const nodes = await openCluster(2, { merge: "sum" });
  for (const node of nodes) node.mesh.partition("all");
  for (const node of nodes) await send(node, "POST /update?playerId=eve&score=9007199254740000");
  for (const node of nodes) node.mesh.partition([]);
  await eventually(async () => (await scoreOfEve(nodes[0]!)) === 18014398509480000);
  expect((await send(nodes[0]!, "POST /update?playerId=eve&score=-9")).status).toBe(200);
  await eventually(async () => (await send(nodes[0]!, "GET /health")).status === 200);
  await send(nodes[0]!, "PUT /players/eve", { body: '{"score":1}' });
  expect(await scoreOfEve(nodes[0]!)).toBe(1);
});

test("after two concurrent writes, /conflicts lists the losing write on every node", async () => {
  const [a, b] = await openCluster(2);
  await eventually(() => a!.mesh.peers.length === 1 && b!.mesh.peers.length === 1);
  a!.mesh.partition(["node2"]);
  b!.mesh.partition(["node1"]);
  await send(a!, "POST /update?playerId=eve&score=1");
  await send(b!, "POST /update?playerId=eve&score=2");
  a!.mesh.partition([]);
  b!.mesh.partition([]);
  await eventually(async () => {
    const responses = await Promise.all([a!, b!].map((node) => send(node, "GET /conflicts")));
    return responses.every(({ text }) => text.includes("eve"));
  });
  const conflicts = await Promise.all([a!, b!].map((node) => send(node, "GET /conflicts")));
  const { score } = JSON.parse((await send(a!, "GET /players/eve")).text) as { score: number };
  const lostAtMs = expect.any(Number) as number;
  const lost = { lostScore: 3 - score, lostBy: `node${3 - score}`, lostAtMs };
  for (const { text } of conflicts)
    expect(JSON.parse(text)).toEqual({
      conflicts: [{ id: "eve", score, by: `node${score}`, ...lost }],
    });
  await eventually(async () => (await send(b!, "GET /health")).status === 200);
  const health = JSON.parse((await send(b!, "GET /health")).text) as object;
  expect(health).toMatchObject({ status: "ok", id: "node2", players: 1, peers: [{ id: "node1" }] });
  expect((await send(b!, "GET /metrics")).text).toContain("\nhearsay_scores_players 1\n");
  expect((await send(b!, "GET /metrics")).text).toMatch(/^hearsay_mesh_sent_bytes_total [1-9]/m);
});

test("GET /conflicts reports concurrent writes even if both writers restarted before syncing", async () => {
  const dirs = [tempDirectory(), tempDirectory()];
  for (const [i, dir] of dirs.entries()) {
    const node = await openScores({ id: `node${i + 1}`, dir });
    await send(node, `POST /update?playerId=eve&score=${i + 1}`);
    await node.close();
    // Give the next write a later timestamp.
    const closedAtMs = Math.max(Date.now(), node.mesh.nowMs());
    await eventually(() => Date.now() > closedAtMs + 1);
  }
  const a = await openScores({ id: "node1", dir: dirs[0]! });
  const b = await openScores({ id: "node2", dir: dirs[1]!, peers: [new URL(a.url).host] });
  const lists = (): Promise<string[]> =>
    Promise.all([a, b].map(async (node) => (await send(node, "GET /conflicts")).text));
  await eventually(async () => (await lists()).every((text) => text.includes("eve")));
  for (const text of await lists())
    expect(text).toContain('"score":2,"by":"node2","lostScore":1,"lostBy":"node1"');
});

test("discards a deleted player's metadata, including concurrent metadata writes", async () => {
  const [a, b] = await openCluster(2);
  await send(a!, "PUT /players/eve", { body: '{"score":1,"metadata":"old"}' });
  await eventually(async () => (await send(b!, "GET /players/eve")).text.includes("old"));
  a!.mesh.partition("all");
  b!.mesh.partition("all");
  await send(a!, "DELETE /players/eve");
  expect((await send(b!, "PUT /players/eve", { body: '{"metadata":"late"}' })).status).toBe(200);
  a!.mesh.partition([]);
  b!.mesh.partition([]);
  await eventually(async () => (await send(b!, "GET /players/eve")).status === 404);
  await send(b!, "POST /update?playerId=eve&score=2");
  // Use a second write as a marker. Once the marker has replicated, the earlier write has too.
  await send(b!, "POST /update?playerId=bob&score=3");
  await eventually(async () => (await send(a!, "GET /players/bob")).status === 200);
  for (const node of [a!, b!])
    expect((await send(node, "GET /players/eve")).text).toMatch(/"score":2,"timestamp":\d+\}$/);
});

test("responds with 503 while the data directory is missing, then recovers", async () => {
  const dir = tempDirectory();
  const lines: string[] = [];
  const node = await openScores({ dir, warn: (line) => lines.push(line) });
  const write = (): Promise<HttpResult> => send(node, "POST /update?playerId=eve&score=1");
  expect(await write()).toMatchObject({ status: 200 });
  rmSync(dir, { recursive: true });
  for (let i = 0; i < 2; i++)
    expect(await write()).toMatchObject({
      status: 503,
      text: '{"error":"cannot persist writes: disk full or unavailable"}',
    });
  expect(lines).toEqual(["cannot persist writes: disk full or unavailable"]);
  expect(await send(node, "GET /health")).toMatchObject({ status: 503 });
  mkdirSync(dir);
  await eventually(async () => (await send(node, "GET /health")).status === 200);
  expect(await write()).toMatchObject({ status: 200 });
  await node.close();
  expect(await scoreOfEve(await openScores({ dir }))).toBe(1);
});

test("if the data directory is missing, close() stops the server and rejects", async () => {
  const dir = tempDirectory();
  const node = await openScores({ dir });
  rmSync(dir, { recursive: true });
  await send(node, "POST /update?playerId=eve&score=1");
  await expect(node.close()).rejects.toThrow("cannot persist pending writes");
  await expect(fetch(node.url)).rejects.toThrow("fetch failed");
});
