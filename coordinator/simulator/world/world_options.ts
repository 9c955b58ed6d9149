/**
 * What a world is made of.
 *
 * @module
 */
import type { ReplicaCodec } from "../../../robots/engine/replica.ts";
import type { SimulationObserver } from "./observer.ts";
import type { Population } from "./population.ts";
import type { SimulatedProcesses } from "./processes.ts";
import type { Scenario } from "./scenario.ts";
import type { TimingWheel } from "./timing_wheel.ts";
import type { WorldFaults } from "./world_faults.ts";

/** What becomes of nodes that are done, where that is not the end. */
export interface Publishing {
  /** Whether the result was published. */
  readonly announced: boolean;
  /** Performs an event of {@linkcode EVENT} that belongs to a living node. */
  perform(kind: number, robot: number, generation: number, nowUs: number): void;
  /** Called when an incarnation has ended. */
  ended(robot: number): void;
  /** The store forgets; returns whether there was anything. */
  forget(nowUs: number): boolean;
}

export interface WorldOptions<Summary, Update, View> {
  readonly scenario: Scenario;
  readonly population: Population<Summary, Update, View>;
  readonly codec: ReplicaCodec<Summary, Update>;
  readonly wheel: TimingWheel;
  readonly faults: WorldFaults;
  readonly witness: SimulationObserver<Summary, Update, View>;
  readonly wire: boolean;
  /** Ends as soon as everyone knows everything, and not only when a winner has written the file. */
  readonly untilConverged: boolean;
  /** Absent: a robot that is done has nothing more to do. */
  readonly publishing?: (generations: SimulatedProcesses, nowUs: () => number) => Publishing;
}
