/** Compares the results of experiments with epidemic theory. */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { predict } from "../../../lab/experiment/theory.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { mean, sum } from "../../../tools/statistics.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { LONG } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";
import { experiment, meanRounds } from "./support.ts";
import { antiEntropy } from "../../support/protocols.ts";

const ONE_WORD = "--words 1 --copies 1";

const ROUND_MODEL = {
  ...DEFAULT_SCENARIO,
  robots: 1e6,
  words: 1,
  copies: 1,
  synchronous: true,
  latencyJitterMs: 0,
};

/** Returns the slope of the least-squares line. */
function slopeOf(xs: readonly number[], ys: readonly number[]): number {
  const centered = xs.map((x) => x - mean(xs));
  return sum(centered.map((x, i) => x * ys[i]!)) / sum(centered.map((x) => x * x));
}

test.each([
  "--exchange push,pull,push-pull --loss 0,0.3 --copies 1",
  "--fanout 2,4 --loss 0.3 --copies 1,20",
  '--faults {"rules":[{"kind":"loss","rate":0.3,"carrying":"update"}]} --copies 1',
])("synchronous rounds and traffic match the prediction with %s", async (options) => {
  const { summary } = await experiment(
    `${options} --robots 1000 --words 1 --synchronous --seeds 20`,
  );
  for (const { estimates, predictions, levels } of summary.combinations) {
    const where = JSON.stringify(levels);
    expect(Math.abs(estimates.rounds!.mean / predictions.rounds! - 1), where).toBeLessThan(0.06);
    expect(Math.abs(estimates.traffic!.mean / predictions.traffic! - 1), where).toBeLessThan(0.01);
  }
});

test("the residue of rumor mongering matches the prediction", async () => {
  const { summary } = await experiment(`--protocol rumor:k=1,2 --robots 1000 ${ONE_WORD}`);
  for (const {
    estimates: { residue },
    predictions,
  } of summary.combinations)
    expect(Math.abs(residue!.mean - predictions.residue!)).toBeLessThan(residue!.margin!);
});

// Each value solves r = 1 - exp(-4 (1 - crash) r), the final size of an epidemic.
// The runs vary more as more robots crash, so the mean then needs more seeds.
test.each([
  [0, 0.98, 5],
  [0.25, 0.94, 10],
  [0.5, 0.797, 40],
])(
  "with --crash %f, forwarding once to four robots reaches %f of the survivors if it takes off",
  async (crash, expected, seeds) => {
    const cwd = tempDirectory();
    copyFileSync(
      new URL("../../../docs/examples/forward.mjs", import.meta.url),
      join(cwd, "forward.mjs"),
    );
    const { rows } = await experiment(
      `--protocol forward.mjs:fanout=4 --robots 2000 --crash ${crash} ${ONE_WORD} --seeds ${seeds}`,
      cwd,
    );
    const tookOff = rows.map((row) => Number(row["delivered"])).filter((share) => share > 0.1);
    expect(tookOff.length).toBeGreaterThan(0.75 * seeds);
    expect(Math.abs(mean(tookOff) - expected)).toBeLessThan(0.01);
  },
);

// The medians are from simulations of a million nodes that share no code with hearsay.
test.each([
  ["push", 0, 34],
  ["pull", 0, 24],
  ["push-pull", 0, 16],
  ["push", 0.3, 47],
  ["pull", 0.3, 39],
  ["push-pull", 0.3, 25],
] as const)(
  "predicts that %s with payload loss %f takes about %i rounds",
  (exchange, rate, median) => {
    const plan = { rules: [{ kind: "loss", rate, carrying: "update" }] } as const;
    const { rounds } = predict(
      { ...ROUND_MODEL, protocol: antiEntropy({ exchange }), plan },
      1,
      undefined,
    )!.values;
    expect(Math.abs(rounds! - median)).toBeLessThan(1);
  },
);

test.each<Partial<RobotScenario>>([
  { synchronous: false },
  { words: 2 },
  { robots: 10 },
  { gossipMs: 2 },
  { robotsPerProcess: 100 },
  { topology: { name: "ring", parameters: {} } },
  { protocol: { name: "flood", parameters: {}, promisesConvergence: true } },
  { plan: { rules: [{ kind: "delay", delayMs: 100 }] } },
  { plan: { rules: [{ kind: "loss", rate: 1 }] } },
  { plan: { rules: [{ kind: "crash-stop", rate: 0.3 }] } },
  {
    plan: { rules: [{ kind: "crash-stop", rate: 0.3 }] },
    protocol: { name: "rumor", parameters: {}, promisesConvergence: false },
  },
  { plan: { rules: [{ kind: "loss", rate: 0.3, untilMs: 300 }] } },
  { plan: { rules: [{ kind: "loss", rate: 0.3 }] }, faultsMs: 300 },
])("predicts nothing with %j", (change) => {
  expect(predict({ ...ROUND_MODEL, ...change }, 1, 1)).toBeUndefined();
});

test.each(["--topology grid --seeds 5", "--topology complete --seeds 60"])(
  "rounds do not jump at the size where the simulator changes its storage, with %s",
  async (options) => {
    const { summary } = await experiment(`--robots 999,1000 ${ONE_WORD} ${options}`);
    const [below, above] = summary.combinations.map(({ estimates }) => estimates.rounds!);
    expect(Math.abs(below!.mean - above!.mean)).toBeLessThan(below!.margin! + above!.margin!);
  },
);

test.each([
  ["ring", 1, [100, 400, 1600]],
  ["grid", 0.5, [400, 1600, 6400]],
])(
  "rounds on a %s grow with the size to the power of %f",
  LONG,
  async (topology, exponent, sizes) => {
    const output = await experiment(`--topology ${topology} --robots ${sizes.join()} ${ONE_WORD}`);
    expect(slopeOf(sizes.map(Math.log), meanRounds(output).map(Math.log))).toBeCloseTo(exponent, 1);
  },
);

test("each tenfold size adds the same rounds on a random regular graph", LONG, async () => {
  const output = await experiment(
    `--topology random-regular --robots 100,1000,10000 ${ONE_WORD} --seeds 40`,
  );
  const [small = NaN, medium = NaN, large = NaN] = meanRounds(output);
  expect(Math.abs((large - medium) / (medium - small) - 1)).toBeLessThan(0.2);
});

test.for([
  ["rumor", true],
  ["flood", false],
] as const)("names the formula below the table of %s: %s", async ([protocol, hasFormula]) => {
  const options = `--protocol ${protocol} --robots 100 --seeds 2 --jobs 1 --measure residue`;
  const { stdout } = await hearsayInProcess(["experiment", ...options.split(" ")], {
    cwd: tempDirectory(),
  });
  expect(/"theory" comes from.* about exp\(-traffic\)/s.test(stdout.replaceAll("\n", " "))).toBe(
    hasFormula,
  );
});
