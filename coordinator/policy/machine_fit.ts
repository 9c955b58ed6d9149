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

/** Slowest rates that the timeout covers: 0.2 Mbit/s for all robots, and 8 KiB per round. */
const TRANSFER_BYTES_PER_MS = 25;
const TRANSFER_BYTES_PER_ROUND = 8192;

/** Upper limit of the time for the transfer: a day. */
const TRANSFER_MINUTES_MAX = 24 * 60;

/**
 * Returns time limits that a healthy run of this size stays well within. The bandwidth is unknown,
 * so a large secret gets a generous `timeoutMs`, and `idleTimeoutMs` ends a run without progress.
 */
export function defaultTimeouts(
  run: GroupLayout & Pick<RunConfig, "gossipMs" | "quietMs">,
  secretBytes: number,
): { timeoutMs: number; idleTimeoutMs: number } {
  const workMs = run.robots * TIMEOUT_MS_PER_ROBOT + groupCount(run) * TIMEOUT_MS_PER_PROCESS;
  const idleTimeoutMs = Math.max(
    TIMEOUT_MS_MIN,
    workMs + TIMEOUT_ROUNDS * run.gossipMs + run.quietMs,
  );
  const msPerByte = run.robots / TRANSFER_BYTES_PER_MS + run.gossipMs / TRANSFER_BYTES_PER_ROUND;
  const minutes = Math.min(Math.round((secretBytes * msPerByte) / 60_000), TRANSFER_MINUTES_MAX);
  return { timeoutMs: idleTimeoutMs + minutes * 60_000, idleTimeoutMs };
}
