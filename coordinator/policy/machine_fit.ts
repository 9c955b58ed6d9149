/**
 * Estimates whether a machine can run the requested robot processes.
 *
 * @module
 */
import {
  groupCount,
  type GroupLayout,
  ROBOTS_PER_PROCESS_MAX,
} from "../../robots/redis/robot_groups.ts";

/** Measured private memory of a process with one robot and a small secret. */
const PROCESS_BYTES = 35e6;

/** Number of processes that saturate one core at the default gossip rate. */
const PROCESSES_PER_CORE = 50;

export interface MachineResources {
  readonly memoryBytes: number;
  readonly cores: number;
}

export type MachineFit =
  | { readonly kind: "fits" }
  | { readonly kind: "slow" | "out-of-memory"; readonly problem: string };

/** Checks the robots that one machine is to host. A problem names the option that solves it. */
export function machineFit(
  hosted: GroupLayout,
  { memoryBytes, cores }: MachineResources,
): MachineFit {
  const processes = groupCount(hosted);
  const size = Math.min(Math.ceil(hosted.robots / cores), ROBOTS_PER_PROCESS_MAX);
  const advice = `start the run with --robots-per-process ${size}`;
  if (processes * PROCESS_BYTES > memoryBytes) {
    const problem = `${processes} robot processes need about ${gigabytes(processes * PROCESS_BYTES)} of memory, but this machine has ${gigabytes(memoryBytes)}; ${advice}`;
    return { kind: "out-of-memory", problem };
  }
  if (processes > cores * PROCESSES_PER_CORE) {
    const problem = `${processes} robot processes will overload this machine, whose CPU can run about ${cores * PROCESSES_PER_CORE}; ${advice}`;
    return { kind: "slow", problem };
  }
  return { kind: "fits" };
}

function gigabytes(bytes: number): string {
  return `${(bytes / 1e9).toFixed(1)} GB`;
}
