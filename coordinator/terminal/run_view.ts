/**
 * Types for displaying a run and its outcome.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import type { RunTally } from "../progress/run_tally.ts";
import type { RunConfig, RunState } from "../../robots/redis/run_config.ts";
import type { RunResult } from "../results/run_result.ts";

export interface RunView {
  readonly config: RunConfig;
  readonly run: string;
  readonly tally: RunTally;
  /** Time zero, once it is set. Like all times in `tally`, it is measured with `monotonicNowMs`. */
  readonly startedAtMs: number | undefined;
  /**
   * The robots or groups that were assigned a share of the secret, in order. Other robots may
   * have joined later.
   */
  readonly slots: readonly RobotId[];
  /** Descriptions of the initial fault rules, matching the keys of `tally.fired`. */
  readonly rules: readonly string[];
  /** Number of entries in each inbox. Only polled if the display sets `wantsBacklogs`. */
  readonly backlogs?: ReadonlyMap<string, number>;
  readonly state: RunState | undefined;
  /** Whether the robots are waiting for the user to start the run. @default false */
  readonly isPaused?: boolean;
  /** The first words of the secret as printable text, or `undefined` if the secret is hidden. */
  readonly preview?: readonly string[] | undefined;
  /** Address of the run's web page, if this process serves one. */
  readonly pageUrl?: string | undefined;
}

/** Converts a time to the run's clock, which stays at 0 until time zero. */
export function runClockMs({ startedAtMs = Infinity }: RunView, atMs: number): number {
  return Math.max(0, atMs - startedAtMs);
}

/** Displays a run without affecting it. */
export interface RunDisplay {
  /** Whether to poll inbox sizes, which adds load on Redis. @default false */
  readonly wantsBacklogs?: boolean;
  /**
   * Whether the display draws on the terminal. If so, logs never go to stderr.
   *
   * @default false
   */
  readonly ownsTerminal?: boolean;
  /** Prints a status message while the run is being set up. */
  note(line: string): void;
  /** Called when new events arrive, and periodically even if none arrive. */
  update(view: RunView, events: readonly HearsayEvent[]): void;
  /** @param outcome The outcome whose summary is printed next, if any. */
  close(outcome?: RunOutcome): void;
}

export interface RunOutcome {
  readonly result: RunResult;
  /** Reasons why the run failed; empty on success. */
  readonly problems: readonly string[];
  /** Whether costs count until convergence, instead of until gossip stops. @default true */
  readonly promisesConvergence?: boolean;
  /** Whether the run has `--latency` or `--bandwidth`. @default false */
  readonly hasGivenNetwork?: boolean;
  /** Which of the run's faults were demonstration faults, if any. */
  readonly demonstrationFaults?: "all" | "some" | undefined;
  /** In a stream of words, a description of when they are published. */
  readonly schedule?: string;
  /** Whether the run failed because of a mistake in its protocol. @default false */
  readonly hasProtocolError?: boolean;
  readonly directory: string;
  /** Whether report.html could not be written to `directory`. @default false */
  readonly isReportMissing?: boolean;
  /** Whether any robot ran on a host other than the coordinator's. */
  readonly hasRemoteRobots: boolean;
  /** A phrase for each fault that fired and is not in `result.messages`. @default none */
  readonly processFaults?: readonly string[];
  /** Number of the lost messages whose recipient had crashed for good. @default 0 */
  readonly sentToCrashed?: number;
  /** Descriptions of the fault rules that never fired. */
  readonly neverFired: readonly string[];
  /** Warnings that robots and hosts reported. */
  readonly warnings: readonly string[];
}
