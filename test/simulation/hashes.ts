/**
 * Computes the trace hashes of swarm scenarios.
 *
 * @module
 */
import { simulate, type SimulateOptions } from "../../lab/simulator/simulate.ts";
import { scenarioOfSeed } from "./series.ts";

/** Returns the trace hash for each seed from 1 to `seeds`. */
export function hashesOf(seeds: number, options: SimulateOptions = {}): string[] {
  return Array.from(
    { length: seeds },
    (_, i) => simulate(scenarioOfSeed(i + 1), options).traceHash,
  );
}
