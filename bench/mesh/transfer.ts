/**
 * Measures the initial sync of incompressible 1 kB values over a slow, lossy link. The link is a
 * real socket whose datagrams are delayed and dropped in both directions. It has no bandwidth limit.
 *
 * @module
 */
import { median } from "../../tools/statistics.ts";
import { atMost, type Benchmark } from "../benchmark.ts";
import { Cluster, type Usage } from "./cluster.ts";
import { absolute, compare } from "./rows.ts";
import type { LinkFaults } from "./stores/store.ts";

const VALUE_BYTES = 1000;
const LOSSY_LINK: LinkFaults = { loss: 0.01, delayMs: 25 };
const LOSSY_PAYLOAD_MB = 5;

export const transfer: Benchmark = {
  name: "mesh:transfer",
  description: "initial sync of 5 MB at 50 ms RTT and 1% loss",
  async run({ quick }) {
    const lossy: Usage[] = [];
    while (lossy.length < (quick ? 1 : 3)) lossy.push(await measureJoin());
    const seconds = median(lossy.map(({ elapsedMs }) => elapsedMs / 1000));
    const sentMb = median(lossy.map(({ sentBytes }) => sentBytes / 1e6));
    const label = `${LOSSY_PAYLOAD_MB} MB join, 50 ms RTT, 1% loss`;
    const rows = [
      absolute(`${label}: time`, "s", seconds),
      compare(`${label}: sent`, "MB", sentMb, ["payload", LOSSY_PAYLOAD_MB], atMost(1.3)),
    ];
    return { rows };
  },
};

async function measureJoin(): Promise<Usage> {
  const cluster = await Cluster.start("mesh", 1, LOSSY_LINK);
  const keyCount = (LOSSY_PAYLOAD_MB * 1e6) / VALUE_BYTES;
  const range = { ...cluster.newKeys(keyCount, VALUE_BYTES), isBinary: true };
  await cluster.replicate(range, { kind: "throttled" });
  const joiner = await cluster.spawn();
  const usage = await cluster.measure(() => cluster.open(joiner));
  await cluster.verify(range);
  await cluster.stop();
  return usage;
}
