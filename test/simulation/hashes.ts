/**
 * Computes the trace hashes of swarm scenarios.
 *
 * @module
 */
import { simulate, type SimulateOptions } from "../../lab/simulator/simulate.ts";
import { TimingWheel } from "../../lab/simulator/timing_wheel.ts";
import { scenarioOfSeed } from "./series.ts";

/** Returns the trace hash for each seed from 1 to `seeds`. */
export function hashesOf(seeds: number, options: SimulateOptions = {}): string[] {
  const wheel = new TimingWheel();
  return Array.from(
    { length: seeds },
    (_, i) => simulate(scenarioOfSeed(i + 1), { wheel, ...options }).traceHash,
  );
}
