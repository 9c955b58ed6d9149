/**
 * Measures the initial sync of incompressible 1 kB values, on loopback and over a slow, lossy link.
 * The link is a real socket whose datagrams are delayed and dropped in both directions. It has no
 * bandwidth limit.
 *
 * @module
 */
import { median } from "../../tools/statistics.ts";
import { atMost } from "../benchmark.ts";
import { Cluster, type Usage } from "./cluster.ts";
import { documented } from "./page.ts";
import { absolute, compare } from "./rows.ts";
import type { LinkFaults } from "./stores/store.ts";

const VALUE_BYTES = 1000;
const LOSSY_LINK: LinkFaults = { loss: 0.01, delayMs: 25 };
const LOSSY_PAYLOAD_MB = 5;

/** Duration of the lossy join before transfers were paced. The target is a third of it. */
const UNPACED_JOIN_S = 12.7;

export const transfer = documented(
  "mesh:transfer",
  "initial sync of 5 MB at 50 ms RTT and 1% loss",
  async ({ quick }) => {
    const lossy: Usage[] = [];
    while (lossy.length < (quick ? 1 : 3))
      lossy.push(await measureJoin(1, (LOSSY_PAYLOAD_MB * 1e6) / VALUE_BYTES, LOSSY_LINK));
    const seconds = median(lossy.map(({ elapsedMs }) => elapsedMs / 1000));
    const sentMb = median(lossy.map(({ sentBytes }) => sentBytes / 1e6));
    const local = await measureJoin(4, 10_000);
    const label = `${LOSSY_PAYLOAD_MB} MB join, 50 ms RTT, 1% loss`;
    const rows = [
      compare(`${label}: time`, "s", seconds, ["before pacing", UNPACED_JOIN_S], atMost(1 / 3)),
      compare(`${label}: sent`, "MB", sentMb, ["payload", LOSSY_PAYLOAD_MB], atMost(1.3)),
      absolute("10 MB join to 4 nodes on loopback", "s", local.elapsedMs / 1000, atMost(2)),
    ];
    return { rows };
  },
);

async function measureJoin(size: number, keyCount: number, faults?: LinkFaults): Promise<Usage> {
  const cluster = await Cluster.start("mesh", size, faults);
  const range = { ...cluster.newKeys(keyCount, VALUE_BYTES), isBinary: true };
  await cluster.replicate(range, { kind: "throttled" });
  const joiner = await cluster.spawn();
  const usage = await cluster.measure(() => cluster.open(joiner));
  await cluster.verify(range);
  await cluster.stop();
  return usage;
}
