/**
 * Tests that shrinking keeps only the cause of a failure, runs few candidate scenarios and is
 * deterministic.
 */
import { describe, expect, test } from "vitest";
import { ROBOT_SHRINKER } from "../../../lab/replay/shrinker.ts";
import { shrink as shrinkScenario, type ShrunkScenario } from "../../../lib/simulation/shrink.ts";
import type { ShrinkOptions } from "../../../lib/simulation/shrinking.ts";
import { robotScenario } from "../../../lab/replay/scenario_schema.ts";
import type { Violation } from "../../../lib/simulation/outcome.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { swarmScenario } from "../../../lab/simulator/swarm.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { simulate } from "../../lab/sweep/fake_simulator.ts";
import { driveSync } from "../../support/drive_sync.ts";
import { antiEntropy } from "../../support/protocols.ts";

const LOSS: Rule = {
  kind: "loss",
  rate: 0.4,
  from: ["r1", "r2"],
  carrying: "update",
  afterMs: 100,
  untilMs: 900,
};
const DUPLICATE: Rule = { kind: "duplicate", rate: 0.2, copies: 3, to: ["r9"] };

const BIG: RobotScenario = {
  ...DEFAULT_SCENARIO,
  seed: "7",
  copies: 3,
  synchronous: true,
  protocol: antiEntropy({ exchange: "pull", fanout: 4 }),
  quietMs: 500,
  inboxMax: 3,
  latencyMs: 4,
  plan: { rules: [{ kind: "truncate", rate: 0.1 }, LOSS, DUPLICATE, { kind: "halves" }] },
  faultsMs: 1000,
  convergenceRoundsMax: 80,
};

/** Returns a scenario's violation, or `undefined` if it passes. */
type Fails = (scenario: RobotScenario) => Violation | undefined;

function violation(atMs = 444.4): Violation {
  return { checker: "fake", atMs, robot: 0, what: "bad" };
}

/** Returns a check that reports a violation for every scenario that satisfies `condition`. */
function failsWhen(condition: (scenario: RobotScenario) => boolean): Fails {
  return (scenario) => (condition(scenario) ? violation() : undefined);
}

/** Reports a violation 444 ms after the fault phase ends, if the run lasts that long. */
const failsLate: Fails = ({ faultsMs, convergenceRoundsMax, gossipMs }) =>
  faultsMs === 1000 && 1000 + convergenceRoundsMax * gossipMs > 1444 ? violation(1444) : undefined;

interface Options extends Partial<ShrinkOptions<ShrunkScenario<RobotScenario>>> {
  readonly mayEndEarly?: boolean;
}

function shrink(
  from: RobotScenario,
  fails: Fails,
  { mayEndEarly = false, ...limits }: Options = {},
): ShrunkScenario<RobotScenario> | undefined {
  return driveSync(shrinkScenario(ROBOT_SHRINKER, from, limits), (scenario) => {
    const found = fails(scenario);
    const virtualMs = mayEndEarly ? -1 : Infinity;
    return { ...simulate(scenario), virtualMs, violations: found === undefined ? [] : [found] };
  });
}

function shrinkBig(fails: Fails, options: Options = {}, from = BIG): ShrunkScenario<RobotScenario> {
  return shrink(from, fails, options)!;
}

