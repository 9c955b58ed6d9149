/** Tests `hearsay experiment` with protocols that have an observer. */
import { readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { expect, test } from "vitest";

import { summaryLines } from "../../../cli/experiment/report.ts";
import { chartFigure, chartSvg } from "../../../lab/charts/charts.ts";
import { planExperiment } from "../../../lab/experiment/plan.ts";
import { RowJournal } from "../../../lab/experiment/journal.ts";
import { summarize } from "../../../lab/experiment/summarize.ts";
import { RESERVED_NAMES } from "../../../robots/protocols/observer.ts";
import { listSettings, settingColumn } from "../../../robots/settings.ts";
import { mean } from "../../../tools/statistics.ts";
import { eventually } from "../../support/eventually.ts";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_LINUX } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";
import {
  argumentsFor,
  experiment,
  HANGING_OBSERVER,
  OBSERVED_PROTOCOL,
  readCsv,
} from "./support.ts";

function directoryWithProtocol(): string {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "mine.mjs"), OBSERVED_PROTOCOL);
  return cwd;
}

test("shows negative, tiny and partial numbers of different protocols, and nothing about a secret", async () => {
  const { summary, rows, csv, stdout, stderr, code } = await experiment(
    "--protocol mine.mjs,push-sum --jobs 1",
    directoryWithProtocol(),
  );
  const { estimates } = summary.combinations[0]!;
  expect(estimates.residue!.margin! * 1e200).toBeCloseTo(estimates["draw"]!.margin!, 9);
  expect(estimates.residue!.interval![0]).toBeLessThan(-1e-200);
  const table = summaryLines(summary, {}).join("\n");
  expect(table).toMatch(/ -1\.\d+e-200 ± \d\.\de-201/);
  expect(table).toMatch(
    new RegExp(`500\\.5000\\d+ ± \\S+ \\(${rows.filter((row) => row["rare"]).length}\\)`),
  );
  expect(table).not.toMatch(/.{81}/);
  expect(rows.at(-1)).toMatchObject({ draw: "", error: expect.stringMatching(/^\d/) });
  expect(stderr).toContain("in 10 of 20 runs: a remark");
  const charts = (["measurement", "cost", "curve-residue", "curve-rare"] as const).map((name) =>
    chartSvg(summary, name, parseHTML("<html></html>").document),
  );
  expect(charts[0]).toContain("-2e-200");
  expect([table, csv, stdout, stderr, ...charts].join()).not.toMatch(
    /secret|winner|coverage|converge|word|copies|NaN|undefined/,
  );
  expect(code).toBe(0);
});

test("keeps the last value of a run in the mean curve, which is dashed from then on", async () => {
  const { summary, rows } = await experiment(
    "--protocol mine.mjs --jobs 1",
    directoryWithProtocol(),
  );
  const ends = rows.map((row) => Number(row["reached_all"]));
  const [solid, dashed] = chartFigure(summary, "curve-reached_all", {}).panels[0]!.marks;
  expect([solid!.kind, solid!.points.at(-1)![0]]).toEqual(["line", Math.min(...ends)]);
  expect([dashed!.kind, dashed!.points.at(-1)![0]]).toEqual(["partial-line", Math.max(...ends)]);
  for (const [round, value] of dashed!.points)
    expect(value).toBeCloseTo(mean(ends.map((end) => Math.min(end, round))));
  expect(summary.combinations[0]!.estimates.reached_all!.mean).toBeCloseTo(mean(ends));
});

test("gives each ending a status, and a violation its values and a command that repeats it", async () => {
  const cwd = directoryWithProtocol();
  const { rows, summary } = await experiment(
    "--protocol mine.mjs:end=done,never,violation,error --seeds 1",
    cwd,
  );
  expect(summary.measure, "the first number that varies").toBe("reached_all");
  expect(rows).toMatchObject([
    { status: "measured" },
    { status: "timed-out", reached_all: "20" },
    { status: "violated", reached_all: "2", note: expect.stringContaining("two leaders") },
    { status: "failed", reached_all: "", note: expect.stringContaining("planned") },
  ]);
  expect((await experiment("--protocol mine.mjs:end=violation --seeds 1 --again", cwd)).code).toBe(
    1,
  );
  const repeated = await hearsayInProcess(rows[2]!["command"]!.split(" ").slice(1), { cwd });
  expect(repeated).toMatchObject({ code: 1, stdout: expect.stringContaining("two leaders") });
});

