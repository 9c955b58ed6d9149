/** Tests what the tables and charts of an experiment say about runs, reliability and costs. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { expect, test } from "vitest";

import { chartSvg } from "../../../lab/charts/charts.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { argumentsFor, experiment } from "./support.ts";

/** Runs an experiment with one word, and returns all of its displays. */
async function displays(given: string) {
  const cwd = tempDirectory();
  const options = `${given} --words 1 --copies 1 --jobs 1`;
  const output = await experiment(options, cwd);
  const { stdout: table } = await hearsayInProcess(argumentsFor(options).slice(0, -1), { cwd });
  expect(table).not.toMatch(/.{81}/);
  const { document } = parseHTML("<html></html>");
  return {
    ...output,
    table,
    page: readFileSync(join(cwd, "out.html"), "utf8"),
    measurement: chartSvg(output.summary, "measurement", document),
    coverage: output.summary.observedNames ? "" : chartSvg(output.summary, "coverage", document),
    cost: chartSvg(output.summary, "cost", document),
  };
}

test("every display has the Wilson interval for reaching every robot", async () => {
  const { summary, table, page, measurement } = await displays(
    "--protocol flood --robots 2 --loss 0,1,0.5 --measure reached_all",
  );
  for (const text of [table, page, measurement]) {
    expect(text).toContain("1.00 [0.72, 1.00]");
    expect(text).toContain("0.00 [0.00, 0.28]");
  }
  // By definition, the observed fraction is 1.96 standard errors away from each end.
  const { mean, interval } = summary.combinations[2]!.estimates.reached_all!;
  const scores = interval!.map((p) => (p - mean) / Math.sqrt((p * (1 - p)) / 10));
  expect(scores).toEqual([expect.closeTo(-1.96, 3), expect.closeTo(1.96, 3)]);
});

test("every display has the Wilson interval for a boolean, but not for a number that is always 0", async () => {
  const file = join(tempDirectory(), "outcome.mjs");
  writeFileSync(
    file,
    `export default {
      parameters: { rounds: 1, splits: 0 },
      start: () => ({ report: () => 0 }),
      observe: (_, { splits }) => () => ({ hasSplit: false, splits }),
    };`,
  );
  const { summary, table, page, measurement } = await displays(
    `--protocol ${file}:splits=0,2 --robots 2 --measure hasSplit`,
  );
  for (const text of [table, page, measurement]) {
    expect(text).toContain("0.00 [0.00, 0.28]");
    expect(text).toContain("Wilson");
  }
  expect(measurement).not.toContain("cut off");
  expect(summary.combinations.map(({ estimates }) => estimates["splits"]!.interval)).toEqual([
    [0, 0],
    [2, 2],
  ]);
});

test("a fraction that is 0 or 1 in every run is not taken for a boolean", async () => {
  const { summary } = await displays("--protocol flood --robots 2");
  const { delivered, residue, reached_all } = summary.combinations[0]!.estimates;
  expect([delivered!.interval, residue!.interval]).toEqual([
    [1, 1],
    [0, 0],
  ]);
  expect(reached_all!.interval).toEqual([expect.closeTo(0.722, 3), 1]);
});

test("no display of a stream averages only the runs that reached a percentile", async () => {
  const { rows, table, page, measurement, coverage, cost } = await displays(
    "--protocol flood --robots 2 --publish-every 1s --loss 0,0.5 --latency 30ms",
  );
  const missed = rows.filter((row) => row["p99_latency_ms"] === "Inf").length;
  expect(missed).toBeGreaterThan(0);
  expect(missed).toBeLessThan(10);
  for (const text of [table, page, measurement, cost]) {
    expect(text).toMatch(/[ >]30(?![\d.]| ±)/);
    expect(text).toContain(`∞ in ${missed}/10`);
  }
  expect(coverage).toContain("age of the word (ms)");
  expect(cost).toContain("Bytes per delivery against 99th-percentile latency (ms)");
});

test("every display marks what a short cool-down has cut off", async () => {
  const { table, page, measurement, coverage } = await displays(
    "--protocol flood --robots 10 --topology line --publish-every 1s --words 2 --latency 2s,100ms --measure delivered",
  );
  for (const text of [table, page]) expect(text).toMatch(/≥ 0\.\d/);
  expect(measurement).toMatch(/≥ 0\.\d|>lower bound</);
  for (const text of [table, page, measurement, coverage]) expect(text).toContain("--cool-down.");
});

