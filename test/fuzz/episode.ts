/**
 * The contract between the fuzzing test and its targets.
 *
 * @module
 */
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import type { Mutator } from "./mutator.ts";

/** Live nodes under attack. They are replaced often, because accepted inputs distort their state. */
export interface Episode {
  /** Delivers one mutated input. */
  attack(): unknown;
  /** Reads and writes through the public API. Called between batches of inputs and at the end. */
  use(): unknown;
  /** Checks that the nodes still work. */
  finish?(): unknown;
}

/** A function that starts nodes and captures their valid traffic. */
export type Target = (sim: MeshSimulation, mutator: Mutator) => Episode | Promise<Episode>;
