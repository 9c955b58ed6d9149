/**
 * Tests flow control in the simulator, with robots that share a link of limited bandwidth.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { Rule } from "../../lib/faults/plan.ts";
import {
  DEFAULT_SCENARIO,
  type FileTransfer,
  type RobotScenario,
} from "../../lab/simulator/scenario.ts";
import { simulate } from "../../lab/simulator/simulate.ts";
import { swarmScenario } from "../../lab/simulator/swarm.ts";
import { COMMAND_TIMEOUT_MS } from "../../redis/connect.ts";
import { runs } from "../support/runs.ts";
import { antiEntropy } from "../support/protocols.ts";

const TRANSFER = { chunkBytes: 4096, mbitPerSec: 5, slowRobots: 10, hasFlowControl: true };

/** Spreads 1 MB among ten robots. Bytes and time are relative to the least that is possible. */
function spread(link: Partial<FileTransfer>, settings: Partial<RobotScenario> = {}) {
  const transfer = { ...TRANSFER, ...link };
  const scenario = { ...DEFAULT_SCENARIO, words: 250, convergenceRoundsMax: 2000, ...settings };
  const outcome = simulate({ ...scenario, transfer }, { untilCoverage: 1, checked: false });
  const lackedBytes = scenario.words * transfer.chunkBytes * (scenario.robots - scenario.copies);
  const linkMs = (lackedBytes * transfer.slowRobots) / scenario.robots / 125 / transfer.mbitPerSec;
  return {
    ...outcome,
    bytesRatio: outcome.bytes! / lackedBytes,
    timeRatio: outcome.virtualMs / linkMs,
  };
}

test("without flow control, the queue of a slow link grows and the robots do not converge", () => {
  const outcome = spread({ hasFlowControl: false }, { convergenceRoundsMax: 260 });
  expect(outcome.rounds).toBeUndefined();
  expect(outcome.linkDelayMsMax).toBeGreaterThan(60_000);
});

test.for<[string, Partial<FileTransfer>, Partial<RobotScenario>]>([
  ["5 Mbit/s", {}, {}],
  ["1 Mbit/s", { mbitPerSec: 1 }, {}],
  ["100 Mbit/s and 10 MB", { mbitPerSec: 100 }, { words: 2500 }],
  ["half of the robots on a fast link", { slowRobots: 5 }, {}],
  ["push", {}, { protocol: antiEntropy({ exchange: "push" }) }],
  ["pull", {}, { protocol: antiEntropy({ exchange: "pull" }) }],
  ["a fanout of 5", {}, { protocol: antiEntropy({ fanout: 5 }) }],
])("with %s, the link is well used and its queue stays short", ([, link, settings]) => {
  const { bytesRatio, timeRatio, linkDelayMsMax } = spread(link, settings);
  expect(bytesRatio).toBeLessThan(1.3);
  expect(timeRatio).toBeLessThan(2);
  expect(linkDelayMsMax).toBeLessThan(COMMAND_TIMEOUT_MS);
});

test("an injected delay is mistaken for neither loss nor congestion", () => {
  const rules: Rule[] = [{ kind: "delay", delayMs: 500, jitterMs: 500 }];
  const { bytesRatio, rounds } = spread({ slowRobots: 0 }, { plan: { rules } });
  const unlimited = spread({ slowRobots: 0, hasFlowControl: false }, { plan: { rules } });
  expect(bytesRatio).toBeLessThan(1.3);
  expect(rounds).toBeLessThan(2 * unlimited.rounds!);
});

test("keeps every invariant and converges after random faults, with the same trace each time", () => {
  const transfer = { ...TRANSFER, chunkBytes: 1024, slowRobots: 3 };
  for (let seed = 1; seed <= runs(100, 5000); seed++) {
    const scenario = swarmScenario({ ...DEFAULT_SCENARIO, transfer }, String(seed));
    const { violations, traceHash } = simulate(scenario);
    expect(violations, `seed ${seed}`).toEqual([]);
    if (seed <= 5) expect(simulate(scenario).traceHash).toBe(traceHash);
  }
});
