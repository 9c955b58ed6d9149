/**
 * Tests that malformed and malicious requests receive the correct HTTP status and do not affect
 * unrelated players.
 */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { expect, test } from "vitest";

import { send, openScores } from "../../support/scores_cluster.ts";
import { runs } from "../../support/runs.ts";

const REQUESTS = runs(1000, 100_000);
const CONCURRENCY = 50;

/** URL-encoded player ids and whether each is valid. */
const IDS: readonly (readonly [text: string, isValid: boolean])[] = [
  ["eve", true],
  ["%F0%9F%98%80", true],
  ["__proto__", true],
  ["constructor", true],
  ["%2e%2e%2f", true],
  ["%252F", true],
  ["%3Cscript%3E", true],
  ["x".repeat(128), true],
  ["x".repeat(129), false],
  ["x".repeat(9000), false],
  ["", false],
  ["%00", false],
  ["a%0Ab", false],
  ["%FF%FE", false],
  ["%zz", false],
];

const SCORES: readonly (readonly [text: string, isValid: boolean])[] = [
  ["0", true],
  ["-0", true],
  ["-17", true],
  ["9007199254740991", true],
  ["9007199254740992", false],
  ["9223372036854775808", false],
  ["NaN", false],
  ["Infinity", false],
  ["1e309", false],
  ["1e3", false],
  ["0x10", false],
  ["1.5", false],
  ["%2B1", false],
  ["٣", false],
  ["", false],
];

const OTHER_REQUESTS: readonly (readonly [line: string, status: number, body?: string])[] = [
  ["TRACE /state", 405],
  ["DELETE /state", 405],
  ["OPTIONS /update", 405],
  ["PUT /update?playerId=control&score=1", 405],
  ["HEAD /update?playerId=control&score=1", 405],
  ["GET /%2e%2e/%2e%2e/etc/passwd", 400],
  ["GET //state", 404],
  ["GET /state/", 404],
  ["GET /players/", 404],
  ["GET /leaderboard?limit=-1", 400],
  ["GET /leaderboard?limit=1e9", 400],
  ["GET /leaderboard?around=%FF", 400],
  ["POST /gossip", 400],
  ["POST /gossip", 400, '{"control":{"score":1e309,"timestamp":9000000000000000000}}'],
  ["POST /gossip", 400, '{"control":{"score":1,"timestamp":-1}}'],
  ["POST /gossip", 200, '{"control":{"score":1,"timestamp":1e30}}'],
  ["POST /gossip", 400, "[".repeat(50_000)],
  ["PUT /players/control", 400, '{"score":null}'],
  ["PUT /players/control", 400, '{"score":1,"score":"2"}'],
  ["PUT /players/control", 400, "\u0000"],
  ["PUT /players/control", 413, `{"metadata":"${"x".repeat(5000)}"}`],
];

test(`returns the expected HTTP status for each of ${REQUESTS} malicious requests`, async () => {
  const node = await openScores();
  await send(node, "POST /update?playerId=control&score=42");
  const { hostname, port } = new URL(node.url);
  const agent = new Agent({ keepAlive: true, maxSockets: CONCURRENCY });
  /** Sends a request without normalizing the path and returns the response status. */
  const statusOf = async (line: string, body = ""): Promise<number> => {
    const [method, path] = line.split(" ") as [string, string];
    const headers = { "content-length": Buffer.byteLength(body) };
    const sent = request({
      hostname,
      port,
      method,
      path: encodeURI(path).replaceAll("%25", "%"),
      headers,
      agent,
    });
    sent.end(body);
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    response.resume();
    await once(response, "end");
    return response.statusCode!;
  };
  const cases = IDS.flatMap(([id, isPlayer]) =>
    SCORES.map(([score, isScore]) => {
      const status = isPlayer && isScore ? 200 : 400;
      return [`GET /update?playerId=${id}&score=${score}`, status] as const;
    }),
  );
  const all = [...cases, ...OTHER_REQUESTS];
  for (let i = 0; i < REQUESTS; i += CONCURRENCY) {
    const batch = Array.from({ length: CONCURRENCY }, (_, j) => all[(i + j) % all.length]!);
    const statuses = await Promise.all(batch.map(([line, , body]) => statusOf(line, body)));
    expect(batch.map(([line], j) => `${statuses[j]} ${line.slice(0, 80)}`)).toEqual(
      batch.map(([line, status]) => `${status} ${line.slice(0, 80)}`),
    );
  }
  agent.destroy();
  expect((await send(node, "GET /players/control")).text).toContain('"score":42,');
  const players = JSON.parse((await send(node, "GET /state")).text) as object;
  expect(Object.keys(players)).toHaveLength(1 + IDS.filter(([, isValid]) => isValid).length);
});