describe("shrink", () => {
  test("shrinks to the minimal scenario if every candidate reproduces the failure", () => {
    const { scenario, attempts } = shrinkBig(failsWhen(() => true));
    expect(scenario).toEqual({
      ...DEFAULT_SCENARIO,
      seed: "7",
      robots: 1,
      words: 1,
      copies: 1,
      latencyJitterMs: 0,
      convergenceRoundsMax: 80,
    });
    expect(attempts).toBeLessThan(30);
  });

  test("returns the original scenario if no smaller one reproduces the failure", () => {
    const text = JSON.stringify(BIG);
    const { scenario } = shrinkBig(failsWhen((each) => JSON.stringify(each) === text));
    expect(scenario).toEqual(BIG);
  });

  test("reduces `robots`, `words`, `copies` and `fanout` to the smallest values that still fail", () => {
    const { scenario } = shrinkBig(
      failsWhen(
        ({ robots, words, copies, protocol }) =>
          robots > 3 && words > 10 && copies > 1 && protocol.parameters["fanout"] !== 1,
      ),
    );
    expect(scenario).toMatchObject({
      robots: 4,
      words: 11,
      copies: 2,
      protocol: antiEntropy({ fanout: 2 }),
    });
    expect(scenario.plan.rules).toEqual([]);
    expect(scenario.faultsMs).toBe(0);
  });

  test("removes unneeded rules, rule fields and robot names", () => {
    const { scenario } = shrinkBig(
      failsWhen(({ plan: { rules } }) => {
        const loss = rules.find((rule) => rule.kind === "loss");
        const duplicate = rules.find((rule) => rule.kind === "duplicate");
        return loss?.from?.includes("r2") === true && duplicate !== undefined;
      }),
    );
    expect(scenario.robots).toBe(2);
    expect(scenario.plan.rules).toEqual([
      expect.objectContaining({ kind: "loss", rate: 1, from: ["r2"] }),
      expect.objectContaining({ kind: "duplicate", rate: 1, copies: 1 }),
    ]);
  });

  test("shrinks a fault rule's time window", () => {
    const { scenario } = shrinkBig(
      failsWhen(({ plan: { rules }, faultsMs }) =>
        rules.some(
          ({ afterMs = 0, untilMs = faultsMs }) =>
            afterMs <= 437 && untilMs > 441 && faultsMs > 441,
        ),
      ),
    );
    const [rule] = scenario.plan.rules;
    expect(rule!.afterMs).toBeGreaterThan(437 - 20);
    expect(rule!.untilMs).toBeLessThan(441 + 20);
    expect(scenario.faultsMs).toBe(500);
  });

  test("removes every tick that is not needed to reproduce the failure", () => {
    const needed = [
      { robot: 0, tick: 3 },
      { robot: 2, tick: 7 },
    ];
    const { scenario } = shrinkBig(
      failsWhen(({ skippedTicks = [], robots, faultsMs }) => {
        const skips = (each: { robot: number; tick: number }): boolean =>
          skippedTicks.some(({ robot, tick }) => robot === each.robot && tick === each.tick);
        return robots > 2 && faultsMs >= 800 && !needed.some(skips);
      }),
    );
    expect(scenario.robots).toBe(3);
    expect(scenario.skippedTicks).toHaveLength(3 * 8 - 2);
    expect(scenario.skippedTicks).not.toContainEqual(needed[0]);
    expect(scenario.skippedTicks).not.toContainEqual(needed[1]);
  });

  test("generates only candidates that satisfy the scenario schema", () => {
    const bad: RobotScenario[] = [];
    for (let seed = 1; seed <= 20; seed++) {
      const from = swarmScenario(DEFAULT_SCENARIO, String(seed), ["copies"]);
      // An arbitrary but deterministic failure condition.
      const fails = failsWhen((each) => {
        if (!robotScenario.safeParse(each).success) bad.push(each);
        return (JSON.stringify(each.plan).length + each.words) % 3 !== 0;
      });
      shrink(from, fails, { attemptsMax: 300 });
    }
    expect(bad).toEqual([]);
  });
});

describe("run truncation", () => {
  test("truncates the scenario just after the invariant violation", () => {
    const fails = failsWhen(({ faultsMs }) => faultsMs >= 445);
    const { scenario } = shrinkBig(fails, { mayEndEarly: true });
    expect(scenario).toMatchObject({ faultsMs: 446, convergenceRoundsMax: 0 });
  });

  test("preserves a violation that occurs after the fault phase", () => {
    const { scenario } = shrinkBig(failsLate, { mayEndEarly: true });
    expect(scenario).toMatchObject({ faultsMs: 1000, convergenceRoundsMax: 5 });
  });

  test("leaves the convergence deadline unchanged while shrinking a scenario", () => {
    const { scenario } = shrinkBig(failsWhen(() => true));
    expect(scenario.convergenceRoundsMax).toBe(BIG.convergenceRoundsMax);
  });
});

test("tries other seeds if a smaller scenario passes with the original seed", () => {
  const { scenario } = shrinkBig(
    failsWhen(({ seed, robots }) => robots === 10 || (seed === "7~3" && robots > 1)),
  );
  expect(scenario).toMatchObject({ seed: "7~3", robots: 2, words: 1 });
});

test("returns only scenarios that still reproduce the failure", () => {
  const fails = failsWhen(({ robots }) => robots >= 5);
  expect(shrinkBig(fails).scenario.robots).toBe(5);
  expect(shrink(BIG, () => undefined)).toBeUndefined();
});

test("shrinks deterministically and never tries the same scenario twice", () => {
  const seen: string[] = [];
  const fails: Fails = (scenario) => {
    seen.push(JSON.stringify(scenario));
    // An arbitrary quarter of the candidates pass, but never the original.
    const removedChars = JSON.stringify(BIG).length - JSON.stringify(scenario).length;
    return scenario.robots > 2 && removedChars % 4 !== 1 ? violation() : undefined;
  };
  const first = shrinkBig(fails);
  const count = seen.length;
  expect(new Set(seen).size).toBe(count);
  expect(first.attempts).toBe(count - 1);
  expect(shrinkBig(fails)).toEqual(first);
  expect(seen.slice(count)).toEqual(seen.slice(0, count));
  expect(shrinkBig(fails, { attemptsMax: 10 }).attempts).toBe(10);
});

test("reports each reduction and, if stopped early, returns the smallest scenario found", () => {
  const reductions: ShrunkScenario<RobotScenario>[] = [];
  const result = shrinkBig(
    failsWhen(() => true),
    { shouldStop: () => reductions.length === 2, onSmaller: (smaller) => reductions.push(smaller) },
  );
  expect(reductions).toHaveLength(2);
  expect(reductions.at(-1)!.scenario).toEqual(result.scenario);
  expect(result.scenario).not.toEqual(BIG);
});
