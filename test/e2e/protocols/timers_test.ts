/** Tests `robot.after` on real robots. */
import { expect, test } from "vitest";

import type { Rule } from "../../../lib/faults/plan.ts";
import { finish, ONE_WORD, protocolWith, setUp } from "./fixture.ts";

function faults(...rules: Rule[]): string {
  return `--faults ${JSON.stringify({ rules })}`;
}

/** Returns a file in which `body` sets `isDone` and `problem`. Its observer may order faults in round 1. */
function checked(body: string, orders = "[]"): Record<string, string> {
  const file = `export default {
    parameters: { rounds: 3000 },
    start(robot) {
      let isDone = false, problem = false, onMessage;
      ${body}
      return { onMessage, report: () => ({ isDone, problem }) };
    },
    observe: (robots) => (reports, round) => ({
      done: reports.size === robots && [...reports.values()].every(({ isDone }) => isDone),
      violation: [...reports.values()].find(({ problem }) => problem)?.problem,
      faults: round === 1 && ${orders},
    }),
  };`;
  return { "p.js": file };
}

test.each([
  [2, 1],
  [2000, 2000],
])("timers of %i robots fire once, in order and never early", async (robots, size) => {
  const { run } = await setUp(
    checked(`let fired = 0;
      robot.after(1, () => (problem = "a canceled timer has fired"))();
      robot.after(3, () => {
        const setAtMs = robot.nowMs;
        for (let i = 99; i >= 0; i--) {
          robot.after(i * 0.3, () => {
            if (robot.nowMs < setAtMs + i * 0.3) problem = "early";
            if (fired++ !== i) problem = "out of order";
            isDone = fired === 100;
          });
        }
      });`),
  );
  const result = await finish(
    run(`--protocol p.js --robots ${robots} --robots-per-process ${size}`),
  );
  expect(result.violations).toEqual([]);
});

test("a drifting clock scales a timer", async () => {
  const { run } = await setUp(
    checked(`isDone = robot.id === 2;
      robot.after(robot.id === 1 ? 20_000 : 19_000, () => {
        isDone = true;
        problem = robot.id === 2 ? "r1 is not fast" : robot.nowMs < 20_000 && "early";
      });`),
  );
  const drift = faults({ kind: "clock-drift", rate: 10, robots: ["r1"] });
  const result = await finish(run(`--protocol p.js --robots 2 ${drift}`));
  expect(result.violations).toEqual([]);
});

test("a crash in a group cancels the robot's timers", async () => {
  const { run } = await setUp(
    checked(
      `if (robot.id === 1 && robot.nowMs === 0) robot.after(3000, () => robot.send(2, "ghost"));
      else robot.after(3200, () => (isDone = true));
      onMessage = () => (problem = "a timer has survived a crash");`,
      '[{ kind: "crash", robot: 1, forMs: 0 }]',
    ),
  );
  const result = await finish(run("--protocol p.js --robots 2 --robots-per-process 2"));
  expect(result.restarts).toBe(1);
});

test.each([1, 2])(
  "a pause holds timers, drops none from a full queue, and is no overload (%i per process)",
  async (size) => {
    const { run } = await setUp(
      checked(
        `let fired = 0;
        if (robot.id === 2) isDone = true;
        else for (let i = 0; i < 500; i++) robot.after(2000, () => {
          if (robot.nowMs < 2500) problem = "a timer has fired during the pause";
          isDone = ++fired === 500;
        });`,
        '[{ kind: "pause", robot: 1, forMs: 2500 }]',
      ),
    );
    const result = await finish(
      run(`--protocol p.js --robots 2 --robots-per-process ${size} --inbox-max 10`),
    );
    expect(result.overload ?? "").not.toContain("timers");
  },
);

test("a slow robot runs its timers late, which is no overload", async () => {
  const { run } = await setUp(
    checked(`for (let i = 0; i < 3; i++) robot.after(2000, () => {
      if (robot.nowMs < 2290) problem = "not slow";
      isDone = i === 2;
    });`),
  );
  const slow = faults({ kind: "slow", delayMs: 300 });
  const result = await finish(run(`--protocol p.js --robots 2 ${slow}`));
  expect(result.overload ?? "").not.toContain("timers");
});

test("timers that the machine cannot run in time are overload", async () => {
  const { run } = await setUp(
    checked(`let sum = 0;
      (function work(left) {
        for (let i = 0; i < 100_000; i++) sum += Math.sin(i);
        if (left > 0) robot.after(1, () => work(left - 1));
        else isDone = sum !== 0;
      })(5);`),
  );
  const { caveats } = await finish(run("--protocol p.js --robots 100 --robots-per-process 100"));
  expect(caveats).toContainEqual({
    code: "overload",
    fact: expect.stringMatching(/\d+% of the timers were late, by .* on average/),
    advice: expect.stringContaining("longer timers"),
  });
});

test("gossip does not die out while a robot has a timer", async () => {
  const { run } = await setUp({
    "p.js":
      protocolWith(`if (robot.id === 1) robot.after(2000, () => robot.send(2, "late", { words: robot.known }));
      return { isIdle: () => true };`),
  });
  const result = await finish(
    run(`--protocol p.js --robots 2 ${ONE_WORD} --sources r1 --quiet-period 0`),
  );
  expect(result).toMatchObject({ robotsComplete: 2, hasStopped: true });
});

test("an error in a timer ends the run", async () => {
  const { run } = await setUp(checked('robot.after(5, () => { throw new Error("boom"); });'));
  const { code, stderr } = await run("--protocol p.js --robots 2").finished;
  expect([code, stderr]).toEqual([2, expect.stringContaining("boom")]);
});

test("a timer that still holds the words back breaks no promise", async () => {
  const { run } = await setUp({
    "p.js": `export default {
      promisesConvergence: true,
      start: (robot) => ({
        onMessage({ learned: words }) {
          robot.after(60_000, () => robot.send(3 - robot.id, "word", { words }));
        },
      }),
    };`,
  });
  const stream = "--publish-every 100ms --words 2 --warm-up 0 --cool-down 500ms";
  const result = await finish(run(`--protocol p.js --robots 2 ${stream}`));
  expect(result.caveats.map(({ code }) => code)).toContain("promise-unchecked");
});
