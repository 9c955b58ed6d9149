/** Tests the timers and the durable state of simulated protocols. */
import { describe, expect, test } from "vitest";

import { checkProtocol } from "../../../lab/mod.ts";
import { logging, protocolFile, runFile } from "./protocol_files.ts";
import { stepsOf } from "./steps.ts";

/** Returns an observer that orders one fault for r1 in round 0. */
const ordering = (kind: string, atMs: number, forMs: number) =>
  `({ faults: round === 0 && [${JSON.stringify({ kind, robot: 1, atMs, forMs })}] })`;

const AT_150 = `robot.after(150, () => note("a"))`;

describe("timers", () => {
  test("run once at their time, in the order in which they were set, unless canceled", () => {
    const file = logging(`robot.after(250.5, () => note("c"));
      const cancel = robot.after(30, () => note("canceled"));
      robot.after(20, () => { note("a"); cancel(); cancel(); robot.after(0, () => note("zero")); });
      const late = robot.after(20, () => note("b"));
      robot.after(40, late)`);
    expect(runFile(file).reports[0]).toEqual(["a@20", "b@20", "zero@20.1", "c@250.5"]);
  });

  test("agree with a sorted list when thousands are set and canceled at random", () => {
    const file = logging(`const wanted = [], fired = [];
      for (let i = 0; i < 3000; i++) {
        const ms = 1 + Math.floor(robot.random() * 500);
        const cancel = robot.after(ms, () => fired.push([robot.nowMs, i]));
        const cancelMs = 0.5 + Math.floor(robot.random() * 1000);
        robot.after(cancelMs, cancel);
        if (cancelMs > ms) wanted.push([ms, i]);
      }
      robot.after(999.9, () => log.push(wanted.length > 2000, String(wanted.sort((a, b) => a[0] - b[0])) === String(fired)))`);
    expect(runFile(file).reports).toEqual([
      [true, true],
      [true, true],
    ]);
  });

  test.each([
    ["slow", { kind: "slow", delayMs: 7 }, "a@157"],
    ["clock-drift", { kind: "clock-drift", rate: 2 }, "a@150"],
    ["clock-skew", { kind: "clock-skew", skewMs: 5000 }, "a@5150"],
    ["tick-loss", { kind: "tick-loss", rate: 1 }, "a@150"],
  ])("follow their rule under %s", (kind, rule, expected) => {
    const run = runFile(logging(AT_150), [rule]);
    expect(run.reports[0]).toEqual([expected]);
    const trueMs = { slow: 157, "clock-drift": 75 }[kind] ?? 150;
    expect(stepsOf(run, "timer-fired")[0]!.atMs).toBe(trueMs);
  });

  test("are not rounded in synchronous rounds", () => {
    expect(runFile(logging(AT_150), [], { synchronous: true }).reports[0]).toEqual(["a@150"]);
  });

  test("are canceled by a crash", () => {
    const { reports } = runFile(logging(AT_150, ordering("crash", 100, 10)));
    expect(reports).toEqual([["a@260"], ["a@150"]]);
  });

  test("wait for the end of a pause, and then run before the waiting messages", () => {
    const body = `${AT_150}; robot.after(160, () => note("b")); robot.after(400, () => note("c"));
      if (robot.id === 2) robot.after(110, () => robot.send(1, "m"));
      handlers.onMessage = () => note("m")`;
    const { reports } = runFile(logging(body, ordering("pause", 100, 200)));
    expect(reports[0]).toEqual(["a@300", "b@300", "m@300.1", "c@400"]);
  });

  test("keep gossip alive until they have run", () => {
    const file = protocolFile(`promisesConvergence: false,
      start(robot) {
        const forward = (words) => robot.after(1500, () => robot.neighbors.forEach((peer) => robot.send(peer, "w", { words })));
        if (robot.known.length > 0) forward(robot.known);
        return { onMessage: ({ learned }) => learned.length > 0 && forward(learned) };
      }`);
    const { outcome } = runFile(file, [], { robots: 4, topology: "line", sources: "r1" });
    expect(outcome.result!.measurements!.all!.timeMs).toBe(3 * 1501);
  });

  test("replace the ticks of a protocol without onTick, whose rounds then restate the time", () => {
    const file = `${logging(AT_150)}:rounds=1000000:observeEvery=1000000`;
    const { outcome, observation } = runFile(file, [], { gossipMs: 1 });
    expect(outcome.events).toBeLessThan(10);
    expect(observation.totals).toMatchObject({ rounds: 1_000_000, missedRounds: 0 });
    const ticking = runFile(logging(`${AT_150}; handlers.onTick = () => {}`));
    expect(stepsOf(ticking, "ticked")).toHaveLength(20);
  });

  test("let the picture of a robot without ticks follow its last input", () => {
    const file = logging(`let count = 0;
      for (let i = 0; i < 200; i++) robot.after(i < 100 ? 9 * i : 850, () => (count += 1));
      handlers.show = () => ({ value: count })`);
    const { shown } = runFile(file);
    // The limit for one round cuts only the burst, whose result appears within a round.
    expect(shown.filter(([atMs]) => atMs < 850)).toHaveLength(1 + 95);
    expect(shown.at(-1)).toEqual([expect.toSatisfy((atMs: number) => atMs <= 950), 200]);
  });

  test("leave no events behind when a long timeout is reset many times", () => {
    const file = logging(`let cancel;
      const step = () => { cancel?.(); cancel = robot.after(500, () => {}); robot.after(1, step); };
      step()`);
    expect(runFile(file).outcome.events).toBeLessThan(2 * 1000 + 30);
  });

  test("work through a copy of the robot", () => {
    const file = logging(`const copy = { ...robot };
      copy.after(5, () => { copy.persist(7); note(copy.restore()); })`);
    expect(runFile(file).reports[0]).toEqual(["7@5"]);
  });

  test.each([
    ["robot.after(() => {}, 5)", "after(delayMs, callback) needs a delay from 0 to 2,147,483,647"],
    ["robot.after(NaN, () => {})", "needs a delay from 0"],
    ["robot.after(-1, () => {})", "needs a delay from 0"],
    ["try { robot.after(5) } catch {}", "after(delayMs, callback) needs a function, got undefined"],
    ["const f = () => { robot.after(1, f); robot.after(1, f); }; f()", "more than 10,000 timers"],
    ["robot.after(5, () => missing)", "failed on r1: missing is not defined"],
    ["log.toJSON = () => robot.after(1, () => {})", "report must not set timers"],
    ["log.toJSON = robot.after(500, () => {})", "report must not cancel timers"],
    ["log.toJSON = () => robot.persist(1)", "report must not persist"],
    ["clearTimeout(robot.after(5, () => {}))", "call the function that robot.after has returned"],
    ["robot.after(5, () => {}, 7)", "passes no arguments to its callback"],
    ["robot.persist('term', 5)", "persist takes one value"],
    ["robot.restore('term')", "restore takes no key"],
    ["robot.persist()", "persist needs a JSON value, got undefined"],
    [
      "robot.persist({ votes: new Set() })",
      "persisted state must be JSON, got a value of type Set",
    ],
    ["robot.persist('x'.repeat(65535))", "persisted state must be at most 65,536 bytes"],
  ])("end the run with one error after %s", (body, message) => {
    expect(() => runFile(logging(body))).toThrow(message);
  });

  test("must not be set by the tick of an idle robot", () => {
    const file = protocolFile(`promisesConvergence: false,
      start: (robot) => ({ onTick: () => robot.after(5, () => {}), isIdle: () => true })`);
    expect(() => runFile(file, [{ kind: "late-start", delayMs: 500, robots: ["r2"] }])).toThrow(
      "onTick set a timer although isIdle had returned true",
    );
  });
});

