/** Tests the faults that an observer orders, and the traces of its failures. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { hearsayInProcess } from "../../cli/in_process.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { logging, protocolFile, runFile } from "./protocol_files.ts";
import { stepsOf } from "./steps.ts";

const inRound1 = (faults: string, more = "") => `({ faults: round === 1 && ${faults}, ${more} })`;

describe("aimed faults", () => {
  test("happen at their exact time, and are skipped for a robot that is down", () => {
    const faults = `[{ kind: "crash", robot: 2, atMs: 123.456, forMs: 200 },
      { kind: "pause", robot: 2, atMs: 200, forMs: 5 },
      { kind: "pause", robot: 1, forMs: 50 },
      { kind: "crash", robot: 1, atMs: 5000, forMs: 1 }]`;
    const seen = "seen: context.faults.length, last: context.faults.at(-1)?.atMs";
    const run = runFile(logging("", inRound1(faults, seen)));
    const { faults: records, curve } = run.observation;
    expect(records!.map(({ happenedAtMs }) => happenedAtMs)).toEqual([
      123.456,
      null,
      100,
      undefined,
    ]);
    expect(stepsOf(run, "generation-started").at(-1)).toMatchObject({ robot: 1, atMs: 323.456 });
    expect(stepsOf(run, "resumed")).toEqual([{ kind: "resumed", robot: 0, atMs: 150 }]);
    expect(curve.slice(1, 3).map(({ values }) => values)).toEqual([
      { seen: 0 },
      { seen: 2, last: 123.456 },
    ]);
  });

  test("drop exactly the messages that are sent across a partition while it lasts", () => {
    const body = `const beat = () => { robot.neighbors.forEach((peer) => robot.send(peer, "m")); robot.after(10, beat); };
      robot.after(5, beat)`;
    const faults = `[{ kind: "partition", groups: [[1, 2], [3]], atMs: 200, forMs: 100 }]`;
    const lost = stepsOf(runFile(logging(body, inRound1(faults)), [], { robots: 5 }), "lost");
    // Of the 20 directed links, only those within {1, 2} and {4, 5} stay open.
    expect(lost).toHaveLength(16 * 10);
    expect([lost[0]!.atMs, lost.at(-1)!.atMs]).toEqual([205, 295]);
  });

  test("keep an observer that is done waiting until it has seen them", () => {
    const observer = `({ done: true, faults: round === 0 && [{ kind: "pause", robot: 1, atMs: 250, forMs: 1 }] })`;
    expect(runFile(logging("", observer)).observation.curve.at(-1)!.round).toBe(3);
  });

  test("draw from random numbers that follow the seed and the round", () => {
    const file = logging("", "({ draw: context.random() })");
    const draws = (seed: string) =>
      runFile(file, [], { seed }).observation.curve.map(({ values }) => values["draw"]);
    expect(draws("1")).toEqual(draws("1"));
    expect(new Set([...draws("1"), ...draws("2")]).size).toBe(22);
  });

  test("outlast the end of the plan's faults, and are no violation of convergence or supervision", () => {
    const file = protocolFile(`promisesConvergence: true, parameters: { rounds: 5 },
      start: (robot) => ({ onTick: () => robot.send(3 - robot.id, "w", { words: robot.known }), report: () => 0 }),
      observe: () => (_, round) => ({ faults: round === 0 && [{ kind: "crash", robot: 2, forMs: 60000 }] })`);
    const run = runFile(file, [{ kind: "loss", rate: 0.1 }], { faultMs: 300, sources: "r1" });
    expect(run.outcome.violations).toEqual([]);
    expect(stepsOf(run, "generation-started").at(-1)!.atMs).toBe(60_000);
    expect(stepsOf(run, "converged").at(-1)!.robot).toBe(1);
  });

  test.each([
    ['{ kind: "crash" }', "faults must be a list such as"],
    [
      '[{ kind: "kill", robot: 1, forMs: 1 }]',
      'must be one of crash, crash-amnesia, pause, partition, got "kill"',
    ],
    ["[undefined]", "the kind of a fault must be one of"],
    [
      '[{ kind: "crash", robot: "r1", forMs: 1 }]',
      'needs the number of a robot, from 1 to 2, got "r1"',
    ],
    ['[{ kind: "crash", robot: 3, forMs: 1 }]', "from 1 to 2, got 3"],
    ['[{ kind: "crash", robot: 1 }]', "forMs of a crash must be from 0 to 600,000, got undefined"],
    [
      '[{ kind: "crash", robot: 1, downMs: 1 }]',
      "a crash has no downMs, only kind, robot, atMs, forMs",
    ],
    [
      '[{ kind: "pause", robot: 1, atMs: 99, forMs: 1 }]',
      "must be the round's time, 100, or later, got 99",
    ],
    ['[{ kind: "partition", groups: [1], forMs: 1 }]', "groups must be lists of robots"],
    ['[{ kind: "partition", groups: [[1], [1]], forMs: 1 }]', "must list a robot only once"],
    ['[{ kind: "partition", groups: [[1, 2]], forMs: 1 }]', "must not put all robots in one group"],
    ["Array(100001)", "it has ordered more than 100,000 faults"],
  ])("refuse %s", (faults, message) => {
    const run = () => runFile(logging("", inRound1(faults)));
    expect(run).toThrow("failed in round 1: ");
    expect(run).toThrow(message);
  });

  test.each([
    ["sim", "--seeds", "1"],
    ["sim", "--seeds", "3"],
    ["experiment", "--seeds", "3"],
  ])("make %s %s %s inconclusive if a kind never happens", async (...command) => {
    const faults = `[{ kind: "pause", robot: 1, forMs: 1 }, { kind: "crash", robot: 1, atMs: 5000, forMs: 1 }]`;
    const args = [
      ...command,
      "--protocol",
      logging("", inRound1(faults, "x: 1")),
      "--jobs",
      "1",
      "--json",
    ];
    const { code, stdout } = await hearsayInProcess(args, { cwd: tempDirectory() });
    expect(stdout).toContain("never fired: a crash that the observer ordered");
    expect(stdout).not.toContain("a pause that");
    expect(code).toBe(3);
  });

  test("are counted in the summary of a run and of a sweep", async () => {
    const faults = `[{ kind: "crash", robot: 1, forMs: 500 }, { kind: "pause", robot: 1, forMs: 1 },
      { kind: "partition", groups: [[1]], forMs: 1 }]`;
    const args = ["sim", "--protocol", logging("", inRound1(faults)), "--jobs", "1"];
    const { stdout } = await hearsayInProcess(args);
    expect(stdout).not.toContain("no faults");
    expect(stdout).toMatch(/^ordered +1 × crash, 1 × partition\n +1 skipped$/m);
    expect((await hearsayInProcess([...args, "--seeds", "7"])).stdout).toMatch(
      /^ordered +7 × crash, 7 × partition\n +7 skipped$/m,
    );
  });
});

/** Finds, shrinks and replays a failure. */
async function replayOf(protocol: string, ...options: string[]) {
  const path = join(tempDirectory(), "failure.json");
  const args = ["sim", "--protocol", protocol, "--jobs", "1", "--save-failure", path, ...options];
  expect((await hearsayInProcess(args)).code).toBe(1);
  const { stdout } = await hearsayInProcess(["sim", "--replay", path]);
  return { stdout, scenario: JSON.parse(readFileSync(path, "utf8")).scenario };
}

