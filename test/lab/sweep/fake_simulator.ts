/**
 * A scriptable fake simulator. It is a separate module so that worker threads can load it.
 *
 * @module
 */
import { threadId } from "node:worker_threads";

import type { SimulationOutcome } from "../../../lib/simulation/outcome.ts";
import type { RobotScenario } from "../../../lab/simulator/scenario.ts";
import type { SimulateOptions } from "../../../lab/simulator/simulate.ts";
import { hash32 } from "../../../lib/random.ts";

export { scenarioOf } from "../../../lab/simulator/series.ts";

export const FAKE_SIMULATOR = new URL("fake_simulator.ts", import.meta.url);

/**
 * Controls how the fake simulator behaves. It is passed as JSON in `plan.seed`, because no other
 * code interprets that field.
 */
export interface Script {
  /**
   * Seeds that fail if the scenario has at least `failingRobots` robots. A derived seed such as
   * `7~3` counts as 7.
   */
  readonly failing?: readonly number[];
  readonly failingRobots?: number;
  /** Seed at which the worker thread exits without responding. */
  readonly dieAt?: number;
  /** Seed at which the simulation hangs. */
  readonly stuckAt?: number;
  /** Seed at which the simulation throws. */
  readonly throwAt?: number;
  /** Time to busy-wait in every run. */
  readonly busyMs?: number;
}

export function script(content: Script): string {
  return JSON.stringify(content);
}

export function simulate(
  scenario: RobotScenario,
  options: SimulateOptions = {},
): SimulationOutcome {
  const seed = Number.parseInt(scenario.seed, 10);
  const {
    failing = [],
    failingRobots = 1,
    dieAt,
    stuckAt,
    throwAt,
    busyMs = 0,
  } = scriptOf(scenario);
  const endMs = performance.now() + (seed === stuckAt ? Infinity : busyMs);
  while (performance.now() < endMs);
  if (seed === throwAt) throw new RangeError("scripted failure\nmore");
  if (seed === dieAt && threadId > 0) process.exit(7);
  const fails = failing.includes(seed) && scenario.robots >= failingRobots;
  // A replay file has the same fields in another order.
  const fields = Object.entries(scenario).sort(([a], [b]) => (a < b ? -1 : 1));
  const hash = (hash32(JSON.stringify(fields)) >>> 0).toString(16).padStart(8, "0");
  options.recorder?.({ kind: "ticked", robot: 0, atMs: 1.5 });
  if (fails) {
    options.recorder?.({ kind: "violated", robot: 1, checker: "fake", what: "bad", atMs: 2 });
  }
  return {
    traceHash: hash.repeat(2),
    events: 1 + (seed % 10),
    virtualMs: fails ? 2 : 1000,
    rounds: seed % 100 === 99 ? undefined : seed % 7,
    result: {
      ending: { kind: "won", winner: "r1" },
      diedOut: null,
      hasStopped: false,
      messages: { sent: 3 },
      payloadMessages: 2,
      violations: [],
    },
    generations: scenario.robots,
    fired: scenario.plan.rules.map((_, index) => (index === 0 ? seed % 3 : 0)),
    earlyDone: seed % 2,
    done: scenario.robots,
    violations: fails ? [{ checker: "fake", atMs: 2, robot: 1, what: "bad" }] : [],
  };
}

function scriptOf({ plan: { seed = "{}" } }: RobotScenario): Script {
  return seed.startsWith("{") ? (JSON.parse(seed) as Script) : {};
}