test("the table of a stream starts with the cost that --measure names", async () => {
  const { table } = await displays("--robots 2 --publish-every 1s --measure bytes_per_delivery");
  expect(table).toMatch(/measured +bytes_per_delivery +median +p95 +p99 +delivered/);
});

test.for([
  ["--coverage 0.5", "cannot use --coverage with --publish-every"],
  ["--measure rounds", "--measure must be one of delivered, p50_latency_ms"],
  ["--protocol flood,swim", "swim: it spreads no words"],
])("a stream refuses %s", async ([options, error]) => {
  await expect(experiment(`--publish-every 1s ${options}`)).rejects.toThrow(error);
});

test("the interval of a fraction stays between 0 and 1", async () => {
  const { summary, table } = await displays(
    "--protocol flood --topology ring --loss 0.2,0.3 --measure delivered --seeds 3",
  );
  const estimates = summary.combinations.flatMap((each) => [
    each.estimates.residue!,
    each.estimates.delivered!,
  ]);
  const ends = estimates.flatMap(({ interval }) => interval!);
  expect(estimates.some(({ mean, margin }) => mean + margin! > 1)).toBe(true);
  expect([Math.min(...ends), Math.max(...ends)]).toEqual([0, 1]);
  expect(table).toMatch(/delivered.*\n.*\d \[0\.\d+, 1\.0+\]/);
});

test("charts of thousands of runs stay small, and keep the shape of the distribution", async () => {
  const { summary, rows, measurement, coverage, cost } = await displays(
    "--protocol flood --loss 0.8 --measure delivered --seeds 2000",
  );
  const all = rows.map((row) => Number(row["delivered"]));
  const { sample } = summary.combinations[0]!.estimates.delivered!;
  for (const limit of new Set(all)) {
    const percentage = all.filter((value) => value <= limit).length / 20;
    expect(Math.abs(sample.filter((value) => value! <= limit).length - percentage)).toBeLessThan(1);
  }
  expect(measurement.match(/<circle/g)!.length).toBeGreaterThan(100);
  for (const svg of [measurement, coverage, cost]) {
    expect(svg).toMatch(/The chart draws (100|20) of/);
    expect(svg.length).toBeLessThan(30_000);
  }
});

test("every display says which costs are totals", async () => {
  const { table, page, measurement, cost } = await displays(
    "--protocol anti-entropy,flood --measure traffic",
  );
  expect(table).toMatch(/^anti-entropy .* to converge.*\nflood .* 8\.1 +total/m);
  expect(table).toMatch(/rounds +time_ms/);
  expect(page).toContain("8.1 total");
  for (const svg of [measurement, cost])
    expect(svg).toMatch(/anti-entropy \(to converge\)[^]*flood \(total\)/);
  const alone = await displays("--protocol flood");
  for (const text of [alone.table, alone.cost]) expect(text).toMatch(/in\s+total/);
});

test.for([
  ["flood", []],
  ["flood,anti-entropy", ["Anti-entropy"]],
  ["rumor,anti-entropy", ["Rumor mongering", "Anti-entropy"]],
] as const)(
  "the page of %s says when there is a theory only for those protocols",
  async ([protocols, names]) => {
    const { page, table } = await displays(`--protocol ${protocols} --seeds 1`);
    const { document } = parseHTML(page);
    expect(
      document.querySelector("main")!.textContent.match(/Anti-entropy|Rumor mongering/g) ?? [],
    ).toEqual(names);
    expect(table).not.toContain("theor");
  },
);

test("a rumor that is still active at the time limit has no total", async () => {
  const { rows } = await displays("--protocol rumor:k=100 --timeout 3s --seeds 1");
  expect(rows).toMatchObject([{ status: "converged", messages_per_robot: "", traffic: "" }]);
});

test("a graph that crashes have disconnected is a result", async () => {
  const { code, rows, summary, table, stderr } = await displays(
    "--protocol anti-entropy,flood --topology ring --robots 40 --crash 0.3 --seeds 2",
  );
  for (const row of rows)
    expect(row).toMatchObject({
      status: "disconnected",
      survivors: "28",
      reached_all: "0",
      note: "",
    });
  expect([code, stderr, summary.measure]).toEqual([0, "", "delivered"]);
  expect(table).toMatch(/survivors +converged +disconnected.*\nanti-entropy +28 +0\/2 +2/);
});

test("counts that do not fit beside many factors move to the next table", async () => {
  const { table } = await displays(
    "--protocol anti-entropy,flood --topology ring,random-regular --crash 0,0.5 --gossip-interval 50ms,1s --seeds 1",
  );
  expect(table).toMatch(/converged\n[^]*disconnected/);
});
