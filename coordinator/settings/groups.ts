/**
 * Fits the robots of `run` and `host` to this machine.
 *
 * @module
 */
import { availableParallelism, totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { RunOptions } from "../options.ts";
import {
  chooseGroupSize,
  machineFit,
  type MachineResources,
  type RobotLoad,
} from "../policy/machine_fit.ts";
import { formatThousands } from "../../lib/format.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { groupCount, type GroupLayout } from "../../robots/redis/robot_groups.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/** Returns this machine's resources. Robot processes inherit the limits of this process. */
export function thisMachine(): MachineResources {
  return {
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Infinity),
    heapBytes: getHeapStatistics().heap_size_limit,
    cores: availableParallelism(),
  };
}

/**
 * Returns the groups of a new run, and chooses their size unless the user has.
 *
 * @throws UserError (exit code 2) if this machine's part does not fit into memory.
 */
export function chooseLayout(
  load: RobotLoad,
  placement: Pick<RunOptions, "hosted" | "expectedHosts">,
): GroupLayout {
  const size = load.robotsPerProcess ?? chooseGroupSize(load, placement, thisMachine());
  checkMachine({ ...load, robotsPerProcess: size }, placement.hosted);
  return { robots: load.robots, robotsPerProcess: size === 1 ? undefined : size };
}

/** Describes the groups that {@linkcode chooseLayout} has chosen. */
export function describeLayout(run: GroupLayout & Pick<RunOptions, "hosted">): string {
  const { robots, robotsPerProcess = 1, hosted } = run;
  const count = groupCount(run);
  const processes = count === 1 ? "one process" : `${formatThousands(count)} processes`;
  const here =
    hosted > 0 && hosted < robots ? `, up to ${groupCount({ ...run, robots: hosted })} here` : "";
  return `grouping ${formatThousands(robots)} robots into ${processes}${here} (--robots-per-process ${robotsPerProcess})`;
}

/**
 * Checks that this machine can host a part of a run, and prints a warning if it will be slow.
 *
 * @param hosted Number of robots, which is rounded up to whole groups.
 * @throws UserError (exit code 2) if their processes do not fit into memory.
 */
export function checkMachine(run: RobotLoad, hosted: number): void {
  const rounded = groupCount({ ...run, robots: hosted }) * (run.robotsPerProcess ?? 1);
  const fit = machineFit({ ...run, robots: Math.min(rounded, run.robots) }, thisMachine());
  if (fit.kind === "out-of-memory") throw usageError(`cannot start: ${fit.problem}`);
  if (fit.kind === "slow") printNotice(`warning: ${fit.problem}`);
}
