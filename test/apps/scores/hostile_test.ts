/**
 * Goal: whatever is sent to a node is answered with the right status, and changes nothing that it should not.
 */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { expect, test } from "vitest";

import { ask, openScores } from "../../support/scores_cluster.ts";
import { runs } from "../../support/runs.ts";

const REQUESTS = runs(3000, 100_000);
const AT_ONCE = 50;

/** As they stand in an address; whether a player can be named so. */
const IDS: readonly (readonly [text: string, isRight: boolean])[] = [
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

const SCORES: readonly (readonly [text: string, isRight: boolean])[] = [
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

const OTHERS: readonly (readonly [line: string, status: number, body?: string])[] = [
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

test(`${REQUESTS} hostile requests`, async () => {
  const node = await openScores();
  await ask(node, "POST /update?playerId=control&score=42");
  const { hostname, port } = new URL(node.url);
  const agent = new Agent({ keepAlive: true, maxSockets: AT_ONCE });
  /** The address goes out as it is written. */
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
  const all = [...cases, ...OTHERS];
  for (let i = 0; i < REQUESTS; i += AT_ONCE) {
    const some = Array.from({ length: AT_ONCE }, (_, j) => all[(i + j) % all.length]!);
    const statuses = await Promise.all(some.map(([line, , body]) => statusOf(line, body)));
    expect(some.map(([line], j) => `${statuses[j]} ${line.slice(0, 80)}`)).toEqual(
      some.map(([line, status]) => `${status} ${line.slice(0, 80)}`),
    );
  }
  agent.destroy();
  expect((await ask(node, "GET /players/control")).text).toContain('"score":42,');
  const players = JSON.parse((await ask(node, "GET /state")).text) as object;
  expect(Object.keys(players)).toHaveLength(1 + IDS.filter(([, isRight]) => isRight).length);
});