test("stops with one error if the first seed fails in every combination", async () => {
  const cwd = directoryWithProtocol();
  const args = argumentsFor("--protocol mine.mjs:end=error --loss 0,0.1 --jobs 1");
  const { code, stdout, stderr } = await hearsayInProcess(args, { cwd });
  expect([code, stdout, stderr.match(/planned/g)]).toEqual([2, "", ["planned"]]);
  expect(readFileSync(join(cwd, "out.jsonl"), "utf8").match(/"id"/g)).toHaveLength(2);
});

test("reports an error once although it happens in different rounds", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "mine.mjs"),
    `export default { parameters: { fails: false },
      start: (robot) => { const draw = robot.random(); return { report: () => draw }; },
      observe: (_, { fails }) => (reports, round) => ({ x: fails && round > 50 * reports.get(1) ? "planned" : 1 }) };`,
  );
  const { summary, stderr } = await experiment(
    "--protocol mine.mjs:fails=false,true --jobs 1",
    cwd,
  );
  expect(stderr.match(/a run failed/g)).toHaveLength(1);
  expect(summary.warnings.slice(0, -1)).toEqual([
    expect.stringMatching(/^In 10 of 20 runs, for example: .* round \d+: .*"planned"$/),
  ]);
});

test("tells a varied parameter from a number with the same name", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "mine.mjs"),
    `export default { parameters: { size: 1 }, start: () => ({ report: () => 1 }),
      observe: (_, { size }) => () => ({ size: 10 * size }) };`,
  );
  const { summary } = await experiment("--protocol mine.mjs:size=1,2 --seeds 1 --jobs 1", cwd);
  expect(summaryLines(summary, {}).join("\n")).toMatch(
    /size parameter +measured +size .*\n +1 +1\/1 +10 /,
  );
});

test("gives one warning for violations in different rounds", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "mine.mjs"),
    OBSERVED_PROTOCOL.replace("round === 2", "round > 9 * draw"),
  );
  const { summary } = await experiment("--protocol mine.mjs:end=violation --jobs 1", cwd);
  expect(summary.warnings).toEqual([
    "In 10 of 10 runs: two leaders",
    "The means leave out 10 runs with a violation",
    "10 of 10 runs did not end normally: 10 violated.",
    "In 10 of 10 runs: a remark",
  ]);
  expect(summaryLines(summary, {}).join(" ")).toMatch(
    /miss rounds.*only the observer's invariants/,
  );
});

test.each([
  ["mine.mjs", "spike", false],
  ["push-sum", "spread", true],
])(
  "the page of %s starts with the curve of %s, and charts only costs that vary",
  async (protocol, measure, hasCost) => {
    const cwd = directoryWithProtocol();
    await experiment(`--protocol ${protocol} --measure ${measure} --jobs 1`, cwd);
    const { document } = parseHTML(readFileSync(join(cwd, "out.html"), "utf8"));
    expect(document.querySelector("[id^=curve-]")!.id).toBe(`curve-${measure}`);
    expect(document.querySelector("#cost") !== null).toBe(hasCost);
  },
);

test("refuses a misspelled measurement after the first seed, and reuses those runs", async () => {
  const cwd = tempDirectory();
  const options = "--protocol push-sum --loss 0,0.1 --jobs 1 --measure";
  expect(await hearsayInProcess(argumentsFor(`${options} sprad`), { cwd })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("must be one of error, spread, rounds,"),
  });
  const { stderr, summary } = await experiment(`${options} spread`, cwd);
  expect(stderr).toContain("reusing 2 finished runs");
  expect(summary.measure).toBe("spread");
});

