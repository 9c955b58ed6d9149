/**
 * Compares the built-in SWIM, simulated with Serf's settings, with real Serf agents on loopback. Each
 * agent's log tells when it suspects a member, and when it declares that member dead.
 *
 * @module
 */
import { formatEstimate, type MeanEstimate } from "../lab/charts/summary.ts";
import { estimateMean } from "../lab/experiment/estimates.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { simulateExperiment } from "./command.ts";
import { Network, NO_FIREWALL } from "./mesh/network.ts";
import {
  type DetectionTimes,
  isSerfInstalled,
  NO_SERF,
  SerfCluster,
  type SerfProfile,
} from "./mesh/serf_cluster.ts";

/** A cluster in which one agent at a time is killed. */
interface KillPlan {
  readonly agents: number;
  readonly profile: SerfProfile;
  readonly killCount: number;
}

interface Plan extends KillPlan {
  readonly smallClusters: readonly KillPlan[];
  readonly crashSeeds: number;
  readonly lossMinutes: number;
  readonly lossSeeds: number;
}

const FULL_PLAN: Plan = {
  agents: 32,
  profile: "lan",
  killCount: 30,
  smallClusters: [
    { agents: 5, profile: "lan", killCount: 30 },
    { agents: 8, profile: "wan", killCount: 10 },
  ],
  crashSeeds: 300,
  lossMinutes: 6,
  lossSeeds: 20,
};
const QUICK_PLAN: Plan = {
  agents: 5,
  profile: "lan",
  killCount: 2,
  smallClusters: [],
  crashSeeds: 2,
  lossMinutes: 1,
  lossSeeds: 2,
};

const UDP_LOSS = 0.2;

/** The mean of 30 kills has a standard error of about 0.2 s. Timers, not the CPU, set these times. */
const TOLERANCE_S = 0.6;

/** With the WAN profile, all timers are longer, and the mean of ten kills is less certain. */
const WAN_VERDICT_TOLERANCE = 0.1;

const PROBE_INTERVAL_MS: Record<SerfProfile, number> = { lan: 1000, wan: 5000 };

/** The options that model each profile. The crash falls at a random point of a probe interval. */
const PROFILE_OPTIONS: Record<SerfProfile, string> = {
  lan: "--protocol swim --crash-at 1s..2s --gossip-interval 50ms",
  wan: "--protocol swim:probeMs=5000:timeoutMs=3000:suspicionMult=6:spreadMs=500:fanout=4:rounds=3000 --crash-at 5s..10s",
};

/** The detection of each kill in one cluster, on a network without loss. */
interface RecordedKills {
  readonly agents: number;
  readonly profile: SerfProfile;
  readonly kills: readonly DetectionTimes[];
}

/** The contents of docs/results/serf.json. */
export interface RecordedSerf {
  readonly agents: number;
  /** The detection of each kill, on a network without loss. */
  readonly kills: readonly DetectionTimes[];
  /** The fraction of UDP packets that were dropped while false suspicions were counted. */
  readonly loss: number;
  readonly falseSuspicionsPerMinute: Readonly<Record<"tcpOpen" | "tcpBlocked", readonly number[]>>;
  readonly smallClusters: readonly RecordedKills[];
}

export const agreementWithSerf: Benchmark = {
  name: "agreement:serf",
  description: "failure detection of simulated SWIM vs. real Serf",
  async run({ quick, progress }) {
    if (!isSerfInstalled() || !Network.canDrop()) {
      const skipReason = isSerfInstalled() ? NO_FIREWALL : NO_SERF;
      return { rows: [{ label: "detection", ours: "", value: NaN, unit: "s", skipReason }] };
    }
    const plan = quick ? QUICK_PLAN : FULL_PLAN;
    progress("starting agents");
    const [{ agents, kills }, tcpOpen, tcpBlocked, smallClusters] = await Promise.all([
      measureKills(plan, progress),
      countFalseSuspicions(plan, "open"),
      countFalseSuspicions(plan, "blocked"),
      Promise.all(plan.smallClusters.map((cluster) => measureKills(cluster, progress))),
    ]);
    const falseSuspicionsPerMinute = { tcpOpen, tcpBlocked };
    const recorded: RecordedSerf = {
      agents,
      kills,
      loss: UDP_LOSS,
      falseSuspicionsPerMinute,
      smallClusters,
    };
    progress("simulating");
    return {
      rows: await compare(recorded, plan),
      files: { "serf.json": `${JSON.stringify(recorded, null, 2)}\n` },
    };
  },
};

