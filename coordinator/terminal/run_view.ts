/**
 * Types for displaying a run and its outcome.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import type { RunTally } from "../progress/run_tally.ts";
import type { RunConfig, RunState } from "../../robots/redis/run_config.ts";
import type { RunOutcome } from "../../results/run_summary.ts";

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