test("saves every round of long curves, draws few but the spike, and resumes from a torn journal", async () => {
  const cwd = directoryWithProtocol();
  const options = "--protocol mine.mjs:end=never:rounds=4000 --robots 1 --seeds 3 --jobs 1";
  const { summary } = await experiment(options, cwd);
  const curves = readCsv(cwd, "out.curves.csv");
  expect(curves.rows).toHaveLength(3 * 4001);
  const points = summary.combinations[0]!.observed!.curves["spike"]!.mean;
  expect(points.length).toBeLessThan(400);
  expect(points).toContainEqual([777, 1, 3, 0]);
  const journal = join(cwd, "out.jsonl");
  truncateSync(journal, statSync(journal).size - 10);
  for (const reused of [2, 3]) {
    const resumed = await experiment(options, cwd);
    expect(resumed.stderr).toContain(`reusing ${reused} finished runs`);
    expect(resumed.summary).toEqual(summary);
    expect(readFileSync(join(cwd, "out.curves.csv"), "utf8")).toBe(curves.csv);
  }
});

test("keeps no curve in memory, and marks a round with missing reports", async () => {
  const { batches, factors } = planExperiment(
    { protocol: ["push-sum"] },
    { seeds: { first: 1, last: 1 } },
  );
  const journal = new RowJournal();
  await journal.open(join(tempDirectory(), "out.jsonl"));
  const values = { error: 5 };
  const curve = [0, 2, 0].map((missingReports, round) => ({
    round,
    timeMs: 100 * round,
    robotsUp: 10,
    missingReports,
    values,
  }));
  const row = { values, names: ["error"], missingReports: 2, coverageMs: [], notes: [] };
  journal.add(batches[0]!, 1, { ...row, status: "measured", curve });
  expect(journal.get(batches[0]!, 1)).not.toHaveProperty("curve");
  const summary = summarize(batches, journal, { command: "", targetCoverage: 1, factors });
  expect(summaryLines(summary, {}).join()).toContain("lacked reports");
  expect(chartFigure(summary, "curve-error", {}).panels[0]!.marks).toMatchObject([
    { kind: "line" },
    { kind: "marked", points: [[1, 5]] },
  ]);
});

test("reuses the simulated runs if real ones are added", () => {
  const options = { seeds: { first: 1, last: 1 } };
  const [before, after] = [undefined, {}].map(
    (real) => planExperiment({ protocol: ["swim"] }, { ...options, real }).batches[0]!.key,
  );
  expect(after).toBe(before);
});

test("has no column of its own that an observer could name", async () => {
  const cwd = tempDirectory();
  const { rows, summary } = await experiment(
    "--protocol push-sum:rounds=1,2 --topology small-world:rewire=0,1 --seeds 1",
    cwd,
  );
  const columns = Object.keys({ ...rows[0], ...readCsv(cwd, "out.curves.csv").rows[0] });
  const unreserved = [...columns, ...listSettings().map(settingColumn)].filter(
    (name) => !RESERVED_NAMES.has(name) && !summary.observedNames!.includes(name),
  );
  expect(unreserved).toEqual(["protocol_rounds", "topology_rewire", "note"]);
  writeFileSync(
    join(cwd, "named.mjs"),
    `export default { parameters: { name: "" }, start: () => ({ report: () => 0 }), observe: (_, { name }) => () => ({ [name]: 1 }) };`,
  );
  const named = await experiment(
    `--protocol named.mjs:name=${unreserved.join()},free --seeds 1 --again`,
    cwd,
  );
  expect(named.rows.map(({ status }) => status)).toEqual([
    "failed",
    "failed",
    "failed",
    "measured",
  ]);
});

