/**
 * Tells a frozen robot process from a busy one.
 *
 * A process sends heartbeats from its event loop, whatever the state of Redis, the ticks or the run.
 * Elapsed time without one proves nothing, because the process may be waiting for a core, or the
 * whole machine may have been suspended. The detector therefore counts only the time in which the
 * process could have sent a heartbeat.
 *
 * @module
 */
import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { HEARTBEAT_MS } from "../../robots/process/host_protocol.ts";

/**
 * How long a process may block its event loop. The longest regular steps, such as creating 100,000
 * robots or hashing 64 MiB, need about a tenth of this.
 */
export const FROZEN_MS = 10_000;

/**
 * CPU time after which a single robot's protocol is stuck. It is below `FROZEN_MS`, because all
 * robots usually enter the same loop, and then share the cores.
 */
const SPINNING_MS = 3000;

/** A group of more robots than this may block its event loop for proportionally longer. */
const ROBOTS_PER_FROZEN_PERIOD = 100_000;

/** The unit of CPU times in /proc (USER_HZ). */
const CLOCK_TICK_MS = 10;

/** Minimum assumed load per core, because the load average lags and is always 0 on Windows. */
const LOAD_PER_CORE_MIN = 2;

interface ThreadActivity {
  readonly state: string;
  readonly cpuMs: number;
}

/**
 * The scheduler's view of a process's main thread on Linux, or else the load of the whole machine.
 * `helpers` describes the other threads as one.
 */
export type ProcessActivity =
  | (ThreadActivity & { readonly helpers?: ThreadActivity })
  | { readonly loadPerCore: number };

export class FreezeDetector {
  readonly #readActivity: () => ProcessActivity;
  readonly #frozenMs: number;
  readonly #spinningMs: number;
  /** The silence counted so far, or `undefined` if there was a reset since the previous check. */
  #silentMs: number | undefined;
  #cpuMs: number | undefined;
  #helperCpuMs: number | undefined;
  /** The part of the silence in which the process is known to have computed. */
  #busyMs = 0;

  /**
   * @param readActivity Called only while the process is silent.
   * @param robots Number of robots in the process.
   */
  constructor(readActivity: () => ProcessActivity, robots = 1) {
    this.#frozenMs = FROZEN_MS * Math.max(1, robots / ROBOTS_PER_FROZEN_PERIOD);
    this.#spinningMs = robots === 1 ? SPINNING_MS : this.#frozenMs;
    this.#readActivity = readActivity;
  }

  /** Whether the silence is due to a computation that does not end, as far as that can be told. */
  get isSpinning(): boolean {
    if (this.#cpuMs === undefined) return (this.#silentMs ?? 0) >= this.#frozenMs;
    return this.#busyMs >= this.#spinningMs;
  }

  /** Records a heartbeat, or that the process has a reason to be silent. */
  reset(): void {
    this.#silentMs = this.#cpuMs = this.#helperCpuMs = undefined;
    this.#busyMs = 0;
  }

  /** Returns whether the process is frozen. Call it every `HEARTBEAT_MS`; late calls are harmless. */
  check(): boolean {
    this.#silentMs = this.#silentMs === undefined ? 0 : this.#silentMs + this.#usableMs();
    return this.#silentMs >= this.#frozenMs;
  }

  /** Estimates how much of the latest interval the process could have used. */
  #usableMs(): number {
    const activity = this.#readActivity();
    if ("loadPerCore" in activity)
      return HEARTBEAT_MS / Math.max(LOAD_PER_CORE_MIN, activity.loadPerCore);
    const { state, cpuMs, helpers } = activity;
    const usedMs = cpuMs - (this.#cpuMs ?? cpuMs);
    this.#cpuMs = cpuMs;
    this.#busyMs += usedMs;
    const helpedMs = helpers ? helpers.cpuMs - (this.#helperCpuMs ?? helpers.cpuMs) : 0;
    this.#helperCpuMs = helpers?.cpuMs;
    // The main thread sleeps while module hooks, such as those of Yarn, load code in another one.
    if (state === "S" && helpers?.state === "R") return Math.min(usedMs + helpedMs, HEARTBEAT_MS);
    // R means running or waiting for a core. D means waiting for a disk, as a process does when
    // it is swapping, but also when its file system hangs.
    const isWorking = state === "R" || (state === "D" && usedMs > 0);
    return isWorking ? Math.min(usedMs, HEARTBEAT_MS) : HEARTBEAT_MS;
  }
}

export function activityOf(pid: number): ProcessActivity {
  try {
    const main = readStat(`${pid}/task/${pid}`);
    const others = readdirSync(`/proc/${pid}/task`).filter((id) => id !== String(pid));
    const isHelped =
      main.state === "S" && others.some((id) => readStat(`${pid}/task/${id}`).state === "R");
    const cpuMs = readStat(String(pid)).cpuMs - main.cpuMs;
    return { ...main, helpers: { state: isHelped ? "R" : "S", cpuMs } };
  } catch {
    return { loadPerCore: loadavg()[0]! / availableParallelism() };
  }
}

/** Reads the activity of a thread, or the CPU time of a whole process; see proc_pid_stat(5). */
function readStat(directory: string): ThreadActivity {
  const stat = readFileSync(`/proc/${directory}/stat`, "utf8");
  // The fields follow the command name, which may itself contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const userTicks = Number(fields[11]);
  const systemTicks = Number(fields[12]);
  return { state: fields[0]!, cpuMs: (userTicks + systemTicks) * CLOCK_TICK_MS };
}