describe("durable state", () => {
  const COUNT_STARTS = `const state = robot.restore() ?? { starts: 0 };
    state.starts += 1;
    robot.persist(state);
    state.starts = -1;
    robot.restore().starts = -2;
    log.push(robot.restore().starts)`;

  test("is a copy that survives a crash", () => {
    expect(runFile(logging(COUNT_STARTS, ordering("crash", 100, 10))).reports).toEqual([[2], [1]]);
  });

  test.each(["text", '"5"', 0, null, false, [1, "two"]])("restores %j as it was", (value) => {
    const file = logging(`robot.persist(${JSON.stringify(value)}); log.push(robot.restore())`);
    expect(runFile(file).reports[0]).toEqual([value]);
  });

  test("is erased by crash-amnesia, even on the robot that holds the unused word", () => {
    const rule = { kind: "crash-amnesia", everyMs: 500, downMs: 10, robots: ["r1"] };
    for (let seed = 1; seed <= 20; seed++) {
      const run = runFile(logging(COUNT_STARTS), [rule], { seed: String(seed) });
      expect(stepsOf(run, "generation-ended")).toHaveLength(2);
      expect(stepsOf(run, "persisted").map(({ state }) => state)).not.toContain('{"starts":2}');
      expect(run.outcome.violations).toEqual([]);
    }
  });

  test("is erased by a crash-amnesia that the observer orders, with every seed", () => {
    const file = logging(COUNT_STARTS, ordering("crash-amnesia", 100, 10));
    for (let seed = 1; seed <= 20; seed++) {
      const { observation, reports } = runFile(file, [], { seed: String(seed) });
      expect(observation.faults).toMatchObject([{ happenedAtMs: 100 }]);
      expect(reports).toEqual([[1], [1]]);
    }
  });

  test("is not erased by a swarm, but by a plan with crash-amnesia", async () => {
    const protocol = protocolFile(`parameters: { rounds: 10 },
      start(robot) {
        let count = robot.restore() ?? 0;
        const onTick = () => robot.persist((count += 1));
        return { onTick, report: () => count };
      },
      observe() {
        const seen = new Map();
        return (reports) => ({
          violation: [...reports].some(([id, count]) => count < seen.get(id) || !seen.set(id, count)) && "lost",
        });
      }`);
    const options = { protocol, robots: 3, seeds: 300, jobs: 1 };
    await checkProtocol({ ...options, swarm: true });
    const rules = [{ kind: "crash-amnesia", everyMs: 300, downMs: 10 }] as const;
    await expect(checkProtocol({ ...options, faults: { rules } })).rejects.toThrow("lost");
  });
});
