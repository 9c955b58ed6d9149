/**
 * Dependencies and options of the simulator's event loop.
 *
 * @module
 */
import type { ReplicaCodec } from "../../robots/engine/replica.ts";
import type { SimulationObserver } from "./step_recorder.ts";
import type { Population } from "./population.ts";
import type { SimulatedProcesses } from "./processes.ts";
import type { SharedLink } from "./shared_link.ts";
import type { RobotScenario } from "./scenario.ts";
import type { TimingWheel } from "./timing_wheel.ts";
import type { ScenarioFaults } from "../../lib/simulation/scenario_faults.ts";

/**
 * The final phase of a run. Robots that are done compete to set the winner key, and the winner
 * writes the output file.
 */
export interface Publishing {
  /** The robot that has published the run's result, if one has. */
  readonly winner: string | undefined;
  /** Number of running robots that have either lost the claim or published the result. */
  readonly finishedCount: number;
  /**
   * Advances a running robot's result publishing by one step. `kind` is an {@linkcode EVENT} code.
   */
  perform(kind: number, robot: number, generation: number, nowUs: number): void;
  /** Called when a robot crashes. */
  ended(robot: number): void;
  /** Wipes the store. Returns whether it held any data. */
  forget(): boolean;
}

export interface WorldOptions<Summary, Update> {
  readonly scenario: RobotScenario;
  readonly population: Population<Summary, Update>;
  readonly codec: ReplicaCodec<Summary, Update>;
  readonly wheel: TimingWheel;
  readonly faults: ScenarioFaults;
  readonly observer: SimulationObserver<Summary, Update>;
  readonly currentCall: Int32Array | undefined;
  readonly wire: boolean;
  readonly link?: SharedLink | undefined;
  /** See the option of `simulate`. */
  readonly untilCoverage: number | undefined;
  /** Creates the handler for the final phase, in which a winner writes the output file. */
  readonly publishing: (processes: SimulatedProcesses, nowUs: () => number) => Publishing;
}
