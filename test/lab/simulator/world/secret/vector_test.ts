/**
 * Tests that the vectorized model matches the engine exactly and rejects invalid options.
 *
 * The engine runs with synchronous ticks, constant latency and the same seed. After each round,
 * every robot must know the same words in both.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { DEFAULT_SCENARIO, type Scenario } from "../../../../../lab/simulator/world/scenario.ts";
import { simulate } from "../../../../../lab/simulator/world/simulate.ts";
import {
  simulateVector,
  VECTOR_WORDS_MAX,
  vectorBytes,
  type VectorOptions,
} from "../../../../../lab/simulator/world/secret/vector.ts";
import { type LossOf, lossPlan } from "../../../../../lab/simulator/world/secret/vector_loss.ts";
import { VectorWorld } from "../../../../../lab/simulator/world/secret/vector_world.ts";
import { UserError } from "../../../../../lib/platform/user_error.ts";
import { EXCHANGES } from "../../../../../robots/engine/robot.ts";

type Setting = Required<Omit<VectorOptions, "roundsMax">>;

const GOSSIP_MS = DEFAULT_SCENARIO.gossipMs;

/** Per-round state and final message counts of a run. */
interface RunHistory {
  readonly rounds: number | undefined;
  readonly messages: number;
  readonly payloads: number;
  /** Indexes of the known words, by round and then by robot. Round 0 holds the initial words. */
  readonly known: number[][][];
}

function runModel(setting: Setting): RunHistory {
  const world = new VectorWorld(setting);
  const robots = Array.from({ length: setting.robots }, (_, robot) => robot);
  const known = [robots.map((robot) => world.words(robot))];
  while (world.complete < setting.robots) {
    world.round();
    known.push(robots.map((robot) => world.words(robot)));
  }
  const { rounds, messages, payloads } = world;
  return { rounds, messages, payloads, known };
}

/** Runs the real engine for exactly `roundsMax` rounds. */
function runEngine(setting: Setting, roundsMax: number): RunHistory {
  const { seed, robots, words, copies, exchange, loss, lossOf } = setting;
  const scenario: Scenario = {
    ...DEFAULT_SCENARIO,
    seed,
    robots,
    words,
    copies,
    exchange,
    quietMs: 1_000_000,
    synchronous: true,
    latencyJitterMs: 0,
    plan: lossPlan(loss, lossOf),
    convergenceRoundsMax: roundsMax,
  };
  const now: number[][] = Array.from({ length: robots }, () => []);
  const known = Array.from({ length: roundsMax + 1 }, () => [] as number[][]);
  const outcome = simulate(scenario, {
    // Disable the checkers, because stopping the run early would be reported as a failure to
    // converge.
    checked: false,
    recorder: (step) => {
      if (step.kind !== "generation-started" && step.kind !== "learned") return;
      const round = step.kind === "generation-started" ? 0 : Math.floor(step.atMs / GOSSIP_MS) + 1;
      now[step.robot] = [...step.knows!];
      for (let later = round; later <= roundsMax; later++) known[later] = [...now];
    },
  });
  const { rounds, messages, payloads } = outcome;
  return { rounds, messages, payloads, known };
}

describe.each(EXCHANGES)("vector model with %s", (exchange) => {
  test.each([
    [0, "messages"],
    [0.3, "messages"],
    [0.3, "updates"],
    [0.6, "messages"],
  ] as const)(
    "matches the full simulator round by round (loss rate %f, applied to %s)",
    (loss, lossOf) => {
      for (const [i, robots] of [2, 3, 7, 31].entries()) {
        for (const words of [1, 32, 65]) {
          const copies = Math.min(robots - 1, 1 + i);
          const seed = `${robots}:${words}`;
          const setting = { robots, words, copies, exchange, loss, lossOf, seed };
          const model = runModel(setting);
          expect(runEngine(setting, model.rounds!), JSON.stringify(setting)).toEqual(model);
        }
      }
    },
  );

  test("the vector model matches the full simulator when robots are processed in several batches", () => {
    const most = { robots: 600, words: 5, copies: 1, loss: 0.3, seed: "many" };
    const setting: Setting = { ...most, exchange, lossOf: "messages" };
    const model = runModel(setting);
    expect(runEngine(setting, model.rounds!)).toEqual(model);
  });
});

