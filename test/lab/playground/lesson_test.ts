/** Tests that the playground's faults stay as set, and that the lesson and the examples describe their runs. */
import { describe, expect, it } from "vitest";

import { CONTROLS, SIZES } from "../../../lab/playground/controls.ts";
import { RunRecording } from "../../../lab/replay/run_recording.ts";
import { EXAMPLES, exampleSettings } from "../../../lab/playground/examples.ts";
import { planOf } from "../../../lab/playground/plan.ts";
import { isRevealed, LESSON, presetOf } from "../../../lab/playground/lesson.ts";
import {
  hasEffect,
  LIMITS,
  parseFragment,
  type Settings,
  toFragment,
  variantsOf,
} from "../../../lab/playground/settings.ts";
import { PermanentCrashes } from "../../../lib/faults/permanent_crashes.ts";
import type { SimulationOutcome } from "../../../lib/simulation/outcome.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { PROTOCOL_NAMES } from "../../../robots/protocols/choice.ts";
import { assignWords } from "../../../robots/secret/distribute.ts";
import { type Knowledge, Robots } from "../../../ui/web/client/robots.ts";

interface Played extends SimulationOutcome {
  readonly statesAt: (atS: number) => Knowledge[];
}

function play(settings: Settings, variant = 0): Played {
  const { scenario } = planOf(variantsOf(settings)[variant]!);
  const robots = new Robots(scenario.robots, scenario.words);
  const recording = new RunRecording(scenario);
  const outcome = simulate(scenario, { recorder: recording.step });
  recording.end();
  for (const block of recording.blocks) robots.add(block.robots);
  expect(outcome.violations).toEqual([]);
  return {
    ...outcome,
    statesAt: (atS) => Array.from({ length: robots.count }, (_, robot) => robots.at(robot, atS)),
  };
}

function valuesOf(settings: Settings): Readonly<Record<string, number>> {
  return play(settings).result!.observation!.values;
}

/** Applies the suggestion of an example, which names a slider or a parameter. */
function suggested(protocol: string): Settings {
  const [, label, value] = /^Set (.+) to (\d+)/.exec(EXAMPLES[protocol]!.suggestion)!;
  const slider = { Loss: "loss", "Permanent crashes": "crash" }[label!];
  const change = `${slider ?? `protocol.${label}`}=${value}`;
  const params = new URLSearchParams(toFragment(exampleSettings(protocol)));
  for (const [name, given] of new URLSearchParams(change)) params.set(name, given);
  return parseFragment(params.toString());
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

  it.each(["loss=90", "cut=0-"])("does not converge with %s", (fault) => {
    expect(play(parseFragment(`robots=20&${fault}`)).rounds).toBeUndefined();
  });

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

  it("step 5 agrees on the average, but on another value with the suggested loss", () => {
    const loss = Number(/set Loss to (\d+)%/.exec(LESSON[4]!.conclusion)![1]);
    expect(valuesOf(presetOf(5))["error"]).toBeLessThan(1e-6);
    const { error, spread } = valuesOf({ ...presetOf(5), loss });
    expect(spread).toBeLessThan(1e-6);
    expect(error).toBeGreaterThan(0.01);
  });

  it("step 6 loses one robot in round 10, and its verdict comes long after the suspicion", () => {
    const { curve, values } = play(presetOf(6)).result!.observation!;
    expect([curve[9]!.robotsUp, curve[11]!.robotsUp]).toEqual([20, 19]);
    expect(values["detected"]).toBe(1);
    expect(values["verdict_s"]).toBeGreaterThan(3 * values["suspicion_s"]!);
  });
});

const range = ([min, max]: readonly [number, number], step: number): number[] =>
  Array.from({ length: (max - min) / step + 1 }, (_, i) => min + i * step);

/** Returns the phrases that a step must have, according to the scenarios that it simulates. */
function phrasesOf(settings: Settings): string[] {
  const scenarios = variantsOf(settings).map((variant) => planOf(variant).scenario);
  const scenario = scenarios[0]!;
  const { plan, words, robots, protocol, gossipMs } = scenario;
  const crashes = new PermanentCrashes(plan, scenario);
  const shares = [...assignWords(words, scenario, crashes).values()];
  const loss = plan.rules.find((rule) => rule.kind === "loss");
  const spans = plan.rules
    .filter((rule) => rule.kind === "partition")
    .map(
      ({ afterMs, untilMs }) =>
        `from round ${afterMs! / gossipMs} ${untilMs ? `to ${untilMs / gossipMs}` : "on"}`,
    );
  const crashed = robots - crashes.survivors;
  expect(shares.flat()).toHaveLength(words);
  switch (settings.lesson) {
    case 1:
      expect([shares.length, protocol.parameters]).toMatchObject([
        1,
        { fanout: 1, exchange: "push-pull" },
      ]);
      return ["a single word"];
    case 2:
      return [
        scenarios.length === 3
          ? "Which is fastest?"
          : `How fast is ${protocol.parameters["exchange"]}?`,
      ];
    case 3:
      return [loss ? `drops ${Math.round(loss.rate * 100)}% of` : "drops no messages"];
    case 4:
      return [
        `has ${words} word`,
        shares.length === robots && words === robots ? "one per robot" : "on only one robot",
        spans.length > 0 ? `halves ${spans.join(" and ")}.` : "no partition",
      ];
    case 5:
      expect(protocol.name).toBe("push-sum");
      return ["its own number"];
    default:
      expect([crashed > 0, crashes.lastMs / gossipMs]).toEqual([true, 10]);
      expect(protocol.parameters["probeMs"]).toBe(10 * gossipMs);
      return [`${crashed === 1 ? "One robot crashes" : `${crashed} robots crash`} in round 10,`];
  }
}

