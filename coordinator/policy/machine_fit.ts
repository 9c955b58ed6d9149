/**
 * Estimates whether a machine can run the requested robot processes, and how long they may need.
 *
 * @module
 */
import {
  groupCount,
  type GroupLayout,
  ROBOTS_PER_PROCESS_MAX,
} from "../../robots/redis/robot_groups.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { formatGigabytes, formatThousands } from "../../lib/format.ts";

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
    const problem = `${formatThousands(processes)} robot processes need about ${formatGigabytes(processes * PROCESS_BYTES)} of memory, but this machine has ${formatGigabytes(memoryBytes)}; ${advice}`;
    return { kind: "out-of-memory", problem };
  }
  if (processes > cores * PROCESSES_PER_CORE) {
    const problem = `${formatThousands(processes)} robot processes will overload this machine, whose CPU can run about ${cores * PROCESSES_PER_CORE}; ${advice}`;
    return { kind: "slow", problem };
  }
  return { kind: "fits" };
}

const TIMEOUT_MS_MIN = 60_000;

/** Time allowed per robot and per process: about ten times what two slow cores need. */
const TIMEOUT_MS_PER_ROBOT = 5;
const TIMEOUT_MS_PER_PROCESS = 2000;

/** Gossip rounds allowed. Even 100,000 robots need fewer than 20. */
const TIMEOUT_ROUNDS = 100;

/** Returns a time limit that a healthy run of this size stays well within. */
export function defaultTimeoutMs(
  run: GroupLayout & Pick<RunConfig, "gossipMs" | "quietMs">,
): number {
  const workMs = run.robots * TIMEOUT_MS_PER_ROBOT + groupCount(run) * TIMEOUT_MS_PER_PROCESS;
  return Math.max(TIMEOUT_MS_MIN, workMs + TIMEOUT_ROUNDS * run.gossipMs + run.quietMs);
}
