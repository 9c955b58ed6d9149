/**
 * Compares the built-in gossipsub, simulated, with real js-libp2p nodes on the same graph and with the
 * same latencies. Run this file directly to try another setting, which records nothing:
 *
 * ```sh
 * node bench/agreement_gossipsub.ts --protocol gossipsub:D=4 --topology small-world:degree=10
 * ```
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { planSimulation } from "../lab/sweep/plan.ts";
import { scenarioOf } from "../lab/simulator/series.ts";
import { simulate } from "../lab/simulator/simulate.ts";
import { resolveSettings } from "../coordinator/settings/resolve.ts";
import { streamEndMs } from "../lib/gossip/deliveries.ts";
import { regionOf } from "../lib/gossip/network.ts";
import { buildGraph } from "../lib/gossip/topology.ts";
import { randomBelow, seededRandom } from "../lib/random.ts";
import { type GossipsubParameters, meshBounds } from "../robots/protocols/gossipsub.ts";
import { installTool } from "../tools/entries.ts";
import { median } from "../tools/statistics.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { temporaryDirectory } from "./command.ts";
import { Peer } from "./peer.ts";
import { figure, report } from "./report.ts";

const DEFAULT_SETTING = {
  protocol: "gossipsub",
  topology: "random-regular:degree=16",
  robots: 40,
  words: 40,
  wordBytes: 100,
  /** It shares no large factor with the heartbeat, so the words meet all of its phases. */
  publishEveryMs: 230,
  /** The fraction of messages that are dropped from the first word on. */
  loss: 0,
  /** Determines the graph and the latencies. */
  seed: "1",
};

type Setting = typeof DEFAULT_SETTING & {
  /** The latency of every link. By default, each pair of regions has a random one. */
  readonly latencyMs?: number;
};

const SETTINGS: Readonly<Record<string, Partial<Setting>>> = {
  "D=3": { protocol: "gossipsub:D=3:Dlo=2:Dhi=4" },
  "D=6": {},
  "D=8": { protocol: "gossipsub:D=8:Dlo=6:Dhi=12" },
  "scale-free": { topology: "scale-free:links=5", robots: 50 },
  "no flood publishing": { protocol: "gossipsub:floodPublish=false" },
};

/** Real timers and latencies are `slowdown` times as long, so that CPU time matters less. */
const SLOW_PLAN = { slowdown: 10, trialCount: 5 };
const FULL_SPEED_PLAN = { slowdown: 1, trialCount: 3 };
const QUICK_PLAN = { slowdown: 1, trialCount: 1 };

const FULL_SPEED_LATENCIES_MS = [1, 50];

const SEEDS = 21;
const REGIONS = 5;
const LATENCY_MS_MIN = 50;
const LATENCY_MS_MAX = 100;
const WARM_UP_MS = 6000;
const COOL_DOWN_MS = 3000;

/** Time for the real nodes to start and connect on a busy machine. */
const CONNECT_TIMEOUT_MS = 300_000;

/** The tolerances cover the noise of the median of five real trials on a busy machine. */
const MEASURES = [
  { key: "duplicates", name: "duplicates", unit: "", tolerance: 0.12 },
  { key: "p50Ms", name: "median latency", unit: " ms", tolerance: 0.08 },
  { key: "p99Ms", name: "99th percentile", unit: " ms", tolerance: 0.15 },
] as const;

/** The result of a trial or a seed. A percentile is null if too many deliveries are missing. */
type Figures = Readonly<Record<(typeof MEASURES)[number]["key"], number | null>>;

interface Trial extends Figures {
  /** The 99th percentile of the time for which a message that was due had to wait for the CPU. */
  readonly lagMs: number;
}

/** Everything that the real nodes and the simulator have in common. */
interface Inputs extends Setting {
  /** The graph, such as `1-2 1-3`. */
  readonly edges: string;
  /** One-way latencies from each region to each region. */
  readonly latenciesMs: readonly (readonly number[])[];
}

/** An entry of docs/results/gossipsub.json or gossipsub-cpu.json. */
export interface RecordedTrials {
  readonly label: string;
  readonly inputs: Inputs;
  readonly trials: readonly Trial[];
}