test.each([
  ["--protocol flood,swim --words 1", "cannot compare swim, which has an observer, with flood"],
  ["--protocol swim --coverage 1", "cannot use --coverage with the protocol swim"],
  ["--protocol swim --timeout 1s", "cannot use --timeout with the protocol swim"],
  ["--every-round", "cannot use --every-round without"],
  ["--measure error", "--measure must be one of rounds, time_ms,"],
])("refuses %s", async (options, message) => {
  const result = await hearsayInProcess(argumentsFor(options), { cwd: tempDirectory() });
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});

test("does not take the same slow call of successive runs for an endless loop", LONG, async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "slow.mjs"),
    `export default {
      parameters: { rounds: 1 },
      start: () => ({ report: () => 1 }),
      observe: () => (_, round) => {
        if (round === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4000);
        return { value: 1 };
      },
    };`,
  );
  const options = "--protocol slow.mjs --robots 2 --jobs 1";
  expect((await experiment(`${options} --seeds 4`, cwd)).code).toBe(0);
  // With this many seeds, one task of `sim` covers several runs.
  expect((await hearsayInProcess(`sim ${options} --seeds 9`.split(" "), { cwd })).code).toBe(0);
});

test("keeps the rounds of an interrupted run, but not as a result", REQUIRES_LINUX, async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "mine.mjs"), HANGING_OBSERVER);
  const options = "--protocol mine.mjs:rounds=1,10 --seeds 1 --jobs 1";
  const running = startHearsay(argumentsFor(options), { cwd });
  await eventually(() => running.stderr().includes("hanging"));
  running.process.kill("SIGINT");
  const { code, stdout } = await running.finished;
  expect(code).toBe(130);
  expect(JSON.parse(stdout)).toMatchObject({
    combinations: [{ levels: { protocol_rounds: "1" }, runs: 1 }],
    interrupted: [{ levels: { protocol_rounds: "10" }, seed: 1, values: { twice: 4 } }],
  });
  const { rows } = readCsv(cwd, "out.curves.csv");
  expect(rows.map(({ status, round }) => `${status} ${round}`).join()).toBe(
    "measured 0,measured 1,interrupted 0,interrupted 1,interrupted 2",
  );
  expect(readFileSync(join(cwd, "out.jsonl"), "utf8").match(/"id"/g)).toHaveLength(1);
});

test("stores equal rounds once, and restores each of them with --every-round", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "mine.mjs"),
    `export default { parameters: { rounds: 60_001, observeEvery: 3 }, start: () => ({ report: () => 1 }),
      observe: () => (_, round) => ({ late: round > 50_000 ? 7 : undefined, third: Math.floor(round / 20_000) }) };`,
  );
  const options = "--protocol mine.mjs --robots 1 --gossip-interval 7ms --seeds 3 --jobs 1";
  const merged = await experiment(options, cwd);
  expect(merged.stderr).toContain("--every-round");
  expect(statSync(join(cwd, "out.jsonl")).size).toBeLessThan(5000);
  const cellsOf = (...names: string[]): string[] =>
    readCsv(cwd, "out.curves.csv")
      .rows.filter(({ seed }) => seed === "2")
      .map((row) => names.map((name) => row[name]).join());
  expect(cellsOf("round", "round.first", "round.last", "time_ms", "late", "third")).toEqual([
    ",0,19998,0,,0",
    ",20001,39999,140007,,1",
    ",40002,49998,280014,,2",
    ",50001,59997,350007,7,2",
    ",60000,60000,420000,7,3",
    ",60001,60001,420007,7,3",
  ]);
  const whole = await experiment(`${options} --every-round`, cwd);
  expect(whole.stderr).toMatch(/^[^\n]*reusing 3 finished runs[^\n]*\n$/);
  expect(whole.summary).toEqual(merged.summary);
  const rounds = [...Array.from({ length: 20_001 }, (_, i) => 3 * i), 60_001];
  expect(cellsOf("round", "time_ms", "late", "third")).toEqual(
    rounds.map((round) =>
      [round, 7 * round, round > 50_000 ? 7 : "", Math.floor(round / 20_000)].join(),
    ),
  );
});
