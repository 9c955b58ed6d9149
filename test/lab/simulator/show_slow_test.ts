/** Tests the `show` handler in the simulator: its results, its errors, and that it has no effect. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { simulate, type SimulateOptions } from "../../../lab/simulator/simulate.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { type Appearance, AppearanceHistory } from "../../../lib/gossip/appearance.ts";
import { BUILT_IN_PROTOCOLS } from "../../../robots/protocols/choice.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { tempDirectory } from "../../support/hearsay.ts";

/** Writes a protocol in which all robots send to r1 in each of three rounds. `show` is on line 6. */
function fileWith(show: string): string {
  const path = join(tempDirectory(), "mine.ts");
  writeFileSync(
    path,
    `export default { parameters: { rounds: 3 }, observe: () => (reports) => ({ seen: reports.get(1) }),
      start(robot) { let count: number = 0; let sent = 0; return {
        onTick() { if (robot.id > 1) robot.send(1, "ping", { data: sent }); },
        onMessage() { count += 1; },
        report: () => count,
        ${show},
      }; } };`,
  );
  return path;
}

function run(protocol: string, settings: SettingValues = {}, options: SimulateOptions = {}) {
  const { series, protocolSource } = planSimulation({ protocol, ...settings });
  const protocolModule = protocolSource && compileProtocol(protocolSource);
  const shown = new Map<number, Appearance[]>();
  const onShown = (_: number, robot: number, appearance: Appearance): void => {
    if (!shown.has(robot)) shown.set(robot, []);
    shown.get(robot)!.push(appearance);
  };
  const outcome = simulate(series.base, { onShown, checksShow: true, protocolModule, ...options });
  return { outcome, shown, last: [...shown.values()].map((list) => list.at(-1)!) };
}

const STREAM = { words: 3, publishEveryMs: 1000 };

describe("the built-in protocols", () => {
  const files = Object.keys(BUILT_IN_PROTOCOLS).filter((name) => name !== "anti-entropy");

  test.each(files)("%s shows every robot, and has the same trace without that", (name) => {
    const settings = { loss: 0.1, ...(/plumtree|gossipsub/.test(name) && STREAM) };
    const { outcome, last } = run(name, settings);
    expect(last.filter(({ value, links }) => value !== undefined || links)).toHaveLength(10);
    expect(outcome.traceHash).toBe(run(name, settings, { onShown: undefined }).outcome.traceHash);
  });

  test("push-sum starts with each robot's number, and ends with their mean", () => {
    for (const [robot, list] of run("push-sum").shown) {
      expect(list[0]).toEqual({ value: robot });
      expect(list.at(-1)!.value).toBeCloseTo(5.5, 4);
    }
  });

  test("a rumor ends with the robots that it has missed still susceptible", () => {
    const { outcome, last } = run("rumor:k=1", { robots: 100 });
    const removed = outcome.result!.diedOut!.robotsComplete;
    expect(last.filter(({ value }) => value === "removed")).toHaveLength(removed);
    expect(last.filter(({ value }) => value === "susceptible")).toHaveLength(100 - removed);
  });

  test("plumtree prunes a grid of 24 edges to a tree of 15", () => {
    const { shown, last } = run("plumtree", { robots: 16, topology: "grid", ...STREAM });
    expect([...shown.values()].flatMap((list) => list[0]!.links!)).toHaveLength(2 * 24);
    expect(last.flatMap(({ links }) => links!)).toHaveLength(2 * 15);
  });
});