export const agreementWithGossipsub: Benchmark = {
  name: "agreement:gossipsub",
  description: "deliveries of simulated gossipsub vs. real js-libp2p",
  async run(context) {
    const settings = context.quick ? { "20 robots": { robots: 20, words: 10 } } : SETTINGS;
    const recorded = await runRealNodes(settings, SLOW_PLAN, context);
    context.progress("simulating");
    return {
      rows: rowsOf(recorded),
      files: { "gossipsub.json": `${JSON.stringify(recorded, null, 2)}\n` },
    };
  },
};

/** Shows where the prediction fails. The error depends on the machine, so it has no target. */
export const gossipsubAtFullSpeed: Benchmark = {
  name: "agreement:libp2p-cpu",
  description: "simulated gossipsub vs. js-libp2p at full speed",
  async run(context) {
    const recorded: RecordedTrials[] = [];
    // The settings run one at a time, so that they do not compete for the CPU.
    for (const latencyMs of FULL_SPEED_LATENCIES_MS) {
      const settings = { [`${latencyMs} ms`]: { latencyMs, words: 20 } };
      recorded.push(...(await runRealNodes(settings, FULL_SPEED_PLAN, context)));
    }
    context.progress("simulating");
    return {
      rows: rowsOf(recorded).map(({ target: _target, ...row }) => row),
      files: { "gossipsub-cpu.json": `${JSON.stringify(recorded, null, 2)}\n` },
    };
  },
};

/** Simulates the inputs of real trials, and compares the medians of both. */
export function compareWithSimulator({ label, inputs, trials }: RecordedTrials): Row[] {
  const simulated = simulateSeeds(inputs);
  return MEASURES.map(({ key, name, unit, tolerance }) => {
    const medianOf = (runs: readonly Figures[]) => median(runs.map((run) => run[key] ?? Infinity));
    const predicted = medianOf(simulated);
    const real = medianOf(trials);
    return {
      label: `${label}: ${name}`,
      ours: `${figure(predicted)}${unit}`,
      baseline: `${figure(real)}${unit} js-libp2p`,
      value: predicted / real,
      target: predicted < real ? atLeast(1 - tolerance) : atMost(1 + tolerance),
    };
  });
}

if (import.meta.main) {
  const setting = new Command("node bench/agreement_gossipsub.ts")
    .description("Compare simulated gossipsub with real js-libp2p nodes in one setting.")
    .option("--protocol <name>", "gossipsub with its parameters", DEFAULT_SETTING.protocol)
    .option("--topology <name|file>", "any but the complete graph", DEFAULT_SETTING.topology)
    .option("--robots <n>", "number of nodes", Number, DEFAULT_SETTING.robots)
    .option("--words <n>", "messages per trial", Number, DEFAULT_SETTING.words)
    .option("--word-bytes <n>", "size of a message, at least 8", Number, DEFAULT_SETTING.wordBytes)
    .option("--publish-every-ms <n>", "time between them", Number, DEFAULT_SETTING.publishEveryMs)
    .option("--loss <fraction>", "loss after the warm-up", Number, DEFAULT_SETTING.loss)
    .option("--seed <text>", "seed of the graph and the latencies", DEFAULT_SETTING.seed)
    .parse()
    .opts<Setting>();
  const context = { quick: false, progress: console.error };
  const recorded = await runRealNodes({ [setting.protocol]: setting }, SLOW_PLAN, context);
  console.log(report("measurement", rowsOf(recorded)));
}

/** Returns the comparisons, and a row that tells whether a busy machine has distorted them. */
function rowsOf(recorded: readonly RecordedTrials[]): Row[] {
  const lagMs = Math.max(...recorded.map(({ trials }) => median(trials.map((each) => each.lagMs))));
  const label = "wait for the CPU per real hop, 99th percentile";
  return [
    ...recorded.flatMap((each) => compareWithSimulator(each)),
    { label, ours: "–", value: lagMs, unit: "ms" },
  ];
}

