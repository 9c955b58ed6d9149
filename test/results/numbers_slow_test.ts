/** Tests that an answer or a mean is about the robots and runs that it claims to be about. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { runExperiment } from "../../lab/mod.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { tempDirectory } from "../support/hearsay.ts";

/** Writes a protocol whose observer knows whether r1 has drawn a number below `chance`. */
function protocolWith(chance: number, result: string): string {
  const path = join(tempDirectory(), "mine.mjs");
  writeFileSync(
    path,
    `export default {
      parameters: { rounds: 10 },
      start(robot) {
        const isChosen = robot.random() < ${chance};
        return { report: () => isChosen };
      },
      observe: () => (reports, round) => { const chosen = reports.get(1); return ${result}; },
    };`,
  );
  return path;
}

async function json(line: string) {
  const { stdout } = await hearsayInProcess([...line.split(" "), "--json"], {
    cwd: tempDirectory(),
  });
  return JSON.parse(stdout);
}

test("the answer of a sweep is that of most seeds, with their number", async () => {
  const protocol = protocolWith(0.2, "{ chosen, answer: chosen ? 'Agreed' : 'Split' }");
  const rows = await runExperiment({ protocol, seeds: 60 });
  const { seed } = rows.find(({ values }) => values["chosen"])!;
  const split = rows.filter((row) => row.seed >= seed && !row.values["chosen"]).length;
  const { answer } = await json(`sim --protocol ${protocol} --seeds ${seed}..60`);
  expect(answer).toBe(`In ${split} of ${61 - seed} runs: Split`);
});

test("the means of a sweep and an experiment leave out violated runs, and say how many", async () => {
  const protocol = protocolWith(
    0.5,
    "{ cost: 10 * round, violation: round === 1 && chosen && 'bad' }",
  );
  const sweep = await json(`sim --protocol ${protocol} --seeds 10 --no-shrink`);
  const experiment = await json(`experiment --protocol ${protocol} --seeds 10`);
  const [{ estimates, statuses, observed }] = experiment.combinations;
  const runs = 10 - sweep.failures;
  expect([runs > 0 && runs < 10, statuses.violated]).toEqual([true, sweep.failures]);
  expect(sweep.observation).toMatchObject({ values: { cost: 100 }, totals: { rounds: 10 } });
  expect(estimates).toMatchObject({ cost: { mean: 100, runs }, rounds: { mean: 10, runs } });
  expect(observed.curves.cost.mean[0]).toEqual([0, 0, runs, 0]);
  const fact = `the means leave out ${sweep.failures} runs with a violation`;
  for (const { caveats } of [sweep, experiment])
    expect(caveats).toContainEqual({ code: "means", fact, advice: null });
});

test.for([1, 2, 3, 4])(
  "the answer and the coverage count the same robots (seed %i)",
  async (seed) => {
    const { answer, measurements, diedOut } = await json(
      `sim --protocol rumor:k=1 --robots 50 --kill-every 200ms --seed ${seed}`,
    );
    const reached = Math.round(50 * (1 - measurements.residue));
    const forgot = reached - diedOut.robotsComplete;
    expect(answer).toContain(`${reached} of 50 robots`);
    expect(Number(/(\d+) lost it in a restart/.exec(answer)?.[1] ?? 0)).toBe(forgot);
  },
);

test("a fault that fires in only some seeds leaves an experiment conclusive, and those runs in the means", async () => {
  const out = join(tempDirectory(), "e.csv");
  const { status, combinations } = await json(`experiment --loss 0.01 --out ${out}`);
  expect([status, combinations[0].estimates.rounds.runs]).toEqual(["passed", 10]);
  expect(readFileSync(out, "utf8")).toMatch(/,converged,inconclusive,/);
});
