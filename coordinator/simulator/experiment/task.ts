/**
 * What the command line asks of its worker threads, and what they answer.
 *
 * @module
 */
import type { SimulationOutcome } from "../world/outcome.ts";
import type { Scenario } from "../world/scenario.ts";
import type { Series } from "./series.ts";
import type { TallyData } from "./tally.ts";

export type Task =
  /** Runs `count` seeds from `first` on, or fewer when it is told to stop. */
  | {
      readonly kind: "seeds";
      readonly series: Series;
      readonly first: number;
      readonly count: number;
    }
  | { readonly kind: "one"; readonly scenario: Scenario };

/** Answers to a {@linkcode Task}, each of its kind. */
export type Report =
  | { readonly kind: "seeds"; readonly done: number; readonly tally: TallyData }
  | { readonly kind: "one"; readonly outcome: SimulationOutcome };

/** What a worker starts with. */
export interface WorkerSettings {
  /** See {@linkcode loadSimulator}. */
  readonly simulator: string | undefined;
  /** Two integers between the threads: see {@linkcode SIGNAL}. */
  readonly signals: SharedArrayBuffer;
}

/** Positions in the shared integers. */
export const SIGNAL = {
  /** 1: stop after this seed. */
  stop: 0,
  /** Seeds done of the present task. */
  done: 1,
} as const;