describe("a protocol file", () => {
  test("can give links in any iterable, and loses duplicates and the robot itself", () => {
    const { shown } = run(fileWith("show: () => ({ links: new Set([3, 1, 2]).values() })"));
    expect(shown.get(2)![0]).toEqual({ links: [1, 3] });
  });

  test("is cut off after 100 links, even if they never end", () => {
    const endless = "(function* () { for (let i = 0; ; i++) yield 2 + (i % 150); })()";
    const { shown } = run(fileWith(`show: () => ({ links: ${endless} })`), { robots: 200 });
    expect(shown.get(1)![0]).toMatchObject({ links: { length: 100 }, hasMoreLinks: true });
  });

  test("is asked a bounded number of times per round, and at the end", () => {
    const { shown, outcome } = run(fileWith("show: () => ({ value: count })"), { robots: 500 });
    expect(shown.get(1)!.length).toBeLessThanOrEqual(4 * 32 + 1);
    expect(shown.get(1)!.at(-1)!.value).toBe(outcome.result!.observation!.values["seen"]);
  });

  test.each([
    ["show() { throw new Error('oops'); }", "oops"],
    ["show() { throw 'oops'; }", 'it threw "oops"'],
    ["show() { robot.send(2, 'a'); return {}; }", "show must not send messages"],
    ["show() { try { robot.send(2, 'a'); } catch {} return {}; }", "show must not send messages"],
    ["show: () => ({ value: robot.random() })", "show must not draw random numbers"],
    ["show: () => { value: count }", "show must return an object, as in show: () =>"],
    ["show: () => count", "show must return an object"],
    ["show: () => new Set([2])", "got a Set"],
    ["show: () => ({ color: 'red' })", "unknown property color, expected value, links"],
    ["show: () => ({ value: 0 / 0 })", "the name of a state, or undefined, got NaN"],
    ["show: () => ({ value: true })", "the name of a state, or undefined, got true"],
    ["show: () => ({ value: 'x'.repeat(33) })", "at most 32 characters, got 33"],
    ["show: () => ({ links: 2 })", "a list such as [2, 3], got 2"],
    ["show: () => ({ links: [0] })", "robot numbers from 1 to 10, got 0"],
    ["show: () => ({ links: [11] })", "robot numbers from 1 to 10, got 11"],
    ["show: () => ({ links: ['r2'] })", 'robot numbers from 1 to 10, got "r2"'],
    ["show: () => ({ value: ++sent })", "the run is different without show"],
    ["show: () => ({ value: ++count })", "the run is different without show"],
    ["report: () => undefined", "report must return a JSON value"],
  ])("fails with the line of %s", (handler, message) => {
    const file = fileWith(handler);
    expect(() => run(file)).toThrow(message);
    expect(() => run(file)).toThrow(`(${file}:6)`);
  });

  test("is refused if show is not a function", () => {
    expect(() => run(fileWith("show: { value: 1 }"))).toThrow("show must be a function");
  });

  test("is asked only for a report that draws each robot", async () => {
    const cwd = tempDirectory();
    const file = fileWith("show: () => ({ value: ++count })");
    const report = ["--report", join(cwd, "report.html")];
    const codeOf = async (...args: string[]) =>
      (await hearsayInProcess([...args, "--protocol", fileWith("show: () => 1")])).code;
    expect(await codeOf("sim")).toBe(0);
    expect(await codeOf("sim", "--robots", "2001", ...report)).toBe(0);
    expect(await codeOf("experiment", "--seeds", "1", "--out", join(cwd, "out.csv"))).toBe(0);
    const { code, stderr } = await hearsayInProcess(["sim", "--protocol", file, ...report]);
    expect(code).toBe(2);
    expect(
      stderr.match(/different without show.*mine\.ts:6.*repeat with.* --report /g),
    ).toHaveLength(1);
  });
});

test("a long history loses resolution, but keeps each robot's first and last appearance", () => {
  const history = new AppearanceHistory();
  const links = Array.from({ length: 96 }, (_, i) => i + 1);
  for (const ms of [0, 1, 2, 3]) history.add(1000 * ms, 3, { value: ms });
  for (let ms = 0; ms <= 30_000; ms++)
    for (const robot of [1, 2]) history.add(1000 * ms, robot, { value: ms, links });
  const { changes, stepUs } = history.take().appearances!;
  expect(changes.length).toBeLessThanOrEqual(20_000);
  const valuesOf = (number: number): number[] =>
    changes.filter(([, robot]) => robot === number).map(([, , { value }]) => Number(value));
  expect(valuesOf(3)).toEqual([0, 3]);
  const values = valuesOf(2);
  expect([values[0], values.at(-1)]).toEqual([0, 30_000]);
  const gapsMs = values.slice(1).map((value, i) => value - values[i]!);
  expect(Math.min(...gapsMs)).toBeGreaterThan(0);
  expect(Math.max(...gapsMs)).toBe(stepUs / 1000);
});
