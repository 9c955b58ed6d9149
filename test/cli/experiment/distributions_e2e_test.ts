/** Tests the percentiles and cumulative charts of an experiment against its CSV file. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { summaryLines } from "../../../cli/experiment/report.ts";
import { chartFigure } from "../../../lab/charts/charts.ts";
import { percentilesOf, runExperiment } from "../../../lab/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { experiment, recount } from "./support.ts";

/** A run times out without `spread` if its draw is above `limit`. */
const SKEWED = `export default {
  parameters: { rounds: 1, limit: 1 },
  start(robot) {
    const draw = robot.random();
    return { report: () => draw };
  },
  observe: (_, { limit }) => (reports) => {
    const draw = reports.get(1);
    const done = draw < limit;
    return { wait_ms: draw < 0.8 ? 137 : 911, spread: done ? 1 / (1 - draw) : undefined, done };
  },
};`;

function directoryWith(protocol: string): string {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "mine.mjs"), protocol);
  return cwd;
}

test("every display has the percentiles of all runs, also after resuming with other workers", async () => {
  const cwd = directoryWith(SKEWED);
  const options = "--protocol mine.mjs --robots 2 --measure wait_ms";
  await experiment(`${options} --seeds 100..150 --jobs 2`, cwd);
  const { summary, rows } = await experiment(`${options} --seeds 333 --jobs 1`, cwd);
  const { distributions } = summary.combinations[0]!;
  expect(distributions["wait_ms"]).toMatchObject({ median: 137, p95: 911, p99: 911, runs: 333 });
  const { cumulative, ...spread } = distributions["spread"]!;
  const [median, p95, p99] = [50, 95, 99].map((percent) => recount(rows, "spread", percent));
  expect(spread).toEqual({ median, p95, p99, runs: 333, runsWithoutValue: 0 });
  expect(summaryLines(summary, {}).join("\n")).toMatch(
    /wait_ms +median +p95 +p99.*\n.* 137 +911 +911/,
  );
  expect(readFileSync(join(cwd, "out.html"), "utf8")).toContain("137 / 911 / 911");

  for (const [limit, count] of cumulative)
    expect(rows.filter((row) => Number(row["spread"]) <= limit)).toHaveLength(count);
  expect(cumulative.length).toBeLessThan(110);
  expect(cumulative.slice(-3).map(([, count]) => count)).toEqual([331, 332, 333]);
  const share = rows.filter((row) => row["wait_ms"] === "137").length / 333;
  expect(chartFigure(summary, "distribution", {}).panels[0]!.marks[0]!.points).toEqual([
    [137, 0],
    [137, share],
    [911, share],
    [911, 1],
  ]);

  const protocol = `${join(cwd, "mine.mjs")}:limit=`;
  const runs = await runExperiment({
    protocol: [`${protocol}1`, `${protocol}0`],
    robots: 2,
    seeds: 333,
    jobs: 1,
  });
  expect(percentilesOf(runs).map(({ values }) => values["spread"])).toEqual([spread, undefined]);
});

test.for([
  [1, 0],
  [2, 1],
  [19, 1],
  [20, 2],
  [99, 2],
  [100, 3],
])("%i runs support %i percentiles", async ([seeds, count]) => {
  const options = `--protocol mine.mjs --robots 2 --jobs 1 --seeds ${seeds}`;
  const { summary, rows } = await experiment(options, directoryWith(SKEWED));
  const { median, p95, p99 } = summary.combinations[0]!.distributions["spread"]!;
  expect([median, p95, p99]).toEqual(
    [50, 95, 99].map((percent, i) => (i < count! ? recount(rows, "spread", percent) : null)),
  );
  const kinds = (["median", "p95", "p99"] as const).map(
    (statistic) =>
      chartFigure(summary, "measurement", { measure: "spread", statistic }).panels[0]!.marks[0]!
        .kind,
  );
  expect(kinds).toEqual([0, 1, 2].map((i) => (i < count! ? "simulated" : "missing")));
});

test("runs that timed out rank last without a value, and mark the percentiles with one", async () => {
  const { summary, rows } = await experiment(
    "--protocol mine.mjs:limit=0.8 --robots 2 --jobs 1 --seeds 100 --measure spread",
    directoryWith(SKEWED),
  );
  const late = rows.filter(({ status }) => status === "timed-out").length;
  expect(summary.combinations[0]!.distributions).toMatchObject({
    spread: { median: recount(rows, "spread", 50), p95: null, p99: null, runsWithoutValue: late },
    time_ms: { p99: 100, runsCutOff: late },
  });
  const { panels, notes } = chartFigure(summary, "distribution", {});
  expect(panels[0]!.marks[0]!.points.at(-1)![1]).toBe((100 - late) / 100);
  expect(notes.join()).toContain("ends below 100%");
  expect(summaryLines(summary, {}).join(" ")).toMatch(/\d +- +- .*without a value rank last/);
  expect(summaryLines({ ...summary, measure: "time_ms" }, {}).join()).toMatch(/≥ 100 +≥ 100/);

  const empty = chartFigure(summary, "measurement", { statistic: "p95" });
  expect(empty.panels[0]!.marks).toMatchObject([
    { kind: "missing", label: "empty" },
    { kind: "run-dots" },
  ]);
  expect(empty.notes.join()).toContain("without a value rank last");
  expect(empty.notes.join()).not.toMatch(/0\/N|mean/);
  const bound = chartFigure(summary, "measurement", { measure: "time_ms", statistic: "p99" });
  expect(bound.panels[0]!.marks[0]).toMatchObject({ label: "≥ 100", isPartial: true });
  expect(bound.notes.join()).toContain("lower bounds (≥)");
  expect(bound.notes.join()).not.toContain("mean");
});