describe("a failure", () => {
  test("keeps only the aimed faults that it needs", async () => {
    const observer = `({
      faults: round < 6 && [{ kind: round === 5 ? "crash" : "pause", robot: 1, forMs: 10 }],
      violation: reports.get(1)?.[0] !== "start@0" && "r1 has restarted" })`;
    const { stdout, scenario } = await replayOf(logging('note("start")', observer));
    expect(scenario.skippedFaults).toEqual([0, 1, 2, 3, 4]);
    expect(stdout).toContain("500.000 ms  r1 crashes: ordered by the observer");
    expect(stdout).not.toContain("pauses");
    expect(stdout).toContain("violation reproduced");
  });

  test("keeps the fault whose missing effect the observer would report in the same words", async () => {
    const observer = `({ faults: round === 1 && [{ kind: "crash", robot: 1, forMs: 10 }],
      violation: round === 5 && !reports.get(1).includes("recovered") && "r1 has not recovered" })`;
    const { stdout } = await replayOf(logging("", observer));
    expect(stdout).toContain("r1 crashes: ordered by the observer");
  });

  test("is not shrunk to a run that is merely too short for a check in its last round", async () => {
    const file = protocolFile(`parameters: { rounds: 30 },
      start: (robot) => ({ report: () => robot.id }),
      observe: (_, { rounds }) => (_, round) => ({ violation: round === rounds && "no agreement" })`);
    expect((await replayOf(file)).stdout).toContain("observer at 3,000 ms");
  });

  test("names the clock fault that it needs", async () => {
    const file = logging(
      'robot.after(500, () => note("a"))',
      '({ violation: round < 5 && reports.get(1).length > 0 && "early" })',
    );
    const faults = '{"rules":[{"kind":"clock-drift","rate":2}]}';
    expect((await replayOf(file, "--faults", faults)).stdout).toMatch(
      /^fault: run the clocks .* 2 times as fast$/m,
    );
  });

  test("says that gossip has died out if nothing can happen after the deadline either", async () => {
    const file = protocolFile(
      `promisesConvergence: true, start: () => ({ report: () => 0 }), observe: () => () => ({})`,
    );
    expect((await replayOf(file)).stdout).toMatch(/violation reproduced: .*gossip died out/);
  });

  test("has a trace with timers, writes and changed reports, which ends with all reports", async () => {
    const file = protocolFile(`start(robot) {
        let ballot = 0;
        if (robot.id === 2) for (const ms of [250, 450]) robot.after(ms, () => robot.persist({ ballot: (ballot += 1) }));
        return { onTick() {}, report: () => ({ ballot }) };
      },
      observe: () => (reports) => ({ violation: reports.get(2)?.ballot === 2 && "r2 has voted twice" })`);
    const lines = (await replayOf(file)).stdout.trim().split("\n");
    expect(lines.slice(1, -2).map((line) => line.trim())).toEqual([
      '0.000 ms  r1 reports {"ballot":0}',
      '0.000 ms  r2 reports {"ballot":0}',
      "250.000 ms  r2 runs a timer of 250 ms",
      '250.000 ms  r2 persists {"ballot":1}',
      '300.000 ms  r2 reports {"ballot":1}',
      "450.000 ms  r2 runs a timer of 450 ms",
      '450.000 ms  r2 persists {"ballot":2}',
      "500.000 ms  VIOLATION: observer: r2 has voted twice",
      "",
      "the reports in round 5:",
      'r1 {"ballot":0}',
      'r2 {"ballot":2}',
    ]);
  });
});
