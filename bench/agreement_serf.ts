/**
 * Compares the built-in SWIM, simulated with its defaults, with real Serf agents on loopback. Each
 * agent's log tells when it suspects a killed member, and when it declares that member dead.
 *
 * @module
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ExperimentSummary, MeanEstimate } from "../lab/charts/summary.ts";
import { estimateMean } from "../lab/experiment/estimates.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { atLeast, atMost, type Benchmark, type Row } from "./benchmark.ts";
import { hearsayJson } from "./command.ts";
import { type DetectionTimes, isSerfInstalled, NO_SERF, SerfCluster } from "./mesh/serf_cluster.ts";

const FULL_PLAN = { agents: 32, kills: 30, seeds: 300 };
const QUICK_PLAN = { agents: 5, kills: 2, seeds: 2 };

/** The mean of 30 kills has a standard error of about 0.2 s. Timers, not the CPU, set these times. */
const TOLERANCE_S = 0.6;

const PROBE_INTERVAL_MS = 1000;

export const agreementWithSerf: Benchmark = {
  name: "agreement:serf",
  description: "failure detection of simulated SWIM vs. real Serf",
  page: "serf.md",
  async run({ quick, progress }) {
    if (!isSerfInstalled())
      return {
        rows: [{ label: "detection", ours: "", value: NaN, unit: "s", skipReason: NO_SERF }],
      };
    const { agents, kills, seeds } = quick ? QUICK_PLAN : FULL_PLAN;
    progress("simulating");
    const { estimates } = (await simulate(agents, seeds)).combinations[0]!;
    progress("starting agents");
    const cluster = await SerfCluster.start(agents);
    // Each agent shuffles its probe order after its first pass through the members.
    await sleep(agents * PROBE_INTERVAL_MS);
    const times: DetectionTimes[] = [];
    while (times.length < kills) {
      progress(`kill ${times.length + 1} of ${kills}`);
      await sleep(PROBE_INTERVAL_MS * Math.random());
      times.push(await cluster.crashAndRestart());
    }
    cluster.stop();
    const size = `${agents} agents, ${kills} kills`;
    const suspicionsS = times.map(({ suspicionS }) => suspicionS);
    const verdictsS = times.map(({ verdictS }) => verdictS);
    return {
      rows: [
        compare(`first suspicion, ${size}`, estimates["suspicion_s"]!, suspicionsS),
        compare(`final verdict, ${size}`, estimates["verdict_s"]!, verdictsS),
      ],
    };
  },
};

async function simulate(robots: number, seeds: number): Promise<ExperimentSummary> {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-bench-"));
  const options = `--protocol swim --robots ${robots} --crash ${1 / robots} --crash-at 1s --gossip-interval 50ms --seeds ${seeds}`;
  try {
    return await hearsayJson(["experiment", ...options.split(" "), `--runs-dir=${directory}`]);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

function compare(label: string, predicted: MeanEstimate, timesS: readonly number[]): Row {
  const real = estimateMean(timesS);
  const tolerance = TOLERANCE_S / real.mean;
  return {
    label,
    ours: formatSeconds(predicted),
    baseline: `${formatSeconds(real)} Serf`,
    value: predicted.mean / real.mean,
    target: predicted.mean < real.mean ? atLeast(1 - tolerance) : atMost(1 + tolerance),
  };
}

function formatSeconds({ mean, margin }: Pick<MeanEstimate, "mean" | "margin">): string {
  return `${mean.toFixed(2)} ± ${margin!.toFixed(2)} s`;
}
