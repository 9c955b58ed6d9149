/**
 * Child process that runs a simulation on request, without the command around it.
 *
 * @module
 */
import { DEFAULT_SCENARIO, type RobotScenario } from "../lab/simulator/scenario.ts";
import { simulate } from "../lab/simulator/simulate.ts";
import { DEFAULT_LATENCY } from "../lib/gossip/network.ts";
import { serve } from "./peer.ts";

/** Runs anti-entropy until convergence. */
export interface SimulatorRequest {
  readonly robots: number;
}

/** The scenario has 64 words, 10% message loss and the command's default latency. */
const SCENARIO: RobotScenario = {
  ...DEFAULT_SCENARIO,
  seed: "1",
  words: 64,
  copies: 1,
  network: { latency: DEFAULT_LATENCY },
  plan: { rules: [{ kind: "loss", rate: 0.1 }] },
  convergenceRoundsMax: 1000,
};

serve(({ robots }: SimulatorRequest): { rounds: number } => {
  const { rounds } = simulate({ ...SCENARIO, robots }, { checked: false, untilCoverage: 1 });
  if (rounds === undefined) throw new Error("robots did not converge");
  return { rounds };
});
