/**
 * The data that views of a run show, and the result of a run.
 *
 * @module
 */
import type { RobotId } from "../../../robots/engine/ids.ts";
import type { HearsayEvent } from "../../../robots/runtime/events.ts";
import type { RunTally } from "./run_tally.ts";
import type { RunConfig, RunState } from "../../../robots/redis/run_config.ts";
import type { RunResult } from "./run_result.ts";

export interface RunView {
  readonly config: RunConfig;
  readonly run: string;
  readonly tally: RunTally;
  /** On the scale of `monotonicNowMs`, as all times of the tally are. */
  readonly startedAtMs: number;
  /** The robots that were dealt a share, in order; others may have joined. */
  readonly places: readonly RobotId[];
  /** The rules that the run began with, in words, as in `tally.fired`. */
  readonly rules: readonly string[];
  /** Entries in each inbox, if the watcher wants to know. */
  readonly backlogs?: ReadonlyMap<string, number>;
  readonly state: RunState | undefined;
}

/** Observes a run and never decides. */
export interface RunWatcher {
  /** Whether the inboxes must be counted, which costs Redis some work. @default false */
  readonly wantsBacklogs?: boolean;
  /** It draws on the terminal, so logs go to log.jsonl in the run's folder. @default false */
  readonly ownsTerminal?: boolean;
  /** Shows a line about the set-up. */
  note(line: string): void;
  /** Called for new events, and regularly without any. */
  update(view: RunView, events: readonly HearsayEvent[]): void;
  close(): void;
}

export interface RunOutcome {
  readonly result: RunResult;
  /** Empty if there are none. */
  readonly problems: readonly string[];
  readonly directory: string;
  /** Rules of the fault plan that never fired, in words. */
  readonly neverFired: readonly string[];
}
