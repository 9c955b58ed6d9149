/**
 * Made-up summaries of experiments, in the shapes that the charts must handle.
 *
 * @module
 */
import type {
  CombinationSummary,
  ExperimentSummary,
  MeanEstimate,
} from "../../../lab/charts/summary.ts";

type Result = Omit<CombinationSummary, "levels">;

/** Returns an estimate whose sample has one run at 80% of the mean, and one at 120%. */
function estimate(runs: number, mean: number, margin: number | null): MeanEstimate {
  const interval = margin === null ? null : ([Math.max(0, mean - margin), mean + margin] as const);
  return { runs, mean, margin, interval, sample: [0.8 * mean, 1.2 * mean] };
}

/** Returns the result of 20 simulated runs. */
function result(rounds: number, converged = 20, margin: number | null = rounds / 10): Result {
  const scaled = (factor: number) =>
    estimate(converged, factor * rounds, margin && factor * margin);
  const ranked = (factor: number) => ({
    median: converged < 10 ? null : factor * rounds,
    p95: converged < 19 ? null : factor * rounds,
    p99: null,
    runs: 20,
    runsWithoutValue: 20 - converged,
    cumulative: [
      [0.8 * factor * rounds, 1],
      [factor * rounds, converged],
    ] as const,
  });
  return {
    mode: "simulated",
    runs: 20,
    statuses: { converged, "died-out": 20 - converged, disconnected: 0, "timed-out": 0, failed: 0 },
    runsOverloaded: 0,
    estimates:
      converged === 0
        ? {}
        : {
            rounds: scaled(1),
            time_ms: scaled(100),
            messages_per_robot: scaled(2),
            bytes_per_robot: scaled(90),
          },
    distributions: converged === 0 ? {} : { rounds: ranked(1), time_ms: ranked(100) },
    costPeriod: "to-converge",
    predictions: {},
    coverageSampleMs: [[], [20 * rounds, 30 * rounds]],
    coverage: [0.01, 0.1, 0.5, 0.9, 1].map((fraction, i) => [
      20 * (i + 1) * rounds,
      converged === 0 ? fraction / 2 : fraction,
    ]),
  };
}

/** Builds a summary from comma-separated levels. `resultsOf` gets the index of each factor's level. */
function summaryOf(
  options: Record<string, string>,
  resultsOf: (...indexes: number[]) => Result[],
): ExperimentSummary {
  const factors = Object.entries(options).map(([name, list]) => {
    const levels = list.split(",");
    const numbers = levels.map(Number);
    return { name, levels, ...(!numbers.includes(NaN) && { numbers }) };
  });
  const product = factors.reduce<number[][]>(
    (all, { levels }) => all.flatMap((indexes) => levels.map((_, i) => [...indexes, i])),
    [[]],
  );
  return {
    status: "passed",
    answer: "20 of 20 runs converged",
    caveats: [],
    command: "hearsay experiment --seeds 20",
    settings: ["1 word", "interval 100ms"],
    targetCoverage: 1,
    hasPermanentCrashes: false,
    measure: "rounds",
    factors,
    combinations: product.flatMap((indexes) => {
      const levels = Object.fromEntries(
        factors.map((factor, i) => [factor.name, factor.levels[indexes[i]!]!]),
      );
      return resultsOf(...indexes).map((each) => ({ ...each, levels }));
    }),
    warnings: ["Some runs died out."],
    theoryNotes: ["The prediction is Pittel's."],
  };
}

const HOSTILE_LEVEL = `"><img src=x><!--&nbsp;\u00a0\u0001$&`;

const TWELVE = "1,2,3,4,5,6,7,8,9,10,11,12";
const DIRECTORY = "/home/someone/research/gossip/data/published/edge_lists";

export const SUMMARIES = {
  sizes: summaryOf(
    { loss: "0,0.3", robots: "100,1000,10000", topology: "complete,ring" },
    (loss, size, ring) => [
      {
        ...result((1 + loss) * (ring ? 50 * 10 ** size : 7 + 3 * size)),
        predictions: ring || loss ? {} : { rounds: 8 + 3 * size },
      },
    ],
  ),
  dyingOut: summaryOf(
    { protocol: "anti-entropy,flood,rumor,plumtree", loss: "0,0.2,0.4" },
    (protocol, loss) => [
      result(
        12 - 2 * protocol + loss,
        [
          [20, 20, 20],
          [20, 17, 0],
          [3, 0, 0],
          [20, 20, 9],
        ][protocol]![loss],
      ),
    ],
  ),
  residue: {
    ...summaryOf({ k: "1,2,3,4,5" }, (i) => {
      const traffic = estimate(20, 2 + 1.5 * i, 0.1);
      const mean = [0.1, 0.03, 0.006, 0.001, 0][i]!;
      const residue = estimate(20, mean, mean && 0.00099);
      return [
        {
          ...result(10 + i, 0),
          estimates: { traffic, residue },
          predictions: { residue: Math.exp(-traffic.mean) },
        },
      ];
    }),
    measure: "residue",
  },
  real: summaryOf({ robots: "10,30,100" }, (i) => [
    result(5 + i),
    { ...result(5 + 2 * i), mode: "real", runsOverloaded: i === 2 ? 3 : 0 },
  ]),
  noFactors: summaryOf({}, () => [{ ...result(9, 1, null), runs: 1, predictions: { rounds: 8 } }]),
  categorical: summaryOf(
    {
      topology: `${DIRECTORY}/a/edges.txt,${DIRECTORY}/b/edges.txt,${HOSTILE_LEVEL}`,
      "kill-every": "none,1s,200ms",
      protocol: "flood,</script>",
    },
    (a, b, c) => [result(5 + a + 2 * b + c)],
  ),
  manyLevels: summaryOf({ fanout: "1,2", k: TWELVE }, (a, b) => [result(3 + b + 20 / (a + 1))]),
  interrupted: summaryOf(
    { robots: "400,100,200", fanout: "1,2", loss: "0,0.1", exchange: "push,pull" },
    (a, b, c, d) => (a + b > 2 ? [] : [result(9 + a - b + c + 2 * d)]),
  ),
  noneConverged: summaryOf({ loss: "0,0.5" }, () => [result(5, 0)]),
  empty: summaryOf({ loss: "0,0.5" }, () => []),
} satisfies Record<string, ExperimentSummary>;