/** Returns the options of the experiment that predicts the detection of one crash in a cluster. */
export function crashOptions(agents: number, profile: SerfProfile): string {
  return `${PROFILE_OPTIONS[profile]} --robots ${agents} --crash ${1 / agents}`;
}

/** Simulates each recorded setting, and returns the rows that compare the two. */
async function compare(recorded: RecordedSerf, { crashSeeds, lossSeeds }: Plan): Promise<Row[]> {
  const rows: Row[] = [];
  const clusters: RecordedKills[] = [{ ...recorded, profile: "lan" }, ...recorded.smallClusters];
  for (const { agents, profile, kills } of clusters) {
    const crash = await simulate(`${crashOptions(agents, profile)} --seeds ${crashSeeds}`);
    const setting = `${agents} agents, ${profile.toUpperCase()}, ${kills.length} kills`;
    const suspicion = estimateMean(kills.map(({ suspicionS }) => suspicionS));
    const verdict = estimateMean(kills.map(({ verdictS }) => verdictS));
    const isLan = profile === "lan";
    rows.push(
      compareTimes(
        `first suspicion, ${setting}`,
        crash["suspicion_s"]!,
        suspicion,
        isLan ? TOLERANCE_S : undefined,
      ),
      compareTimes(
        `final verdict, ${setting}`,
        crash["verdict_s"]!,
        verdict,
        isLan ? TOLERANCE_S : WAN_VERDICT_TOLERANCE * verdict.mean,
      ),
    );
  }
  const lossyMinute = await simulate(
    `--protocol swim:rounds=1200 --robots ${recorded.agents} --gossip-interval 50ms --loss ${recorded.loss} --seeds ${lossSeeds}`,
  );
  const { tcpOpen, tcpBlocked } = recorded.falseSuspicionsPerMinute;
  return [
    ...rows,
    compareCounts("TCP open", lossyMinute["false_suspicions"]!, tcpOpen),
    compareCounts("TCP blocked", lossyMinute["false_suspicions"]!, tcpBlocked),
  ];
}

async function startCluster({ agents, profile }: KillPlan): Promise<SerfCluster> {
  const cluster = await SerfCluster.start(agents, profile);
  // Each agent shuffles its probe order after its first pass through the members.
  await sleep(agents * PROBE_INTERVAL_MS[profile]);
  return cluster;
}

async function measureKills(
  plan: KillPlan,
  progress: BenchContext["progress"],
): Promise<RecordedKills> {
  const { agents, profile, killCount } = plan;
  const cluster = await startCluster(plan);
  const kills: DetectionTimes[] = [];
  while (kills.length < killCount) {
    progress(`kill ${kills.length + 1} of ${killCount} among ${agents} agents`);
    await sleep(PROBE_INTERVAL_MS[profile] * Math.random());
    kills.push(await cluster.crashAndRestart());
  }
  cluster.stop();
  return { agents, profile, kills };
}

/** Returns one count per minute. No agent is killed, so every suspicion is false. */
async function countFalseSuspicions(plan: Plan, tcp: "open" | "blocked"): Promise<number[]> {
  const cluster = await startCluster(plan);
  cluster.network.drop("udp", UDP_LOSS);
  if (tcp === "blocked") cluster.network.drop("tcp", 1);
  const counts: number[] = [];
  while (counts.length < plan.lossMinutes) counts.push(await cluster.countSuspicions(60_000));
  cluster.stop();
  return counts;
}

function simulate(options: string) {
  return simulateExperiment(options.split(" "));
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

/** The row has a target only if there is a tolerance. */
function compareTimes(
  label: string,
  predicted: MeanEstimate,
  real: Omit<MeanEstimate, "sample">,
  toleranceS: number | undefined,
): Row {
  const row = {
    label,
    ours: `${formatEstimate(predicted)} s`,
    baseline: `${formatEstimate(real)} s Serf`,
    value: predicted.mean / real.mean,
  };
  if (toleranceS === undefined) return row;
  const tolerance = toleranceS / real.mean;
  return { ...row, target: row.value < 1 ? atLeast(1 - tolerance) : atMost(1 + tolerance) };
}
