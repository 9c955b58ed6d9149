/**
 * The `--robots-per-process` option and the size limits of `run`, `host` and `robot`.
 *
 * @module
 */
import { availableParallelism, totalmem } from "node:os";
import { Option } from "commander";
import { machineFit } from "../../coordinator/policy/machine_fit.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { type GroupLayout, ROBOTS_PER_PROCESS_MAX } from "../../robots/redis/robot_groups.ts";
import { integerInRange } from "../shared/values.ts";

/** Maximum number of robots in a run. Some fault rules make every process list them all. */
export const ROBOTS_MAX = 100_000;

export function robotsPerProcessOption(
  description = "number of robots in each process, which must match the run (default: the run's setting)",
): Option {
  return new Option("--robots-per-process <n>", description)
    .argParser(integerInRange(1, ROBOTS_PER_PROCESS_MAX))
    .env("HEARSAY_ROBOTS_PER_PROCESS");
}

/**
 * Returns the run's group size. All processes must agree on it, because it determines the inboxes.
 *
 * @throws UserError (exit code 2) if a different size was requested.
 */
export function checkGroupSize(
  { robotsPerProcess = 1 }: GroupLayout,
  requested = robotsPerProcess,
): number {
  if (requested === robotsPerProcess) return requested;
  throw new UserError(
    `--robots-per-process must match the run's setting of ${robotsPerProcess}, got ${requested}; omit it here, or start the run with --robots-per-process ${requested}`,
    2,
  );
}

/**
 * Checks that this machine can host the robots, and prints a warning if they will be slow.
 *
 * @throws UserError (exit code 2) if their processes do not fit into memory.
 */
export function checkMachine(hosted: GroupLayout): void {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const fit = machineFit(hosted, { memoryBytes, cores: availableParallelism() });
  if (fit.kind === "out-of-memory") throw new UserError(`cannot start: ${fit.problem}`, 2);
  if (fit.kind === "slow") process.stderr.write(`hearsay: warning: ${fit.problem}\n`);
}
