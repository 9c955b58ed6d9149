/**
 * Child process for the scores benchmark. Runs either `hearsay scores` or a minimal Hono server.
 *
 * @module
 */
import { serve as listen } from "@hono/node-server";
import { Hono } from "hono";
import { ScoresServer } from "../apps/scores/server.ts";
import { serve, peerSettings } from "./peer.ts";

export interface ScoresPeerSettings {
  readonly name: "scores" | "hono";
  readonly players: number;
}

/**
 * Request from the parent process. If `pages` is set, the child makes that many leaderboard
 * requests and measures their latency. Otherwise, it starts the server.
 */
export interface ScoresRequest {
  readonly pages?: number;
}

export interface ScoresReply {
  readonly url: string;
  /** Latency of each page request. */
  readonly pagesMs?: readonly number[];
}

const { name, players } = peerSettings() as ScoresPeerSettings;

let server: ScoresServer;

serve(async ({ pages }: ScoresRequest): Promise<ScoresReply> => {
  if (pages !== undefined) return { url: server.url, pagesMs: await timePageRequests(pages) };
  return name === "scores" ? openScores() : openHono();
});

/**
 * Times each leaderboard page request. Takes the best of three to exclude noise from other
 * processes.
 */
async function timePageRequests(pages: number): Promise<number[]> {
  const timesMs: number[] = [];
  for (let i = 0; i < pages; i++) {
    const path = `leaderboard?around=player${(i * 7919) % players}`;
    let leastMs = Infinity;
    for (let tries = 0; tries < 3; tries++) {
      const request = new Request(server.url + path);
      const startedMs = performance.now();
      await (await server.handle(request)).text();
      leastMs = Math.min(leastMs, performance.now() - startedMs);
    }
    timesMs.push(leastMs);
  }
  return timesMs;
}

async function openScores(): Promise<ScoresReply> {
  const address = { host: "127.0.0.1", port: 0, peers: [], intervalMs: 2000 };
  server = await ScoresServer.open({ id: "node1", ...address });
  const all = Array.from(
    { length: players },
    (_, i) => `"player${i}":{"score":${(i * 7919) % players},"timestamp":${i}}`,
  );
  await fetch(`${server.url}gossip`, { method: "POST", body: `{${all.join(",")}}` });
  return { url: server.url };
}

function openHono(): Promise<ScoresReply> {
  const scores = new Map<string, number>();
  for (let i = 0; i < players; i++) scores.set(`player${i}`, i);
  const app = new Hono();
  app.get("/update", (c) => {
    const [id = "", score = ""] = [c.req.query("playerId"), c.req.query("score")];
    scores.set(id, Number(score));
    return c.json({ [id]: { score: scores.get(id) } });
  });
  app.get("/players/:id", (c) => c.json({ score: scores.get(c.req.param("id")) }));
  return new Promise((resolve) => {
    listen({ fetch: app.fetch, port: 0, hostname: "127.0.0.1" }, ({ port }) =>
      resolve({ url: `http://127.0.0.1:${port}/` }),
    );
  });
}
