/** Tests that the playground's faults stay as set, and that the lesson describes its runs. */
import { describe, expect, it } from "vitest";

import { RunRecording } from "../../../lab/replay/run_recording.ts";
import { planOf } from "../../../lab/playground/plan.ts";
import { LESSON, presetOf } from "../../../lab/playground/lesson.ts";
import { parseFragment, type Settings, variantsOf } from "../../../lab/playground/settings.ts";
import type { SimulationOutcome } from "../../../lib/simulation/outcome.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { type Knowledge, Robots } from "../../../ui/web/client/robots.ts";

interface Played extends SimulationOutcome {
  readonly statesAt: (atS: number) => Knowledge[];
}

function play(settings: Settings, variant = 0): Played {
  const { scenario } = planOf(variantsOf(settings)[variant]!);
  const robots = new Robots(scenario.robots, scenario.words);
  const recording = new RunRecording(scenario, (block) => robots.add(block.robots));
  const outcome = simulate(scenario, { recorder: recording.step });
  recording.end();
  expect(outcome.violations).toEqual([]);
  return {
    ...outcome,
    statesAt: (atS) => Array.from({ length: robots.count }, (_, robot) => robots.at(robot, atS)),
  };
}

describe("playground faults", () => {
  it.each([30, 70, 90])("drops %i percent of messages over the whole run", (loss) => {
    const { fired, result } = play(parseFragment(`robots=40&loss=${loss}&delayMs=0`));
    expect(Math.abs((100 * fired[0]!) / result!.messages.sent - loss)).toBeLessThan(3);
  });

  it("delays every message of the run", () => {
    const { fired, result } = play(parseFragment("delayMs=50"));
    expect(fired).toEqual([result!.messages.sent]);
  });

  it.each(["loss=90", "cut=0-", "kill=r2:0-", "kill=r2:5000-"])(
    "does not converge with %s",
    (fault) => {
      expect(play(parseFragment(`robots=20&${fault}`)).rounds).toBeUndefined();
    },
  );

  it("converges after a partition that outlasts the default time limit", () => {
    expect(play(parseFragment("cut=0-12000")).rounds).toBeGreaterThan(120);
  });
});

describe("lesson", () => {
  it("step 1 starts with one informed robot and converges", () => {
    const { statesAt, rounds } = play(presetOf(1));
    expect(statesAt(0).filter(({ known }) => known > 0)).toHaveLength(1);
    expect(rounds).toBeDefined();
  });

  it("step 2 needs 12 rounds with push, 7 with pull and 6 with both", () => {
    expect([0, 1, 2].map((variant) => play(presetOf(2), variant).rounds)).toEqual([11.7, 7.35, 6]);
  });

  it("step 3 takes about twice as long as without loss", () => {
    const lossless = play({ ...presetOf(3), loss: 0 });
    expect(play(presetOf(3)).rounds! / lossless.rounds!).toBeCloseTo(2, 0);
  });

  it("step 3 suggests a loss rate that converges, in 24 rounds", () => {
    const loss = Number(/set Loss to (\d+)%/.exec(LESSON[2]!.conclusion)![1]);
    expect(play({ ...presetOf(3), loss }).rounds).toBe(24.25);
  });

  it("step 4 starts with one word per robot and stalls at half until the partition heals", () => {
    const { statesAt } = play(presetOf(4));
    const counts = [0, 1, 2].map((atS) => [...new Set(statesAt(atS).map(({ known }) => known))]);
    expect(counts).toEqual([[1], [10], [20]]);
  });

  it("step 5 has a quiescent left half while the right half lacks the word", () => {
    const states = play(presetOf(5)).statesAt(1.5);
    expect(states.slice(10).filter(({ condition }) => condition === "up")).toEqual([]);
    expect(states.slice(0, 10).filter(({ known }) => known > 0)).toEqual([]);
  });

  it("step 6 is won by r6, and cannot finish until a killed robot is revived", () => {
    expect(play(presetOf(6)).statesAt(10)[5]!.condition).toBe("winner");
    for (let robot = 0; robot < 10; robot++) {
      const kill = { kind: "kill", robot, fromMs: 0 } as const;
      expect(play({ ...presetOf(6), faults: [kill] }).done).toBe(0);
      expect(play({ ...presetOf(6), faults: [{ ...kill, toMs: 900 }] }).done).toBe(10);
    }
  });
});
