/** Varies the settings that a user has not chosen. Each number must stay in its interval, or be marked. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { cutOffOf, type ExperimentSummary } from "../../../lab/charts/summary.ts";
import { endMsMax } from "../../../lab/simulator/limits.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { HORIZON_MS } from "../../../lib/simulation/scenario.ts";
import { BUILT_IN_PROTOCOLS, needsStream } from "../../../robots/protocols/choice.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { experiment, PUSH_PROTOCOL } from "./support.ts";

/** Three users' files: one with a promise, one with a timer, and one without ticks. */
const FILES = {
  "push.mjs": PUSH_PROTOCOL,
  "wait.mjs": `export default {
    promisesConvergence: false,
    start(robot) {
      let waiting = robot.known.map((word) => ({ word, dueMs: 0 }));
      return {
        onTick() {
          const words = waiting.filter(({ dueMs }) => dueMs <= robot.nowMs).map(({ word }) => word);
          waiting = waiting.filter(({ dueMs }) => dueMs > robot.nowMs);
          if (words.length > 0) for (const peer of robot.neighbors) robot.send(peer, "word", { words });
        },
        onMessage({ learned }) {
          for (const word of learned) waiting.push({ word, dueMs: robot.nowMs + 1500 });
        },
        isIdle: () => waiting.length === 0,
      };
    },
  };`,
  "ask.mjs": `export default {
    promisesConvergence: false,
    start(robot) {
      function announce(indexes) {
        if (indexes.length > 0) for (const peer of robot.neighbors) robot.send(peer, "have", { indexes });
      }
      announce(robot.known);
      return {
        onMessage({ from, name, indexes, learned }) {
          const missing = indexes.filter((word) => !robot.has(word));
          if (name === "have" && missing.length > 0) robot.send(from, "want", { indexes: missing });
          if (name === "want") robot.send(from, "word", { words: indexes });
          announce(learned);
        },
      };
    },
  };`,
};

const BUILT_IN = Object.entries(BUILT_IN_PROTOCOLS);
const OBSERVED = BUILT_IN.filter(([, { observe }]) => observe).map(([name]) => name);
const STREAMING = [...BUILT_IN.map(([name]) => name), ...Object.keys(FILES)].filter(
  (name) => !OBSERVED.includes(name),
);
const SPREADING = STREAMING.filter((name) => !needsStream({ name }));
const TICKLESS = ["flood", "ask.mjs"];

const GRAPHS = {
  fast: { robots: 12, topology: "complete", latency: "1ms..10ms" },
  slow: { robots: 24, topology: "ring", latency: "300ms..600ms" },
};

function directoryWithFiles(): string {
  const cwd = tempDirectory();
  for (const [name, code] of Object.entries(FILES)) writeFileSync(join(cwd, name), code);
  return cwd;
}

async function summaryOf(options: string): Promise<ExperimentSummary> {
  const { summary, code } = await experiment(`${options} --seeds 3 --jobs 1`, directoryWithFiles());
  const hasTimedOut = summary.combinations.some(({ statuses }) => statuses["timed-out"]);
  expect(code, JSON.stringify(summary.caveats)).toBe(hasTimedOut ? 3 : 0);
  return summary;
}

/**
 * Checks that each mean of `reported` still holds in `varied`, or that its mark was true.
 *
 * @returns The number of means that were marked.
 */
function compare(reported: ExperimentSummary, varied: ExperimentSummary): number {
  let marks = 0;
  for (const [i, row] of reported.combinations.entries()) {
    for (const [name, estimate] of Object.entries(row.estimates)) {
      const mark = cutOffOf(row, name);
      const other = varied.combinations[i]!;
      const mean = other.runsUnreached?.[name] ? Infinity : other.estimates[name]?.mean;
      const what = `${name} with ${JSON.stringify(row.levels)}`;
      if (mark) marks += 1;
      // The table says how many runs such a mean covers.
      if (estimate!.runs < row.runs || mark === "cut off") continue;
      const [low, high] = mark ? [estimate!.mean, estimate!.mean] : (estimate!.interval ?? []);
      if (mark !== "upper bound") expect.soft(mean, what).toBeGreaterThanOrEqual(low!);
      if (mark !== "lower bound") expect.soft(mean, what).toBeLessThanOrEqual(high!);
    }
  }
  return marks;
}