/** Runs all settings at the same time, each in a process that is mostly asleep. */
async function runRealNodes(
  settings: Readonly<Record<string, Partial<Setting>>>,
  plan: typeof SLOW_PLAN,
  { quick, progress }: Pick<BenchContext, "quick" | "progress">,
): Promise<RecordedTrials[]> {
  installTool(join(import.meta.dirname, "libp2p"), "js-libp2p");
  const { slowdown, trialCount } = quick ? QUICK_PLAN : plan;
  const runs = Object.entries(settings).map(([label, setting]) => {
    const { inputs, parameters } = prepare({ ...DEFAULT_SETTING, ...setting });
    const stream = {
      everyMs: inputs.publishEveryMs,
      warmUpMs: WARM_UP_MS,
      coolDownMs: COOL_DOWN_MS,
    };
    const { robots } = inputs;
    const regions = Array.from({ length: robots }, (_, robot) => regionOf(robot, robots, REGIONS));
    const peer = new Peer("libp2p/peer.mjs", { inputs, parameters, stream, regions, slowdown });
    const timeoutMs = CONNECT_TIMEOUT_MS + slowdown * streamEndMs(stream, inputs.words);
    return { label, inputs, trials: [] as Trial[], peer, timeoutMs };
  });
  for (let trial = 1; trial <= trialCount; trial++) {
    progress(`trial ${trial} of ${trialCount}`);
    await Promise.all(
      runs.map(async ({ peer, trials, timeoutMs }) =>
        trials.push(await peer.request({ trial }, timeoutMs)),
      ),
    );
  }
  await Promise.all(runs.map(({ peer }) => peer.end()));
  return runs.map(({ label, inputs, trials }) => ({ label, inputs, trials }));
}

/** Validates a setting, and draws its graph and its symmetric latencies. */
function prepare(setting: Setting): { inputs: Inputs; parameters: object } {
  const { robots, seed, publishEveryMs } = setting;
  const { protocol, topology } = resolveSettings(
    { protocol: setting.protocol, topology: setting.topology, robots, publishEveryMs },
    "simulated",
  );
  const graph = buildGraph(topology, robots, seed);
  if (protocol.name !== "gossipsub" || graph === undefined)
    throw new Error("the benchmark needs the protocol gossipsub, and a sparse topology");
  const ends = graph.edges().map((node) => node + 1);
  const edges = ends.flatMap((end, i) => (i % 2 === 0 ? `${end}-${ends[i + 1]}` : [])).join(" ");
  const random = seededRandom(`${seed}:latencies`);
  const draw = () =>
    setting.latencyMs ?? LATENCY_MS_MIN + randomBelow(random, LATENCY_MS_MAX - LATENCY_MS_MIN + 1);
  const drawn = Array.from({ length: REGIONS }, () => Array.from({ length: REGIONS }, draw));
  const latenciesMs = drawn.map((row, a) => row.map((ms, b) => (a <= b ? ms : drawn[b]![a]!)));
  const parameters = protocol.parameters as GossipsubParameters;
  return {
    inputs: { ...setting, edges, latenciesMs },
    parameters: { ...parameters, ...meshBounds(parameters) },
  };
}

function simulateSeeds(inputs: Inputs): Figures[] {
  const { protocol, robots, words, wordBytes, publishEveryMs, loss, edges, latenciesMs } = inputs;
  using directory = temporaryDirectory();
  const topology = join(directory.path, "edges.txt");
  writeFileSync(topology, edges.replaceAll(" ", "\n").replaceAll("-", " "));
  const latency = join(directory.path, "regions.csv");
  const names = latenciesMs.map((_, region) => `region${region + 1}`);
  const rows = [["", ...names], ...latenciesMs.map((row, region) => [names[region], ...row])];
  writeFileSync(latency, rows.map((row) => row.join()).join("\n"));
  const rules = [{ kind: "loss", rate: loss, afterMs: WARM_UP_MS }];
  const { series } = planSimulation({
    protocol,
    topology,
    latency,
    words,
    chunkBytes: wordBytes,
    sources: `${Math.min(words, robots)}`,
    publishEveryMs,
    warmUpMs: WARM_UP_MS,
    coolDownMs: COOL_DOWN_MS,
    ...(loss > 0 && { faults: JSON.stringify({ rules }) }),
  });
  return Array.from(
    { length: SEEDS },
    (_, i) => simulate(scenarioOf(series, i + 1)).result!.deliveries!,
  );
}
