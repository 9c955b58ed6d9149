/** Tests the faults that an observer orders in a real run. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { byTier, everyNth } from "../../support/runs.ts";
import { finish, setUp } from "./fixture.ts";

/**
 * Robots ping each other, and report their starts and the longest silence of r1. The observer orders
 * each fault once the previous one is over, and checks that r1 is absent while it should be down.
 */
function ordering(orders: readonly object[]): Record<string, string> {
  const file = `export default {
    parameters: { rounds: 3000 },
    start(robot) {
      const lives = (robot.restore() ?? 0) + 1;
      let heardAtMs = 0, silence = [0, 0];
      robot.persist(lives);
      (function ping() {
        for (const peer of robot.neighbors) robot.send(peer, "ping", { data: robot.nowMs });
        robot.after(10, ping);
      })();
      return {
        onMessage({ from, data }) {
          if (from !== 1) return;
          if (data - heardAtMs > silence[1] - silence[0]) silence = [heardAtMs, data];
          heardAtMs = data;
        },
        report: () => ({ lives, silence, heardAtMs }),
      };
    },
    observe() {
      const orders = ${JSON.stringify(orders)};
      let ordered = 0;
      return (reports, _, timeMs, { faults }) => {
        const last = faults.at(-1);
        const endMs = last ? last.atMs + last.forMs : 0;
        const violation = last?.kind.startsWith("crash") && timeMs < endMs && reports.has(1) && "r1 is up";
        const { silence = [], heardAtMs } = reports.get(2);
        const isCalm = faults.length === ordered && heardAtMs > endMs + 20 && reports.has(1);
        const next = isCalm && orders.shift();
        if (next) ordered += 1;
        return {
          violation,
          done: isCalm && !next,
          faults: next && [next].flat().map(({ inMs = 0, ...order }) => ({ ...order, atMs: timeMs + inMs })),
          lives: reports.get(1)?.lives,
          silentFromMs: silence[0],
          silentToMs: silence[1],
          seenAtMs: last?.atMs,
        };
      };
    },
  };`;
  return { "p.js": file };
}

const PLACES = {
  "this host": "",
  "a group": "--robots-per-process 2",
  "another host": "--hosted 0",
};

/** The error of the processes' clocks, which they take from Redis. */
const CLOCK_MS = 20;

const CASES = Object.keys(PLACES).flatMap((place) => [
  [{ kind: "crash", robot: 1 }, place, 2],
  [{ kind: "pause", robot: 1 }, place, 1],
  [{ kind: "partition", groups: [[1]] }, place, 1],
  [{ kind: "crash-amnesia", robot: 1 }, place, 1],
]) as [{ kind: string }, keyof typeof PLACES, number][];

for (const [rows, tier] of byTier(...everyNth(3, CASES)))
  test.each(rows)(
    "%j silences a robot on %s from the reported time on",
    tier,
    async (order, place, lives) => {
      const { run, start, name, cwd } = await setUp(
        ordering([{ ...order, forMs: 1500, inMs: 700.5 }]),
      );
      const running = run(`--protocol p.js --robots 2 --runs-dir runs ${PLACES[place]}`);
      if (place === "another host") start(`host ${name} --protocol p.js --hosted 2 --wait 5m`);
      const { observation, faultHistory, status } = await finish(running);
      const { values, faults } = observation!;
      const { atMs, happenedAtMs } = faults![0]!;
      expect([status, faults]).toMatchObject(["passed", [{ ...order, index: 0 }]]);
      expect(values).toMatchObject({ lives, seenAtMs: happenedAtMs });
      expect(happenedAtMs).toBeGreaterThanOrEqual(atMs);
      expect(values["silentFromMs"]).toBeLessThan(happenedAtMs! + CLOCK_MS);
      expect(values["silentToMs"]).toBeGreaterThan(happenedAtMs! + 1500 - CLOCK_MS);
      expect(faultHistory).toMatchObject([
        { what: expect.stringContaining(`aimed ${order.kind} of`) },
      ]);
      expect(Math.abs(faultHistory[0]!.fromMs - happenedAtMs!)).toBeLessThan(CLOCK_MS);
      expect(faultHistory[0]!.toMs).toBeGreaterThan(happenedAtMs! + 1500 - CLOCK_MS);
      const record = JSON.parse(readFileSync(join(cwd, "runs", name, "run.json"), "utf8"));
      expect(record.result.observation.faults).toEqual(faults);
    },
  );

test.each([1, 2])("an order for a robot that is down is skipped (%i per process)", async (size) => {
  const crash = { kind: "crash", robot: 1, forMs: 1500, inMs: 700 };
  const { run } = await setUp(ordering([[crash, { ...crash, kind: "crash-amnesia", inMs: 1200 }]]));
  const { observation, faultHistory, caveats } = await finish(
    run(`--protocol p.js --robots 2 --robots-per-process ${size}`),
    3,
  );
  expect(caveats[0]!.fact).toContain("never fired: a crash-amnesia that the observer ordered");
  expect(observation).toMatchObject({
    values: { lives: 2 },
    faults: [{ happenedAtMs: expect.any(Number) }, { happenedAtMs: null }],
  });
  expect(faultHistory).toHaveLength(1);
});

test("aimed kills do not use up a robot's restarts, or delay them", async () => {
  const kills = 3;
  const { run } = await setUp({
    "p.js": `export default {
      parameters: { rounds: 6000 },
      start: () => ({ report: () => 0 }),
      observe: () => (reports, _, timeMs, { faults }) => ({
        done: faults.length >= ${kills},
        faults: faults.length < ${kills} && [{ kind: "crash", robot: 1, atMs: timeMs + 1000, forMs: 0 }],
      }),
    };`,
  });
  const { stderr } = await finish(run("--protocol p.js --robots 2 --log-level info"));
  const ends = stderr.split("\n").filter((line) => line.includes('"robot-ended"'));
  expect(ends.slice(0, kills).map((line) => JSON.parse(line).delayMs)).toEqual([0, 0, 0]);
});
