/**
 * Child process that runs simulations on request. A separate process is used because 100,000
 * robots need a large heap, and garbage-collecting it would slow down the next benchmark.
 *
 * @module
 */
import { DEFAULT_SCENARIO, type RobotScenario } from "../lab/simulator/scenario.ts";
import { simulate } from "../lab/simulator/simulate.ts";
import { serve } from "./peer.ts";
import { BaselineSimulator } from "./simulator_ceiling.ts";

/** Runs the real engine or the typed-array baseline until convergence. */
export interface SimulatorRequest {
  readonly model: "engine" | "ceiling";
  readonly robots: number;
  readonly seed: number;
}

export interface SimulatorReply {
  readonly events: number;
  readonly elapsedMs: number;
}

/** The scenario has 64 words, 10% message loss and 1 to 10 ms latency. */
const SCENARIO: RobotScenario = {
  ...DEFAULT_SCENARIO,
  words: 64,
  copies: 1,
  plan: { rules: [{ kind: "loss", rate: 0.1 }] },
  convergenceRoundsMax: 1000,
};

serve(({ model, robots, seed }: SimulatorRequest): SimulatorReply => {
  const startedMs = performance.now();
  const events = model === "engine" ? engine(robots, seed) : ceiling(robots, seed);
  return { events, elapsedMs: performance.now() - startedMs };
});

function engine(robots: number, seed: number): number {
  const scenario = { ...SCENARIO, robots, seed: String(seed) };
  const { events, rounds } = simulate(scenario, { checked: false, untilCoverage: 1 });
  if (rounds === undefined) throw new Error("robots did not converge");
  return events;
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