describe.each(Object.entries(GRAPHS))("on a %s graph", (speed, graph) => {
  const base = `--robots ${graph.robots} --topology ${graph.topology} --latency ${graph.latency}`;

  test.each(["", " --loss 0.2"])(
    "a secret's numbers do not depend on the time limit%s",
    async (loss) => {
      const options = `${base} --protocol ${SPREADING.join()}${loss}`;
      const { series } = planSimulation({ ...graph, loss: 0.2 });
      const timeoutMs = Math.floor(Math.min(10 * endMsMax(series.base), 0.8 * HORIZON_MS));
      const reported = await summaryOf(options);
      expect(compare(reported, await summaryOf(`${options} --timeout ${timeoutMs}ms`))).toBe(0);
      // A limit that is too short must leave only true bounds.
      expect(compare(await summaryOf(`${options} --timeout 150ms`), reported)).toBeGreaterThan(0);
    },
  );

  test("a stream's numbers do not depend on the cool-down", async () => {
    const options = `${base} --protocol ${STREAMING.join()} --publish-every 200ms --words 5 --loss 0,0.2`;
    const long = await summaryOf(`${options} --cool-down 50s`);
    const marks = compare(await summaryOf(options), long);
    if (speed === "slow") expect(marks).toBeGreaterThan(0);
    // Runs that have ended by themselves have no marks, even if the protocol keeps up its connections.
    expect(compare(long, long)).toBe(0);
  });

  test.each(["", " --publish-every 200ms --words 5"])(
    "the interval does not affect a protocol without ticks%s",
    async (stream) => {
      const options = `${base} --protocol ${TICKLESS.join()}${stream}`;
      const reported = await summaryOf(options);
      for (const { estimates } of reported.combinations)
        expect(estimates).not.toHaveProperty("rounds");
      for (const interval of ["10ms", "1s"])
        compare(reported, await summaryOf(`${options} --gossip-interval ${interval}`));
    },
  );

  test.each(OBSERVED)("the numbers of %s do not depend on its limit of rounds", async (name) => {
    const options = `${base} --crash 0.1 --crash-at 1s --protocol ${name}`;
    const reported = await summaryOf(options);
    const [row] = reported.combinations;
    const limit = Number(
      planSimulation({ protocol: name }).series.base.protocol.parameters["rounds"],
    );
    const long = await summaryOf(`${options}:rounds=${10 * limit}`);
    if (row!.estimates.time_ms!.mean < 100 * limit || row!.statuses["timed-out"]) {
      compare(reported, long);
      return;
    }
    // An observer without a goal measures the state in a stated round, which a longer run passes through.
    for (const [curve, { mean }] of Object.entries(long.combinations[0]!.observed!.curves)) {
      const before = mean.findLast(([round]) => round <= limit)!;
      expect(row!.observed!.curves[curve]!.mean).toContainEqual(before);
    }
  });
});

test("a short interval does not cut off a protocol with a timer", async () => {
  const { combinations } = await summaryOf(
    "--protocol wait.mjs --robots 25 --topology grid --sources r1 --words 1 --gossip-interval 10ms",
  );
  expect(combinations[0]!.estimates.reached_all).toMatchObject({ mean: 1, runs: 3 });
  expect(combinations[0]!.estimates.reached_all).not.toHaveProperty("runsCutOff");
});

test("a protocol without a promise has no deadline after its faults end either", async () => {
  const { combinations } = await summaryOf(
    "--protocol wait.mjs --robots 25 --topology grid --words 1 --gossip-interval 10ms --duplicate 1 --fault-duration 1s",
  );
  expect(combinations[0]!.statuses.converged).toBe(3);
});

test.each([
  ["--protocol wait.mjs --words 1 --timeout 3s", "--timeout", /at least [\d.]+% of words/],
  ["--publish-every 200ms --words 5 --latency 60ms", "--cool-down", /delivered +at least [\d.]+%/],
])("every display marks a run that was cut off: %s", async (settings, option, summaryMark) => {
  const cwd = directoryWithFiles();
  const options = `${settings} --robots 100 --topology ring`;
  const run = async (line: string) => (await hearsayInProcess(line.split(" "), { cwd })).stdout;
  const { rows } = await experiment(`${options} --seeds 2 --jobs 1 --measure delivered`, cwd);
  for (const row of rows) {
    expect(row["cut_off"]).toContain("delivered");
    expect(row["note"]).toContain(option);
  }
  const table = await run(
    `experiment ${options} --seeds 2 --jobs 1 --measure delivered --out out.csv`,
  );
  expect(table).toMatch(/≥ 0\.\d/);
  expect(table).toContain(option);
  const summary = await run(`sim ${options}`);
  expect(summary).toMatch(summaryMark);
  expect(summary).toContain(option);
});
