/**
 * Compares the CPU time of HTTP requests between simulated hosts with that of the same requests
 * over the real loopback interface. Each side runs in a process of its own, so that the patches of
 * the simulation cannot slow down the baseline.
 *
 * @module
 */
import { median } from "../tools/statistics.ts";
import {
  atLeast,
  type BenchContext,
  type Benchmark,
  type Measurement,
  type Row,
} from "./benchmark.ts";
import { Peer } from "./peer.ts";
import { figure } from "./report.ts";
import { interleave, ratio } from "./rounds.ts";
import type { HttpLoad } from "./simulated_http_peer.ts";

const FULL_PLAN = { requests: 2000, rounds: 5 };
const QUICK_PLAN = { requests: 100, rounds: 1 };

export const simulatedHttp: Benchmark = {
  name: "simulated-http",
  description: "simulated HTTP requests vs. real loopback",
  headlineRowCount: 2,
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Measurement> {
  const { requests, rounds } = quick ? QUICK_PLAN : FULL_PLAN;
  const peers = [new Peer("simulated_http_peer.ts", {}), new Peer("simulated_http_peer.ts", {})];
  const rows: Row[] = [];
  try {
    for (const client of ["fetch", "node:http"] as const) {
      progress(client);
      const rate = (isSimulated: boolean) => async (): Promise<number> => {
        const load: HttpLoad = { client, requests, isSimulated };
        return (await peers[Number(isSimulated)]!.request<{ perCpuS: number }>(load)).perCpuS;
      };
      const rates = await interleave(rounds, { ours: rate(true), real: rate(false) });
      rows.push({
        label: `requests per CPU-second, ${client}, ${figure(requests)} per run`,
        ours: figure(median(rates.ours)),
        baseline: `${figure(median(rates.real))} real loopback`,
        ...ratio(rates.ours, rates.real),
        target: atLeast(0.3),
      });
    }
    return { rows };
  } finally {
    await Promise.all(peers.map((peer) => peer.end()));
  }
}
