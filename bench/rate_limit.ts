/**
 * Measures how many requests the mesh's rate limiter admits beyond its limit.
 *
 * @module
 */
import { median, range } from "../tools/statistics.ts";
import type { Benchmark, Row } from "./benchmark.ts";
import { ENDLESS_WINDOW_MS, RateLimitCluster, SERVERS } from "./rate_limit_cluster.ts";

const LIMIT = 100;
const TRIALS = 15;

/** The partition is never healed, so it comes last. */
const SCENARIOS = [
  { label: "1 request at a time", concurrency: 1, isPartitioned: false },
  { label: "10 concurrent requests", concurrency: 10, isPartitioned: false },
  { label: "100 concurrent requests", concurrency: 100, isPartitioned: false },
  { label: "every server partitioned", concurrency: 10, isPartitioned: true },
];

export const rateLimit: Benchmark = {
  name: "mesh:rate-limit",
  description: "overshoot of the express-rate-limit store",
  async run({ quick, progress }) {
    const cluster = new RateLimitCluster();
    const rows: Row[] = [];
    try {
      await cluster.start({ limit: LIMIT, windowMs: ENDLESS_WINDOW_MS });
      for (const { label, concurrency, isPartitioned } of SCENARIOS) {
        progress(label);
        if (isPartitioned) await cluster.executeOnAll({ kind: "partition" });
        const admitted: number[] = [];
        for (let trial = 0; trial < (quick ? 1 : TRIALS); trial++)
          admitted.push(await cluster.exhaust(crypto.randomUUID(), concurrency));
        rows.push(rowOf(`${SERVERS} servers, ${label}`, admitted));
      }
    } finally {
      await cluster.stop();
    }
    return { rows };
  },
};

function rowOf(label: string, admitted: readonly number[]): Row {
  const ratios = admitted.map((count) => count / LIMIT);
  const ours = `${median(admitted)} admitted`;
  const baseline = `limit of ${LIMIT}`;
  return { label, ours, baseline, value: median(ratios), range: range(ratios) };
}