test("a latency that some runs never reach has a median, but no mean", async () => {
  const { summary, rows } = await experiment(
    "--protocol flood --robots 2 --publish-every 1s --words 1 --loss 0.2 --seeds 40 --jobs 1",
  );
  const { estimates, distributions } = summary.combinations[0]!;
  expect(estimates.p99_latency_ms).toBeUndefined();
  expect(distributions.p99_latency_ms).toMatchObject({
    median: recount(rows, "p99_latency_ms", 50)!,
    p95: null,
  });
  const view = { measure: "p99_latency_ms", statistic: "median" } as const;
  expect(chartFigure(summary, "measurement", view).panels[0]!.marks).toMatchObject([
    { points: [[0, recount(rows, "p99_latency_ms", 50)]] },
  ]);
});

test.for(["p99", "p99_time_ms"])(
  "refuses --measure %s, and says where percentiles are",
  async (name) => {
    await expect(experiment(`--measure ${name}`)).rejects.toThrow(
      /p99 over runs, name the measurement: the table .* the page charts them under Statistic/,
    );
  },
);

/** Each robot reports its number times the round, which the observer lists in descending order. */
function arrayProtocol(result: string): string {
  return `export default {
    parameters: { rounds: 2 },
    start: (robot) => ({ report: () => robot.id }),
    observe: () => (reports, round) => {
      const load = [...reports.values()].map((id) => id * round).reverse();
      return ${result};
    },
  };`;
}

test("an array becomes its percentiles and maximum, and a chart of all runs' elements", async () => {
  const cwd = directoryWith(
    arrayProtocol("{ load: round > 0 ? Float64Array.from(load) : undefined, none: [] }"),
  );
  const options = "--protocol mine.mjs --robots 3,1000 --seeds 2 --jobs 1";
  const { summary, rows } = await experiment(options, cwd);
  expect(summary.observedNames!.filter((name) => name.startsWith("load"))).toEqual([
    "load_p50",
    "load_p95",
    "load_p99",
    "load_max",
  ]);
  expect([rows[0], rows[2]]).toMatchObject([
    { load_p50: "4", load_p95: "", load_p99: "", load_max: "6", none_max: "" },
    { load_p50: "1000", load_p95: "1900", load_p99: "1980", load_max: "2000" },
  ]);
  const [few, many] = summary.combinations.map(({ observed }) => observed!.arrays!);
  expect(few).toEqual({
    load: {
      runs: 2,
      cumulative: [
        [2, 2],
        [4, 4],
        [6, 6],
      ],
    },
  });
  // Both runs have each even number once.
  for (const [value, count] of many!["load"]!.cumulative) expect(count).toBe(value);
  expect(many!["load"]!.cumulative.length).toBeLessThan(120);
  expect(chartFigure(summary, "array-load", {}).panels[0]!.marks[1]!.points.at(-1)).toEqual([
    2000, 1,
  ]);
  expect(readFileSync(join(cwd, "out.html"), "utf8").match(/<section id="array-\w+/g)).toEqual([
    '<section id="array-load',
  ]);
  expect((await experiment(options, cwd)).summary).toEqual(summary);

  await hearsayInProcess("sim --protocol mine.mjs --robots 3 --report run.html".split(" "), {
    cwd,
  });
  expect(readFileSync(join(cwd, "run.html"), "utf8")).toContain("load: between 2 and 6");
});

test("an array that the last round lacks has no values", async () => {
  const cwd = directoryWith(arrayProtocol("round < 2 ? { load } : {}"));
  const { summary, rows } = await experiment("--protocol mine.mjs --seeds 1", cwd);
  expect(rows).toMatchObject([{ status: "measured", load_max: "" }]);
  expect(summary.combinations[0]!.observed!.arrays).toBeUndefined();
});

test.for([
  ["{ load: [1, undefined] }", "load[1] must be a finite number, got undefined"],
  ["{ load: [NaN] }", "load[0] must be a finite number, got NaN"],
  ['{ load: ["1"] }', 'load[0] must be a finite number, got "1"'],
  ["{ load: new Array(2e7) }", "load can have 10,000,000 elements"],
  ["{ load, load_max: 1 }", "load_max is taken by a figure of the array load"],
  ["{ load_p95: 1, load }", "load_p95 is taken by a figure of the array load"],
  ["{ load: round ? load : 1 }", "round 1: load is an array, but was a single value"],
  ["{ load: round ? 1 : load }", "round 1: load must be an array"],
  ["{ toString: load }", "toString is a property of every object"],
  ["{ protocol: load }", "protocol_p50 is reserved"],
  ['Object.fromEntries([..."abcdefghi"].map((name) => [name, load]))', "more than 32 names"],
])("refuses the result %s", async ([result, error]) => {
  const cwd = directoryWith(arrayProtocol(result!));
  expect(await hearsayInProcess(["sim", "--protocol", "mine.mjs"], { cwd })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(error!),
  });
});
