/**
 * Compares the rounds of real runs with those of the simulator. Both commands get the same options.
 *
 * @module
 */
import { mean } from "../tools/statistics.ts";
import { formatRounds, type GossipMeasurements } from "../lib/gossip/measurements.ts";
import { atLeast, atMost, type Benchmark, type Row } from "./benchmark.ts";
import { hearsayJson, realRun } from "./command.ts";

const FULL_PLAN = { losses: [0, 0.3, 0.6], fanouts: [1, 3], runs: 15, seeds: 200 };
const QUICK_PLAN = { losses: [0], fanouts: [3], runs: 1, seeds: 2 };

/** The means may differ by this fraction or by one round, whichever is more. */
const TOLERANCE = 0.2;

export const agreementOfProcesses = agreement(
  "processes",
  "10 processes",
  "--robots 10 --gossip-interval 250ms",
);

export const agreementOfGroups = agreement(
  "groups",
  "1,000 grouped robots",
  "--robots 1000 --robots-per-process 500 --gossip-interval 500ms",
);

function agreement(part: string, size: string, layout: string): Benchmark {
  return {
    name: `agreement:${part}`,
    description: `rounds of ${size} vs. the simulator`,
    async run({ redisUrl, quick, progress }) {
      const { losses, fanouts, runs, seeds } = quick ? QUICK_PLAN : FULL_PLAN;
      const rows: Row[] = [];
      for (const loss of losses) {
        for (const fanout of fanouts) {
          const label = `${size}, loss ${loss}, fanout ${fanout}`;
          const options =
            `${layout} --loss ${loss} --fanout ${fanout} --words 79 --quiet-period 0`.split(" ");
          const { measurements } = await hearsayJson<{ measurements: GossipMeasurements }>([
            "sim",
            ...options,
            `--seeds=${seeds}`,
          ]);
          const simulated = measurements.all!.rounds;
          const results = [];
          for (let seed = 1; seed <= runs; seed++) {
            progress(`${label}, run ${seed}`);
            results.push(await realRun(redisUrl, [...options, "--wait-for-all", `--seed=${seed}`]));
          }
          const real = mean(results.map((result) => result.measurements!.all!.rounds));
          const overloaded = results.filter(({ overload }) => overload !== null).length;
          const tolerance = Math.max(TOLERANCE, 1 / simulated);
          rows.push({
            label,
            ours: `${formatRounds(real)} rounds${overloaded > 0 ? `, ${overloaded} overloaded` : ""}`,
            baseline: `${formatRounds(simulated)} simulated`,
            value: real / simulated,
            target:
              real < simulated
                ? atLeast(Math.ceil(100 - 100 * tolerance) / 100)
                : atMost(Math.floor(100 + 100 * tolerance) / 100),
          });
        }
      }
      return { rows };
    },
  };
}
