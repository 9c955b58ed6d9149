/**
 * Bugs that the simulation must find, as edits of the compiled files. The job once had the first three.
 *
 * @module
 */
import type { Edit } from "../mutants/mutant.ts";

export interface JobMutant {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Matches the violation that shows the bug. */
  readonly violation: RegExp;
}

const MONITOR = "coordinator/lifecycle/monitor.js";
const HOSTED_ROBOTS = "coordinator/policy/hosted_robots.js";

export const JOB_MUTANTS: readonly JobMutant[] = [
  {
    // The coordinator forgets the win that it has read, and does not wait for Redis to read it again.
    name: "won_run_reported_as_failed",
    edits: [
      { file: MONITOR, find: "this.#win ??= description?.win;", replace: "" },
      {
        file: MONITOR,
        find: "await whileEnding(this.#context, this.#termination, describe)",
        replace: "Promise.resolve()",
      },
    ],
    violation: /exits with 1: .*no robot wrote the file/,
  },
  {
    // A host does not watch the heartbeats of its robots.
    name: "frozen_robot_not_restarted",
    edits: [
      {
        file: "coordinator/host/robot_child.js",
        find: "() => this.#killIfFrozen()",
        replace: "() => {}",
      },
    ],
    violation: /frozen robot process/,
  },
  {
    // A host gives the others no time to write their leases back.
    name: "redis_data_loss_kills_healthy_robots",
    edits: [
      { file: HOSTED_ROBOTS, find: "this.#options.nowMs() + forMs", replace: "-Infinity" },
      { file: HOSTED_ROBOTS, find: "record.unheldSinceMs = undefined;", replace: ";" },
    ],
    violation: /healthy robot .* was restarted/,
  },
  {
    // A host accepts no more robots after a single failed start.
    name: "host_blamed_too_early",
    edits: [
      {
        file: "coordinator/policy/robot_failures.js",
        find: "FAILED_STARTS_MAX = 2",
        replace: "FAILED_STARTS_MAX = 1",
      },
    ],
    violation: /load is uneven/,
  },
  {
    name: "two_winners",
    edits: [{ file: "robots/redis/winner_key.js", find: ', "NX")', replace: ")" }],
    violation: /both won/,
  },
  {
    name: "result_not_synced",
    edits: [
      { file: "lib/storage/write_atomically.js", find: "await syncFile(file);", replace: "" },
    ],
    violation: /\.txt on \w+ holds/,
  },
];
