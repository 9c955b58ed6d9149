/**
 * The size limits of `run` and `host`.
 *
 * @module
 */
import { availableParallelism, totalmem } from "node:os";
import { machineFit } from "../../coordinator/policy/machine_fit.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { GroupLayout } from "../../robots/redis/robot_groups.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/** Maximum number of robots in a run. Some fault rules make every process list them all. */
export const ROBOTS_MAX = 100_000;

/**
 * Checks that this machine can host the robots, and prints a warning if they will be slow.
 *
 * @throws UserError (exit code 2) if their processes do not fit into memory.
 */
export function checkMachine(hosted: GroupLayout): void {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const fit = machineFit(hosted, { memoryBytes, cores: availableParallelism() });
  if (fit.kind === "out-of-memory") throw new UserError(`cannot start: ${fit.problem}`, 2);
  if (fit.kind === "slow") printNotice(`warning: ${fit.problem}`);
}