describe("simulateVector", () => {
  const options: VectorOptions = { robots: 1000, words: 64, loss: 0.2, seed: "x" };

  test("reports progress for each round", () => {
    const { rounds, known, complete, messages, payloads } = simulateVector(options);
    expect(known).toHaveLength(rounds! + 1);
    expect(complete).toHaveLength(rounds! + 1);
    expect([known[0], complete[0]]).toEqual([64, 0]);
    expect([known.at(-1), complete.at(-1)]).toEqual([64_000, 1000]);
    expect(known).toEqual([...known].sort((a, b) => a - b));
    expect(messages).toBeGreaterThan(1000 * rounds!);
    expect(payloads).toBeGreaterThan(1000);
  });

  test("gives the same result for the same seed and different results for different seeds", () => {
    expect(simulateVector(options)).toEqual(simulateVector(options));
    expect(simulateVector({ ...options, seed: "y" }).traceHash).not.toBe(
      simulateVector(options).traceHash,
    );
  });

  test("returns no round count if roundsMax is reached before convergence", () => {
    const gaveUp = simulateVector({ ...options, roundsMax: 3 });
    expect(gaveUp.rounds).toBeUndefined();
    expect(gaveUp.complete).toHaveLength(4);
  });

  test("needs zero rounds if every robot starts with every word", () => {
    expect(simulateVector({ robots: 1, words: 33, seed: "x" }).rounds).toBe(0);
    expect(simulateVector({ robots: 5, words: 64, copies: 5, seed: "x" }).rounds).toBe(0);
  });
});

describe("simulateVector validation", () => {
  const good: VectorOptions = { robots: 10, words: 64, seed: "x" };

  test.each<[Partial<VectorOptions>, string]>([
    [{ robots: 0 }, "robots must be an integer from 1 to 268435456 in the vector model, got 0"],
    [{ robots: 2.5 }, "robots must be an integer"],
    [{ words: 0 }, "words must be an integer from 1 to 2048 in the vector model, got 0"],
    [{ words: VECTOR_WORDS_MAX + 1 }, "words must be an integer"],
    [{ copies: 11 }, "copies must be an integer from 1 to 10 in the vector model, got 11"],
    [{ loss: 1 }, "loss must be at least 0 and less than 1 in the vector model, got 1"],
    [{ loss: Number.NaN }, "loss must be at least 0 and less than 1 in the vector model, got NaN"],
  ])("rejects the options %j", (wrong, problem) => {
    const call = (): unknown => simulateVector({ ...good, ...wrong });
    expect(call).toThrow(UserError);
    expect(call).toThrow(problem);
  });

  test("rejects an oversized cluster and reports the memory required", () => {
    const options = { ...good, robots: 100_000_000, loss: 0.1 };
    expect(() => simulateVector(options, 2 ** 30)).toThrow(
      "100000000 robots with 64 words need 3.9 GB, but only 1.0 GB is free: use fewer robots or words",
    );
    expect(vectorBytes(options) / 2 ** 30).toBeCloseTo(3.91, 2);
  });
});

const LOSSES: readonly LossOf[] = ["messages", "updates"];

test.each(LOSSES)(
  "lossPlan() returns a loss rule for %s, or no rules if the rate is 0",
  (lossOf) => {
    expect(lossPlan(0, lossOf).rules).toEqual([]);
    expect(lossPlan(0.25, lossOf).rules).toMatchObject([{ kind: "loss", rate: 0.25 }]);
  },
);
