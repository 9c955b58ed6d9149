/**
 * Benchmarks `hearsay scores` against a minimal Hono server, and measures replication latency.
 *
 * Rates are per second of server CPU time. Traffic counts request and response bodies.
 *
 * @module
 */
import { once } from "node:events";
import { ScoresServer } from "../apps/scores/server.ts";
import { FaultyTransport } from "../lib/faults/faulty_transport.ts";
import { withDeadline } from "../lib/platform/deadline.ts";
import type { Transport } from "../lib/transport/transport.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { sendRequests } from "./http_load.ts";
import { Peer } from "./peer.ts";
import { cpuMs } from "./proc.ts";
import { interleave, ratio } from "./rounds.ts";
import type { ScoresPeerSettings, ScoresReply } from "./scores_peer.ts";
import { trafficRows } from "./scores_traffic.ts";
import { median, quantile } from "../tools/statistics.ts";

const PLAYERS = 100_000;

const LOSS = 0.3;

/** Timeout after which an update is considered lost. */
const REPLICATION_TIMEOUT_MS = 30_000;

export const scores: Benchmark = {
  name: "scores",
  description: "leaderboard server with 100,000 players vs. a minimal Hono server",
  async run(context) {
    return [...(await rates(context)), ...(await delays(context)), ...(await trafficRows(context))];
  },
};

/**
 * Formats the number of requests handled per second of server CPU time. This approximates the
 * throughput on an otherwise idle machine.
 */
function formatRequestRate(perMs: readonly number[]): string {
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
    const [ours, hono] = (await Promise.all(
      peers.map((peer) => peer.request<ScoresReply>({})),
    )) as [ScoresReply, ScoresReply];
    const measure = async (label: string, pathOf: (i: number) => string): Promise<Row> => {
      progress(label);
      const rate = async (peer: Peer, { url }: ScoresReply): Promise<number> => {
        const beforeMs = cpuMs(peer.pid);
        await sendRequests(url, count, pathOf);
        return count / (cpuMs(peer.pid) - beforeMs);
      };
      const measured = await interleave(quick ? 1 : 7, {
        ours: () => rate(peers[0]!, ours),
        hono: () => rate(peers[1]!, hono),
      });
      return {
        label,
        ours: formatRequestRate(measured.ours),
        baseline: `${formatRequestRate(measured.hono)} bare hono`,
        ...ratio(measured.ours, measured.hono),
        target: atLeast(0.6),
      };
    };
    const playerOf = (i: number): string => `player${(i * 7919) % PLAYERS}`;
    return [
      await measure("updates", (i) => `/update?playerId=${playerOf(i)}&score=${i}`),
      await measure("player and rank lookups", (i) => `/players/${playerOf(i)}`),
      await measurePageLatency(peers[0]!, quick ? 200 : 5000),
    ];
  } finally {
    await Promise.all(peers.map((peer) => peer.end()));
  }
}

/** Measures how long the server takes to produce one page of the leaderboard. */
async function measurePageLatency(peer: Peer, count: number): Promise<Row> {
  const { pagesMs = [] } = await peer.request<ScoresReply>({ pages: count });
  return {
    label: "page of ten around a player, server time, p99",
    ours: `${quantile(pagesMs, 0.99).toFixed(3)} ms`,
    baseline: "",
    value: quantile(pagesMs, 0.99),
    unit: "ms",
    target: atMost(1),
  };
}

async function delays({ quick, progress }: BenchContext): Promise<Row[]> {
  const rows: Row[] = [];
  for (const loss of [0, LOSS]) {
    progress(`three nodes, ${100 * loss}% loss`);
    const delaysMs = await measureReplication(loss, quick ? 30 : 300);
    rows.push({
      label: `update replicated to both peers, ${100 * loss}% loss, p99`,
      ours: `${Math.round(quantile(delaysMs, 0.99))} ms`,
      baseline: `${Math.round(median(delaysMs))} ms p50`,
      value: quantile(delaysMs, 0.99),
      unit: "ms",
      target: atMost(loss === 0 ? 100 : 1000),
    });
  }
  return rows;
}

/**
 * Returns each update's latency in milliseconds, measured from the request until all nodes have the
 * update.
 */
async function measureReplication(loss: number, count: number): Promise<number[]> {
  const nodes: ScoresServer[] = [];
  for (const id of ["node1", "node2", "node3"]) {
    const peers = nodes.map(({ url }) => new URL(url).host);
    const plan = { rules: [{ kind: "loss", rate: loss }] } as const;
    const through = (inner: Transport): Transport => new FaultyTransport({ inner, plan, seed: id });
    const address = { host: "127.0.0.1", port: 0, intervalMs: 2000 };
    nodes.push(await ScoresServer.open({ id, peers, ...address, through }));
  }
  const [first, ...others] = nodes as [ScoresServer, ...ScoresServer[]];
  const discovery = new EventTarget();
  first.mesh.on(
    "peer",
    () => first.mesh.peers.length === 2 && discovery.dispatchEvent(new Event("all")),
  );
  if (first.mesh.peers.length < 2) await once(discovery, "all");
  const delaysMs: number[] = [];
  for (let i = 0; i < count; i++) {
    const startedMs = performance.now();
    const arrived = others.map(
      ({ mesh }) =>
        new Promise<void>((resolve) => {
          const unsubscribe = mesh.on("change", ({ value }) => {
            if (!Array.isArray(value) || value[0] !== i) return;
            unsubscribe();
            resolve();
          });
        }),
    );
    await fetch(`${first.url}update?playerId=eve&score=${i}`, { method: "POST" });
    await withDeadline(Promise.all(arrived), REPLICATION_TIMEOUT_MS, "replicating an update");
    delaysMs.push(performance.now() - startedMs);
  }
  await Promise.all(nodes.map((node) => node.close()));
  return delaysMs;
}
