/** Tests that large requests are refused early or handled in steps. */
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";

import type { ScoresServer } from "../../../apps/scores/server.ts";
import { ScoresService } from "../../../apps/scores/service.ts";
import { openScores, send } from "../../support/scores_cluster.ts";

const HEAVY_METADATA = Array.from({ length: 2000 }, () => 1);

function stateText(count: number, idOf = (i: number) => `p${i}`): string {
  const entries = Array.from({ length: count }, (_, i) => [idOf(i), { score: i, timestamp: 1 }]);
  return JSON.stringify(Object.fromEntries(entries));
}

/** Handles a request without a socket, and counts the turns of the event loop that it takes. */
async function handle({ mesh }: ScoresServer, path: string, body?: string) {
  const service = new ScoresService(mesh, "", { peers: [] });
  const request = new Request(
    `http://localhost${path}`,
    body === undefined ? {} : { method: "POST", body },
  );
  const progress = { turns: 0, text: undefined as string | undefined };
  const response = await Promise.race([
    (async () => (await service.fetch(request, { incoming: { headers: {} } })).text())(),
    (async () => {
      for (; progress.text === undefined; progress.turns++) await setImmediate();
      return "";
    })(),
  ]);
  progress.text = response;
  return { turns: progress.turns, text: response };
}

test.each([
  ["a long number", `{"a":{"score":1,"timestamp":${"9".repeat(100_000)}}}`],
  ["deep nesting", `{"a":{"score":1,"timestamp":1,"b":${"[".repeat(9000)}${"]".repeat(9000)}}}`],
  ["a long array", `{"a":{"score":1,"timestamp":1,"b":[${"1,".repeat(50_000)}1]}}`],
  ["a trailing comma", `${stateText(2000).slice(0, -1)},${" ".repeat(16_384)}}`],
  ["a second object", `${stateText(2000)},${stateText(2000)}`],
])("POST /gossip rejects %s and merges nothing", async (_, body) => {
  const node = await openScores();
  expect(await send(node, "POST /gossip", { body })).toMatchObject({ status: 400 });
  expect((await send(node, "GET /state")).text).toBe("{}\n");
});

test("POST /gossip accepts a large state whose ids contain JSON syntax", async () => {
  const node = await openScores();
  const body = stateText(3000, (i) => `${i}",}{[\\`);
  expect((await send(node, "POST /gossip", { body })).text).toBe("{}\n");
  expect(JSON.parse((await send(node, "GET /state")).text)).toEqual(JSON.parse(body));
});

test("parsing a large state and reading large results yield to the event loop", async () => {
  const node = await openScores();
  // No player is merged, so all turns belong to the parser.
  expect(
    (
      await handle(
        node,
        "/gossip",
        stateText(10_000, (i) => ` ${i}`),
      )
    ).turns,
  ).toBeGreaterThan(10);
  for (let i = 0; i < 12_000; i++) {
    const id = `p${i}`;
    node.mesh.set(id, [i, 1]);
    node.mesh
      .map("conflicts")
      .set(id, { id, score: 1, by: "a", lostScore: 2, lostBy: "b", lostAtMs: i });
    if (i >= 11_900) node.mesh.map("metadata").set(id, HEAVY_METADATA);
  }
  for (const path of ["/state", "/leaderboard?limit=100", "/conflicts"])
    expect((await handle(node, path)).turns, path).toBeGreaterThanOrEqual(10);
  const { conflicts } = JSON.parse((await send(node, "GET /conflicts")).text) as {
    conflicts: { id: string }[];
  };
  expect([conflicts.length, conflicts[0]!.id, conflicts.at(-1)!.id]).toEqual([
    1000,
    "p11999",
    "p11000",
  ]);
});

test("an event stream delivers a large batch completely, with an id only at its end", async () => {
  const node = await openScores();
  const response = await fetch(new URL("events", node.url));
  for (let i = 0; i < 100; i++) {
    node.mesh.set(`p${i}`, [i, 1]);
    node.mesh.map("metadata").set(`p${i}`, HEAVY_METADATA);
  }
  let text = "";
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream()).values()) {
    text += chunk;
    if (text.includes('"p99"')) break;
  }
  expect(text.match(/^(?:id|event: \w+)/gm)).toEqual([
    "id",
    "event: reset",
    ...Array.from({ length: 99 }, () => "event: player"),
    "id",
    "event: player",
  ]);
});
