/** Tests streams of words in the simulator, from the settings and a real file to the outcome. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { scenarioOf } from "../../../lab/simulator/series.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { describeDeliveries } from "../../../lib/gossip/deliveries.ts";
import { describeOverload } from "../../../lib/gossip/measurements.ts";
import { GossipTally } from "../../../results/gossip_tally.ts";
import { caveatsOf, caveatText } from "../../../results/verdict.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import { needsStream } from "../../../robots/protocols/choice.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { runs } from "../../support/runs.ts";
import { stepsOf } from "./steps.ts";

const STREAM = { robots: 5, words: 4, publishEveryMs: 100, warmUpMs: 200, coolDownMs: 500 };

function run(settings: SettingValues) {
  const { series, protocolSource } = planSimulation({ ...STREAM, ...settings });
  const protocolModule = protocolSource && compileProtocol(protocolSource);
  const steps: SimulationStep[] = [];
  const outcome = simulate(series.base, { protocolModule, recorder: (step) => steps.push(step) });
  return { scenario: series.base, steps, outcome, ...outcome.result!.deliveries! };
}

function fileWith(handlers: string, promisesConvergence = false, upkeep = "[]"): string {
  const path = join(tempDirectory(), "mine.js");
  writeFileSync(
    path,
    `export default { promisesConvergence: ${promisesConvergence}, upkeep: ${upkeep}, start: (robot) => ({ ${handlers} }) };`,
  );
  return path;
}

function warningOf(protocol: string): string | undefined {
  return caveatsOf({ setup: run({ protocol }).scenario }).map(caveatText)[0];
}

function planOf(...rules: object[]): string {
  return JSON.stringify({ rules });
}

describe("a stream", () => {
  test("publishes each word on time, and ends after the cool-down", () => {
    const result = run({ protocol: "flood", latency: "30ms" });
    const times = stepsOf(result, "published").map(({ word, atMs }) => [word, atMs]);
    expect(times).toEqual([0, 1, 2, 3].map((word) => [word, 200 + 100 * word]));
    expect(stepsOf(result, "generation-started").flatMap(({ knows }) => knows)).toEqual([]);
    expect(result.outcome).toMatchObject({ virtualMs: 1000, done: 0, violations: [] });
    expect(result.outcome.result!.ending.kind).toBe("measured");
    expect(result).toMatchObject({ expected: 16, count: 16, p50Ms: 30, p99Ms: 30, duplicates: 3 });
  });

  test.for([
    { kind: "pause", everyMs: 250, forMs: 200, untilMs: 500 },
    { kind: "crash", everyMs: 250, downMs: 200, untilMs: 500 },
  ])("publishes a word once, and late if a $kind delays it", (rule) => {
    const faults = planOf({ ...rule, robots: ["r1"] });
    const result = run({ protocol: "flood", sources: "r1", latency: "10ms", faults });
    const published = stepsOf(result, "published");
    const delaysMs = published.map(({ word, atMs }) => atMs - 200 - 100 * word);
    expect(published.map(({ word }) => word)).toEqual([0, 1, 2, 3]);
    expect(Math.max(...delaysMs)).toBeGreaterThan(50);
    expect(result.p99Ms).toBeCloseTo(Math.max(...delaysMs) + 10, 2);
    expect(result).toMatchObject({ count: 16, duplicates: 3, outcome: { violations: [] } });
  });

  test("counts the words of a publisher that stays down", () => {
    const faults = planOf({ kind: "crash", robots: ["r1"], everyMs: 50, downMs: 60_000 });
    const result = run({ protocol: "flood", sources: "r1-r2", faults });
    expect(result).toMatchObject({ undeliveredWords: 2, count: 6 });
    expect(describeDeliveries(result)[0]![1]).toBe("at least 37.5% (6 of 16)");
  });

  test("has one publisher for each word, however many sources there are", () => {
    expect(stepsOf(run({ protocol: "flood", sources: "5" }), "published")).toHaveLength(4);
  });

  test("has a warning if it starts before gossipsub's robots have subscribed", () => {
    expect(warningOf("gossipsub")).toContain("raise --warm-up");
    expect(["gossipsub:joinMs=200", "flood"].map(warningOf)).toEqual([undefined, undefined]);
  });

  test("counts a restarted robot's first delivery only", () => {
    // The restarted robots catch up before the last word, at which the costs of anti-entropy end.
    const stream = { publishEveryMs: 1500, coolDownMs: 4000 };
    const result = run({ ...stream, killEveryMs: 150, faultMs: 3000 });
    expect(result).toMatchObject({ expected: 16, count: 16, delivered: 1 });
    const lastMs = stepsOf(result, "learned").at(-1)!.atMs;
    const copies = stepsOf(result, "received").flatMap(
      (step) => (step.atMs <= Math.ceil(lastMs) && "update" in step && step.update) || [],
    );
    expect(result.duplicates).toBeCloseTo(copies.length / 16 - 1, 2);
    expect(result.duplicates).toBeGreaterThan(0.5);
  });

  test("has no percentile that the missing deliveries could improve, alone or in a sweep", () => {
    const faults = planOf({ kind: "deaf", robots: ["r5"] });
    const results = [{}, { faults }].map((each) =>
      run({ protocol: "flood", sources: "r1", ...each }),
    );
    expect(results[1]).toMatchObject({ delivered: 0.75, p50Ms: expect.any(Number), p99Ms: null });
    expect(results[1]!.coverageMs).toHaveLength(75);
    const tally = new GossipTally(results[0]!.scenario);
    for (const { scenario, outcome } of results) tally.add(scenario, outcome);
    expect(tally.totals.deliveries).toMatchObject({
      delivered: 0.875,
      p50Ms: expect.closeTo((results[0]!.p50Ms! + results[1]!.p50Ms!) / 2, 2),
      p99Ms: null,
      runsWith: { p50Ms: 2, p99Ms: 1 },
    });
  });

  test("is overloaded by a lag that matters to its latency, at any gossip interval", () => {
    const readings = { all: null, end: { ...run({}).totals, missedRounds: 0, lagMs: 6 } };
    expect(describeOverload(readings, 1000, 50)).toBe("messages were 6 ms late on average");
    expect(describeOverload(readings, 1000, 100)).toBeUndefined();
  });

  test("gives the same measurements with and without the checkers", () => {
    const { scenario, outcome } = run({ coolDownMs: 1 });
    expect(outcome.virtualMs).toBeGreaterThan(501);
    expect(outcome.result!.deliveries!.delivered).toBeLessThan(1);
    expect(simulate(scenario, { checked: false }).result).toEqual(outcome.result);
  });

  test.for([
    ["onMessage() {}", "gossip died out: 5 robots lack words"],
    ["onTick() {}", "gossip was still active at the deadline: 5 robots lack words"],
  ])("checks a promise of convergence after a short cool-down, with %s", ([handlers, what]) => {
    const { outcome } = run({ protocol: fileWith(handlers!, true), coolDownMs: 1 });
    expect(outcome.violations[0]!.what).toContain(what);
    expect(outcome.result!.ending.kind).toBe("failed");
  });

  test("needs no isIdle, and gives each publication its own random numbers", () => {
    const protocol = fileWith(
      `onTick() {}, onMessage({ from, name }) {
        if (from === robot.id) robot.send(2, name, { data: robot.random() + robot.random() });
      }`,
    );
    const sent = stepsOf(run({ protocol, sources: "r1" }), "sent");
    expect(sent.map((step) => "name" in step && step.name)).toEqual(Array(4).fill("publish"));
    expect(new Set(sent.map((step) => "data" in step && step.data)).size).toBe(4);
  });

  test("lets an idle robot send upkeep, which is neither gossip under way nor a cost", () => {
    const forward =
      'onMessage: ({ name, words }) => name === "publish" && robot.send(2, "word", { words })';
    const pinging = (upkeep: string, payload = "{ data: 1 }") =>
      fileWith(
        `${forward}, isIdle: () => true, onTick: () => robot.nowMs > 700 && robot.send(robot.neighbors[0], "ping", ${payload})`,
        false,
        upkeep,
      );
    const settings = { sources: "r1", latency: "150ms" };
    const { bytes } = run({ ...settings, protocol: fileWith(forward) });
    const result = run({ ...settings, protocol: pinging('["ping"]') });
    expect(result).toMatchObject({ delivered: 0.25, isCutOff: false, bytes });
    expect(() => run({ ...settings, protocol: pinging("[]", "{}") })).toThrow("although isIdle");
    expect(() => run({ ...settings, protocol: pinging('["word"]') })).toThrow("cannot carry words");
    expect(() => run({ ...settings, protocol: pinging('"ping"') })).toThrow("must be a list");
  });

  test("is cut off by a message that has only a name, unless that is upkeep", () => {
    const protocol = fileWith(
      'onMessage: ({ name }) => name === "publish" && robot.send(2, "news")',
    );
    const isCutOff = (latency: string) => run({ protocol, sources: "r1", latency }).isCutOff;
    expect(["400ms", "600ms"].map(isCutOff)).toEqual([false, true]);
  });

  test("is cut off if robots keep being killed, and each restart revives the gossip", () => {
    const protocol = fileWith(
      'onMessage: (robot.nowMs > 0 && robot.send(robot.neighbors[0], "hello"), () => {})',
    );
    expect(run({ protocol, killEveryMs: 300, coolDownMs: 2000 }).isCutOff).toBe(true);
    expect(run({ protocol, killEveryMs: 300, faultMs: 1000, coolDownMs: 2000 }).isCutOff).toBe(
      false,
    );
  });

  test.for(["anti-entropy", "rumor", "gossipsub"])(
    "is not cut off once %s has reached all that a split graph allows",
    (protocol) => {
      const split = { robots: 12, topology: "line", crash: 0.5, words: 12, warmUpMs: 4000 };
      const result = run({ ...split, protocol, coolDownMs: 8000 });
      expect(result.undeliveredWords).toBeGreaterThan(0);
      expect(result.isCutOff).toBe(false);
    },
  );

  test("is cut off by a robot that is down, unless other restarts have not revived the gossip", () => {
    const down = { kind: "crash", robots: ["r2"], everyMs: 50, downMs: 60_000 };
    const churn = { kind: "crash", robots: ["r3"], everyMs: 50, downMs: 10 };
    const results = [planOf(down), planOf(down, churn)].map((faults) =>
      run({ protocol: "flood", sources: "r1", faults }),
    );
    expect(results.map(({ isCutOff }) => isCutOff)).toEqual([true, false]);
  });

  test("explains why a protocol cannot reply to a publication", () => {
    const protocol = fileWith('onMessage: ({ from }) => robot.send(from, "ack")');
    expect(() => run({ protocol })).toThrow(/cannot send to \d.*; it was publishing a word/);
  });

  test.for(["anti-entropy", "rumor", "flood", "plumtree", "gossipsub"])(
    "passes the swarm with %s, whose faults overlap with the words",
    (protocol) => {
      const { series } = planSimulation({ ...STREAM, protocol, warmUpMs: 2000 }, { swarm: true });
      for (let seed = 1; seed <= runs(40, 1000); seed++) {
        const scenario = scenarioOf(series, seed);
        expect(scenario.faultsMs).toBeGreaterThan(2000);
        expect(simulate(scenario).violations, `seed ${seed}`).toEqual([]);
      }
    },
  );
});

describe("the size limit", () => {
  test.for(["flood", "rumor:k=9", "plumtree", "anti-entropy"])(
    "lets %s spread words that do not fit in one message",
    (protocol) => {
      const settings = { protocol, robots: 5, words: 8, chunkBytes: 65_536 };
      expect(run({ ...settings, publishEveryMs: 1, coolDownMs: 5000 }).delivered).toBe(1);
      if (needsStream({ name: protocol })) return;
      expect(simulate(planSimulation(settings).series.base).result!.ending.kind).toBe("won");
    },
  );

  test.for([
    ["{ words: robot.known }", /2 words takes 131,100 bytes, but the limit is 90,112; send one/],
    ['{ words, data: "x".repeat(30000) }', /1 word and data takes 95,552 bytes.*; send less data/],
  ] as const)("refuses the message %s", ([payload, error]) => {
    const protocol = fileWith(
      `onMessage: ({ words }) => robot.id === 1 && robot.send(2, "a", ${payload})`,
    );
    expect(() => run({ protocol, sources: "r1", chunkBytes: 65_536 })).toThrow(error);
  });
});

test.for([
  [{ publishEveryMs: undefined }, "cannot use --warm-up without --publish-every"],
  [{ protocol: "swim", words: undefined }, "it spreads no words"],
  [{ quietMs: 5 }, "cannot use --quiet-period with --publish-every"],
  [{ timeoutMs: 5 }, "--cool-down sets the end of the run"],
  [{ protocol: "flood", deadlineMs: 5 }, "flood promises no convergence"],
  [{ faults: planOf({ kind: "claim-delay", delayMs: 5 }) }, "a stream of words has no winner"],
  [{ crash: 0.2, crashAtMs: 1000 }, "the run ends at 1 s; raise --words or --cool-down"],
  [{ copies: 5 }, "nothing would be delivered"],
  [{ robots: 1 }, "nothing would be delivered"],
  [
    { publishEveryMs: 3_600_000, words: 1000 },
    "reduce --gossip-interval, --words, --publish-every",
  ],
] as const)("refuses %j", ([settings, error]) => {
  expect(() => planSimulation({ ...STREAM, ...settings })).toThrow(error);
});
