/**
 * Benchmarks `hearsay scores` against a minimal Hono server. Rates are per second of server CPU time.
 *
 * @module
 */
import {
  atLeast,
  type BenchContext,
  type Benchmark,
  type Measurement,
  type Row,
} from "./benchmark.ts";
import { sendRequests } from "./http_load.ts";
import { Peer } from "./peer.ts";
import { cpuMs } from "./proc.ts";
import { interleave, ratio } from "./rounds.ts";
import type { ScoresPeerSettings, ScoresReply } from "./scores_peer.ts";
import { median } from "../tools/statistics.ts";

const PLAYERS = 100_000;

export const scores: Benchmark = {
  name: "scores",
  description: "requests per second with 100,000 players vs. bare Hono",
  headlineRowCount: 2,
  run,
};

/**
 * Formats the number of requests handled per second of server CPU time. This approximates the
 * throughput on an otherwise idle machine.
 */
function formatRequestRate(perMs: readonly number[]): string {
  return `${median(perMs).toFixed(1)} k/s`;
}

async function run({ quick, progress }: BenchContext): Promise<Measurement> {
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
      const measured = await interleave(quick ? 1 : 5, {
        ours: () => rate(peers[0]!, ours),
        hono: () => rate(peers[1]!, hono),
      });
      return {
        label: `${label}, 100,000 players`,
        ours: formatRequestRate(measured.ours),
        baseline: `${formatRequestRate(measured.hono)} bare Hono`,
        ...ratio(measured.ours, measured.hono),
        target: atLeast(0.6),
      };
    };
    const playerOf = (i: number): string => `player${(i * 7919) % PLAYERS}`;
    const rows = [
      await measure("updates", (i) => `/update?playerId=${playerOf(i)}&score=${i}`),
      await measure("player and rank lookups", (i) => `/players/${playerOf(i)}`),
    ];
    return { rows };
  } finally {
    await Promise.all(peers.map((peer) => peer.end()));
  }
}
