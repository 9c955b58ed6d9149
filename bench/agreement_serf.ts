/**
 * Compares the built-in SWIM, simulated with its defaults, with real Serf agents on loopback. Each
 * agent's log tells when it suspects a member, and when it declares that member dead.
 *
 * @module
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type ExperimentSummary,
  formatEstimate,
  type MeanEstimate,
} from "../lab/charts/summary.ts";
import { estimateMean } from "../lab/experiment/estimates.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { hearsayJson } from "./command.ts";
import { Network, NO_FIREWALL } from "./mesh/network.ts";
import { type DetectionTimes, isSerfInstalled, NO_SERF, SerfCluster } from "./mesh/serf_cluster.ts";

const FULL_PLAN = { agents: 32, kills: 30, crashSeeds: 300, lossMinutes: 6, lossSeeds: 20 };
const QUICK_PLAN = { agents: 5, kills: 2, crashSeeds: 2, lossMinutes: 1, lossSeeds: 2 };

type Plan = typeof FULL_PLAN;

const UDP_LOSS = 0.2;

/** The mean of 30 kills has a standard error of about 0.2 s. Timers, not the CPU, set these times. */
const TOLERANCE_S = 0.6;

const PROBE_INTERVAL_MS = 1000;

/** The contents of docs/results/serf.json. */
export interface RecordedSerf {
  readonly agents: number;
  /** The detection of each kill, on a network without loss. */
  readonly kills: readonly DetectionTimes[];
  /** The fraction of UDP packets that were dropped while false suspicions were counted. */
  readonly loss: number;
  readonly falseSuspicionsPerMinute: Readonly<Record<"tcpOpen" | "tcpBlocked", readonly number[]>>;
}

export const agreementWithSerf: Benchmark = {
  name: "agreement:serf",
  description: "failure detection of simulated SWIM vs. real Serf",
  page: "serf.md",
  async run({ quick, progress }) {
    if (!isSerfInstalled() || !Network.canDrop()) {
      const skipReason = isSerfInstalled() ? NO_FIREWALL : NO_SERF;
      return { rows: [{ label: "detection", ours: "", value: NaN, unit: "s", skipReason }] };
    }
    const plan = quick ? QUICK_PLAN : FULL_PLAN;
    const { agents, crashSeeds, lossSeeds } = plan;
    progress("simulating");
    const shared = `--robots ${agents} --gossip-interval 50ms`;
    const crash = await simulate(
      `--protocol swim ${shared} --crash ${1 / agents} --crash-at 1s --seeds ${crashSeeds}`,
    );
    const lossyMinute = await simulate(
      `--protocol swim:rounds=1200 ${shared} --loss ${UDP_LOSS} --seeds ${lossSeeds}`,
    );
    progress("starting agents");
    const [kills, tcpOpen, tcpBlocked] = await Promise.all([
      measureKills(plan, progress),
      countFalseSuspicions(plan, "open"),
      countFalseSuspicions(plan, "blocked"),
    ]);
    const falseSuspicionsPerMinute = { tcpOpen, tcpBlocked };
    const recorded: RecordedSerf = { agents, kills, loss: UDP_LOSS, falseSuspicionsPerMinute };
    const size = `${agents} agents, ${kills.length} kills`;
    const suspicionsS = kills.map(({ suspicionS }) => suspicionS);
    const verdictsS = kills.map(({ verdictS }) => verdictS);
    return {
      rows: [
        compareTimes(`first suspicion, ${size}`, crash["suspicion_s"]!, suspicionsS),
        compareTimes(`final verdict, ${size}`, crash["verdict_s"]!, verdictsS),
        compareCounts("TCP open", lossyMinute["false_suspicions"]!, tcpOpen),
        compareCounts("TCP blocked", lossyMinute["false_suspicions"]!, tcpBlocked),
      ],
      files: { "serf.json": `${JSON.stringify(recorded, null, 2)}\n` },
    };
  },
};

async function startCluster(agents: number): Promise<SerfCluster> {
  const cluster = await SerfCluster.start(agents);
  // Each agent shuffles its probe order after its first pass through the members.
  await sleep(agents * PROBE_INTERVAL_MS);
  return cluster;
}

async function measureKills(
  { agents, kills }: Plan,
  progress: BenchContext["progress"],
): Promise<DetectionTimes[]> {
  const cluster = await startCluster(agents);
  const times: DetectionTimes[] = [];
  while (times.length < kills) {
    progress(`kill ${times.length + 1} of ${kills}`);
    await sleep(PROBE_INTERVAL_MS * Math.random());
    times.push(await cluster.crashAndRestart());
  }
  cluster.stop();
  return times;
}

/** Returns one count per minute. No agent is killed, so every suspicion is false. */
async function countFalseSuspicions(
  { agents, lossMinutes }: Plan,
  tcp: "open" | "blocked",
): Promise<number[]> {
  const cluster = await startCluster(agents);
  cluster.network.drop("udp", UDP_LOSS);
  if (tcp === "blocked") cluster.network.drop("tcp", 1);
  const counts: number[] = [];
  while (counts.length < lossMinutes) counts.push(await cluster.countSuspicions(60_000));
  cluster.stop();
  return counts;
}

async function simulate(options: string) {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-bench-"));
  try {
    const args = ["experiment", ...options.split(" "), `--runs-dir=${directory}`];
    return (await hearsayJson<ExperimentSummary>(args)).combinations[0]!.estimates;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** The value is a difference, because a ratio is undefined if Serf has no false suspicions. */
function compareCounts(label: string, predicted: MeanEstimate, counts: readonly number[]): Row {
  const real = estimateMean(counts);
  return {
    label: `false suspicions per minute, ${100 * UDP_LOSS}% UDP loss, ${label}`,
    ours: formatEstimate(predicted),
    baseline: `${formatEstimate(real)} Serf`,
    value: Math.abs(Math.round(predicted.mean) - Math.round(real.mean)),
    unit: "count",
  };
}

function compareTimes(label: string, predicted: MeanEstimate, timesS: readonly number[]): Row {
  const real = estimateMean(timesS);
  const tolerance = TOLERANCE_S / real.mean;
  return {
    label,
    ours: `${formatEstimate(predicted)} s`,
    baseline: `${formatEstimate(real)} s Serf`,
    value: predicted.mean / real.mean,
    target: predicted.mean < real.mean ? atLeast(1 - tolerance) : atMost(1 + tolerance),
  };
}
