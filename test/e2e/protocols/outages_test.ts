/** Tests that the results of real robots do not depend on their ticks or grouping when some are down. */
import { expect, test } from "vitest";

import type { Rule } from "../../../lib/faults/plan.ts";
import { byTier, LONG } from "../../support/runs.ts";
import { finish, ONE_WORD, protocolWith, setUp } from "./fixture.ts";

const FROM_R1 = `${ONE_WORD} --sources r1 --quiet-period 0`;

function faults(...rules: Rule[]): string {
  return `--faults ${JSON.stringify({ rules })}`;
}

for (const [rows, tier] of byTier([1], [2, 4]))
  test.each(rows)(
    "a flood misses late robots, in the simulator and with %i per process",
    tier,
    async (size) => {
      const { run, start } = await setUp();
      const late = faults({ kind: "late-start", robots: ["r3-r4"], delayMs: 3000 });
      const options = `--protocol flood --robots 4 ${FROM_R1} ${late}`;
      const expected = { measurements: { residue: 0.5 }, messages: { sent: 5 }, hasStopped: true };
      expect(await finish(start(`sim ${options} --jobs 1 --json`))).toMatchObject(expected);
      expect(await finish(run(`${options} --robots-per-process ${size}`))).toMatchObject(expected);
    },
  );

for (const [rows, tier] of byTier([3], [1]))
  test.each(rows)(
    "a flood ends under endless kills, although a robot stays down (%i per process)",
    tier,
    async (size) => {
      const { run } = await setUp();
      const kills = faults(
        { kind: "crash", robots: ["r3"], everyMs: 100, downMs: 600_000 },
        { kind: "crash", robots: ["r2"], everyMs: 100, downMs: 100 },
      );
      const result = await finish(
        run(`--protocol flood --robots 3 --robots-per-process ${size} ${FROM_R1} ${kills}`),
      );
      expect(result).toMatchObject({ hasStopped: true, ending: { winner: "r1" } });
    },
  );

test("--kill-every does not keep a rumor going", LONG, async () => {
  const { run } = await setUp();
  const { stdout } = await run(
    `--protocol rumor --robots 200 --robots-per-process 100 --kill-every 20ms ${ONE_WORD}`,
  ).finished;
  expect(JSON.parse(stdout)).toMatchObject({ hasStopped: true });
});

test("--wait-for-all counts the messages after every robot has the secret", async () => {
  const { run } = await setUp({
    "p.js": protocolWith(`let left = 15;
      const onTick = () => { if (left > 0 && left--) robot.send(robot.neighbors[0], "late"); };
      return { onTick, isIdle: () => left === 0 };`),
  });
  const result = await finish(
    run(
      "--protocol p.js --robots 2 --robots-per-process 2 --copies 2 --wait-for-all --quiet-period 0",
    ),
  );
  expect(result).toMatchObject({
    hasStopped: true,
    diedOut: null,
    measurements: { end: { messagesPerRobot: 15 } },
  });
});

for (const [rows, tier] of byTier<[protocol: string, size: number, afterMs: number]>(
  [["anti-entropy", 3, 0]],
  [
    ["anti-entropy", 1, 1000],
    ["flood", 1, 0],
    ["rumor:k=20", 6, 0],
  ],
))
  test.each(rows)(
    "%s with %i per process wins on a line that a crash splits at %i ms",
    tier,
    async (protocol, size, afterMs) => {
      const { run } = await setUp();
      const plan = faults(
        { kind: "crash-stop", robots: ["r5"], afterMs },
        { kind: "mute", robots: ["r5"] },
      );
      const result = await finish(
        run(
          `--protocol ${protocol} --topology line --robots 6 --robots-per-process ${size} ${FROM_R1} ${plan}`,
        ),
      );
      expect(result).toMatchObject({
        diedOut: { robotsComplete: 4, knownFraction: 0.8, components: 2 },
        hasStopped: protocol !== "anti-entropy",
      });
    },
  );

test.each(["anti-entropy", "rumor"])(
  "%s ends without a broken promise if crashes isolate each half of the secret",
  LONG,
  async (protocol) => {
    const { run } = await setUp();
    const plan = faults({ kind: "crash-stop", robots: ["r2"] });
    const result = await finish(
      run(`--protocol ${protocol} --topology line --robots 3 --words 2 --copies 1 ${plan}`),
      1,
    );
    expect(result.diedOut).toEqual({ robotsComplete: 0, knownFraction: 0.5, components: 2 });
    expect(result.stderr).not.toMatch(/promise|failed/);
  },
);

test("a protocol that never stops ends on a split graph, without a total", LONG, async () => {
  const { run } = await setUp({
    "p.js": protocolWith(`const onTick = () => robot.send(robot.neighbors[0], "ask");
      return { onTick, isIdle: () => false };`),
  });
  const plan = faults({ kind: "crash-stop", robots: ["r2"] });
  const options = `--protocol p.js --topology line --robots 4 --wait-for-all ${FROM_R1} ${plan}`;
  expect(await finish(run(options))).toMatchObject({
    diedOut: { robotsComplete: 1, components: 2 },
    hasStopped: false,
  });
});

test.each(["anti-entropy", "flood", "flood --crash-at 1ms"])(
  "%s ends on a split graph although some robot is always down",
  LONG,
  async (protocol) => {
    const { run } = await setUp();
    const ring = "--topology ring --robots 100 --robots-per-process 50 --seed 1";
    const result = await finish(
      run(`--protocol ${protocol} ${ring} --crash 0.3 --kill-every 20ms`),
      1,
    );
    expect(result.ending.kind).toBe("died-out");
  },
);
