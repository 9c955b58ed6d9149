/**
 * Child process that runs simulations on request. A separate process is used because a million
 * robots need a large heap, and garbage-collecting it would slow down the next benchmark.
 *
 * @module
 */
import { DEFAULT_SCENARIO, type Scenario } from "../lab/simulator/world/scenario.ts";
import { simulate } from "../lab/simulator/world/simulate.ts";
import { swarmScenario } from "../lab/simulator/world/swarm.ts";
import { TimingWheel } from "../lab/simulator/world/timing_wheel.ts";
import { simulateVector } from "../lab/simulator/world/secret/vector.ts";
import type { LossOf } from "../lab/simulator/world/secret/vector_loss.ts";
import { serve } from "./peer.ts";
import { BaselineSimulator } from "./simulator_ceiling.ts";

export type SimulatorRequest =
  /** Runs the real engine or the typed-array baseline until convergence. */
  | { readonly do: "engine" | "ceiling"; readonly robots: number; readonly seed: number }
  | {
      readonly do: "vector";
      readonly robots: number;
      readonly loss: number;
      readonly lossOf: LossOf;
      readonly seed: number;
    }
  /**
   * Runs small simulations for `forMs` milliseconds, with random faults and all checkers enabled.
   * The first simulation uses `seed`.
   */
  | { readonly do: "swarm"; readonly seed: number; readonly forMs: number };

export interface SimulatorReply {
  /** Number of events, rounds or seeds that were simulated, depending on the request type. */
  readonly count: number;
  readonly elapsedMs: number;
  /** Peak RSS so far, in megabytes. */
  readonly peakMb: number;
  /** First seed that caused an invariant violation, if any. */
  readonly violated: number | undefined;
}

/**
 * Reference scenario for the performance targets: 64 words, 10% message loss and 1 to 10 ms
 * latency.
 */
const SCENARIO: Scenario = {
  ...DEFAULT_SCENARIO,
  words: 64,
  copies: 1,
  plan: { rules: [{ kind: "loss", rate: 0.1 }] },
  convergenceRoundsMax: 1000,
};

const SWARM: Scenario = { ...DEFAULT_SCENARIO, robots: 10, words: 64 };

serve((request: SimulatorRequest): SimulatorReply => {
  const startedMs = performance.now();
  const { count, violated } = perform(request);
  const elapsedMs = performance.now() - startedMs;
  return { count, elapsedMs, violated, peakMb: process.resourceUsage().maxRSS / 1024 };
});

function perform(request: SimulatorRequest): Pick<SimulatorReply, "count" | "violated"> {
  const seed = String(request.seed);
  switch (request.do) {
    case "engine": {
      const scenario = { ...SCENARIO, robots: request.robots, seed };
      const { events, rounds } = simulate(scenario, { checked: false, untilConverged: true });
      if (rounds === undefined) throw new Error("robots did not converge");
      return { count: events, violated: undefined };
    }
    case "ceiling":
      return { count: ceiling(request.robots, request.seed), violated: undefined };
    case "vector": {
      const { robots, loss, lossOf } = request;
      const { rounds } = simulateVector({ robots, words: SCENARIO.words, loss, lossOf, seed });
      return { count: rounds!, violated: undefined };
    }
    case "swarm":
      return swarm(request.seed, request.forMs);
    default:
      return request satisfies never;
  }
}

function ceiling(robots: number, seed: number): number {
  const { words, gossipMs, latencyMs, latencyJitterMs } = SCENARIO;
  const settings = {
    robots,
    words,
    loss: 0.1,
    gossipUs: gossipMs * 1000,
    latencyUs: latencyMs * 1000,
    jitterUs: latencyJitterMs * 1000,
    seed,
  };
  return new BaselineSimulator(settings).run().events;
}

function swarm(first: number, forMs: number): Pick<SimulatorReply, "count" | "violated"> {
  const wheel = new TimingWheel();
  const endMs = performance.now() + forMs;
  let count = 0;
  let violated: number | undefined;
  for (; performance.now() < endMs; count++) {
    const outcome = simulate(swarmScenario(SWARM, String(first + count)), { wheel });
    if (outcome.violations.length > 0) violated ??= first + count;
  }
  return { count, violated };
}
