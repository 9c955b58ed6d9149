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

export interface ScoresReply {
  readonly url: string;
}

const { name, players } = peerSettings() as ScoresPeerSettings;

serve(() => (name === "scores" ? openScores() : openHono()));

async function openScores(): Promise<ScoresReply> {
  const address = { host: "127.0.0.1", port: 0, peers: [], intervalMs: 2000 };
  const server = await ScoresServer.open({ id: "node1", ...address });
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
    const id = c.req.query("playerId") ?? "";
    const score = c.req.query("score") ?? "";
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
