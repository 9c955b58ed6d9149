/**
 * `hearsay scores` beside as little as hono needs to keep scores, and how soon other nodes know of one.
 *
 * @module
 */
import { once } from "node:events";
import { ScoresServer } from "../apps/scores/server.ts";
import { FaultyTransport } from "../robots/faults/faulty_transport.ts";
import { withDeadline } from "../robots/platform/deadline.ts";
import type { Transport } from "../robots/transport/transport.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { load } from "./http_load.ts";
import { Peer } from "./peer.ts";
import { cpuMs } from "./proc.ts";
import { inTurns, ratio } from "./rounds.ts";
import type { ScoresPeerSettings, ScoresReply } from "./scores_peer.ts";
import { trafficRows } from "./scores_traffic.ts";
import { median, quantile } from "./statistics.ts";

const PLAYERS = 100_000;

const LOSS = 0.3;

/** A change that takes longer has got lost. */
const CHANGE_MS_MAX = 30_000;

export const scores: Benchmark = {
  name: "scores",
  about: "a leaderboard of 100,000 players, against bare hono",
  async run(context) {
    return [...(await rates(context)), ...(await delays(context)), ...(await trafficRows(context))];
  },
};

/** Requests in a second of a server's CPU time: what it answers when nothing else needs the machine. */
function perSecond(perMs: readonly number[]): string {
  return `${median(perMs).toFixed(1)} k/s`;
}

async function rates({ quick, progress }: BenchContext): Promise<Row[]> {
  const peers = (["scores", "hono"] as const).map((name) => {
    const settings: ScoresPeerSettings = { name, players: PLAYERS };
    return new Peer("scores_peer.ts", settings);
  });
  try {
    const count = quick ? 10_000 : 50_000;
    progress("100,000 players");
    const [ours, hono] = (await Promise.all(peers.map((peer) => peer.ask<ScoresReply>({})))) as [
      ScoresReply,
      ScoresReply,
    ];
    const measure = async (what: string, pathOf: (i: number) => string): Promise<Row> => {
      progress(what);
      const rate = async (peer: Peer, { url }: ScoresReply): Promise<number> => {
        const beforeMs = cpuMs(peer.pid);
        await load(url, count, pathOf);
        return count / (cpuMs(peer.pid) - beforeMs);
      };
      const measured = await inTurns(quick ? 1 : 15, {
        ours: () => rate(peers[0]!, ours),
        hono: () => rate(peers[1]!, hono),
      });
      return {
        what,
        ours: perSecond(measured.ours),
        baseline: `${perSecond(measured.hono)} bare hono`,
        ...ratio(measured.ours, measured.hono),
        mark: atLeast(0.6),
      };
    };
    const playerOf = (i: number): string => `player${(i * 7919) % PLAYERS}`;
    return [
      await measure("updates", (i) => `/update?playerId=${playerOf(i)}&score=${i}`),
      await measure("reads of a player and the rank", (i) => `/players/${playerOf(i)}`),
      await pageRow(peers[0]!, quick ? 200 : 5000),
    ];
  } finally {
    await Promise.all(peers.map((peer) => peer.end()));
  }
}

/** Inside the server: from a request to its answer. */
async function pageRow(peer: Peer, count: number): Promise<Row> {
  const { pagesMs = [] } = await peer.ask<ScoresReply>({ pages: count });
  return {
    what: "ten players around one, in the server, p99",
    ours: `${quantile(pagesMs, 0.99).toFixed(3)} ms`,
    baseline: "",
    value: quantile(pagesMs, 0.99),
    unit: "ms",
    mark: atMost(1),
  };
}

async function delays({ quick, progress }: BenchContext): Promise<Row[]> {
  const rows: Row[] = [];
  for (const loss of [0, LOSS]) {
    progress(`three nodes, ${100 * loss} % loss`);
    const delaysMs = await changes(loss, quick ? 30 : 300);
    rows.push({
      what: `an update is on both other nodes, ${100 * loss} % loss, p99`,
      ours: `${Math.round(quantile(delaysMs, 0.99))} ms`,
      baseline: `${Math.round(median(delaysMs))} ms p50`,
      value: quantile(delaysMs, 0.99),
      unit: "ms",
      mark: atMost(loss === 0 ? 100 : 1000),
    });
  }
  return rows;
}

/** How long each of some updates takes from the request until all nodes have it. */
async function changes(loss: number, count: number): Promise<number[]> {
  const nodes: ScoresServer[] = [];
  for (const id of ["node1", "node2", "node3"]) {
    const peers = nodes.map(({ url }) => new URL(url).host);
    const plan = { rules: [{ kind: "loss", rate: loss }] } as const;
    const through = (inner: Transport): Transport => new FaultyTransport({ inner, plan, seed: id });
    const address = { host: "127.0.0.1", port: 0, intervalMs: 2000 };
    nodes.push(await ScoresServer.open({ id, peers, ...address, through }));
  }
  const [first, ...others] = nodes as [ScoresServer, ...ScoresServer[]];
  const met = new EventTarget();
  first.mesh.on("peer", () => first.mesh.peers.length === 2 && met.dispatchEvent(new Event("all")));
  if (first.mesh.peers.length < 2) await once(met, "all");
  const delaysMs: number[] = [];
  for (let i = 0; i < count; i++) {
    const beganMs = performance.now();
    const arrived = others.map(
      ({ mesh }) =>
        new Promise<void>((resolve) => {
          const forget = mesh.on("change", ({ value }) => {
            if (!Array.isArray(value) || value[0] !== i) return;
            forget();
            resolve();
          });
        }),
    );
    await fetch(`${first.url}update?playerId=eve&score=${i}`, { method: "POST" });
    await withDeadline(Promise.all(arrived), CHANGE_MS_MAX, "an update");
    delaysMs.push(performance.now() - beganMs);
  }
  await Promise.all(nodes.map((node) => node.close()));
  return delaysMs;
}