describe("a lesson step with changed settings", () => {
  const cuts = ["", "cut=0-1000", "cut=0-450", "cut=320-", "cut=0-1000&cut=1100-1250"];
  const CHANGES: Partial<Record<(typeof CONTROLS)[number], Partial<Settings>[]>> = {
    exchange: (["push", "pull", "push-pull", "all"] as const).map((exchange) => ({ exchange })),
    loss: range(LIMITS.loss, 5).map((loss) => ({ loss })),
    words: range(LIMITS.words, 1).map((words) => ({ words })),
    cut: cuts.map((link) => ({ faults: parseFragment(link).faults })),
    robots: [{}],
  };

  /** Returns each value of each control that a step offers, with each number of robots. */
  function offered(lesson: number): Settings[] {
    const preset = presetOf(lesson);
    const { protocol } = planOf(variantsOf(preset)[0]!).scenario;
    return CONTROLS.filter((name) => isRevealed(name, preset) && hasEffect(name, preset, protocol))
      .flatMap((name) => CHANGES[name] ?? expect.fail(`no values for ${name}`))
      .flatMap((change) => SIZES.map((robots) => ({ ...preset, ...change, robots })));
  }

  it.each([1, 2, 3, 4, 5, 6])(
    "step %i describes its run for every setting that it offers",
    (lesson) => {
      for (const settings of offered(lesson))
        for (const phrase of phrasesOf(settings))
          expect(LESSON[lesson - 1]!.text(settings), toFragment(settings)).toContain(phrase);
    },
  );

  it.each([2, 5])("in step 6 with %i robots, the others detect the crash", (robots) => {
    expect(valuesOf({ ...presetOf(6), robots })["detected"]).toBe(1);
  });
});

describe("examples", () => {
  it.each(PROTOCOL_NAMES)("the settings of %s survive in a link", (protocol) => {
    const settings = exampleSettings(protocol);
    expect(EXAMPLES).toHaveProperty(protocol);
    expect(parseFragment(toFragment(settings))).toEqual(settings);
  });

  it("anti-entropy converges with 30% loss", () => {
    const settings = exampleSettings("anti-entropy");
    expect([settings.loss, play(settings).rounds]).toEqual([30, expect.any(Number)]);
  });

  it("rumor misses five robots, and none with the suggested k", () => {
    expect(play(exampleSettings("rumor")).result!.diedOut?.robotsComplete).toBe(95);
    expect(play(suggested("rumor")).rounds).toBeDefined();
  });

  it("flood reaches the average robot at least twice, and misses a few with loss", () => {
    const { rounds, result } = play(exampleSettings("flood"));
    expect(rounds).toBeDefined();
    expect(result!.payloadMessages).toBeGreaterThan(2 * 100);
    expect(play(suggested("flood")).result!.diedOut?.robotsComplete).toBe(93);
  });

  it("plumtree sends each word after the first over the 19 edges of a tree, and repairs loss", () => {
    const settings = exampleSettings("plumtree");
    const first = play({ ...settings, words: 1 }).result!;
    const all = play(settings).result!;
    expect(all.payloadMessages - first.payloadMessages).toBe(19 * (settings.words - 1));
    expect(all.deliveries!.delivered).toBe(1);
    expect(play(suggested("plumtree")).result!.deliveries!.delivered).toBeGreaterThan(0.9);
  });

  it("gossipsub delivers all words from round 50 on, with more duplicates in a larger mesh", () => {
    const settings = exampleSettings("gossipsub");
    const { delivered, duplicates } = play(settings).result!.deliveries!;
    expect([planOf(settings).scenario.stream?.warmUpMs, delivered]).toEqual([5000, 1]);
    const larger = play(suggested("gossipsub")).result!.deliveries!;
    expect(larger.duplicates).toBeGreaterThan(2 * duplicates!);
  });

  it("push-sum and swim are the last steps of the lesson, and loss makes swim suspect healthy robots", () => {
    expect({ ...exampleSettings("push-sum"), lesson: 5 }).toEqual(presetOf(5));
    expect({ ...exampleSettings("swim"), lesson: 6 }).toEqual(presetOf(6));
    expect(valuesOf(exampleSettings("swim"))["false_suspicions"]).toBe(0);
    expect(valuesOf(suggested("swim"))["false_suspicions"]).toBeGreaterThan(0);
  });

  it("raft loses its leader and elects another, and takes far longer with the suggested timeout", () => {
    const { observation } = play(exampleSettings("raft")).result!;
    expect(observation!.faults).toMatchObject([
      { kind: "crash", happenedAtMs: expect.any(Number) },
    ]);
    expect(valuesOf(suggested("raft"))["downtime_ms"]).toBeGreaterThan(
      2 * observation!.values["downtime_ms"]!,
    );
  });

  it("cyclon has links to crashed robots from round 15 on, and forgets all of them", () => {
    for (const settings of [exampleSettings("cyclon"), suggested("cyclon")]) {
      const { curve, values } = play(settings).result!.observation!;
      expect(curve.find((row) => row.values["dead_links"]! > 0)?.round).toBe(15);
      expect(values["dead_links"]).toBe(0);
    }
  });
});
