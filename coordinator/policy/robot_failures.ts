/**
 * Tracks the failures of the robots on one host, and decides when the machine may be to blame and
 * which of them to report. A group of robots in one process counts as one robot here.
 *
 * Failures count within a sliding window, like the restart intensity of an Erlang supervisor.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";

/**
 * Number of consecutive failed starts of a robot after which the host reports the error and leaves
 * robots to other hosts. A single failure may be due to a reconnect or a stray signal.
 */
const FAILED_STARTS_MAX = 2;

/**
 * Number of times that a running robot may crash or freeze here before the host leaves it to other
 * hosts. The cause may be this machine, for example if it has too little memory.
 */
const CRASHES_MAX = 3;

/** How long a failure counts. It covers several freezes, or starts that time out after 30 s. */
const WINDOW_MS = 120_000;

/**
 * How long after its latest failure a host accepts robots again. Without robots, it could never show
 * that it has recovered. Each trial costs a healthy robot its progress, so the time doubles whenever
 * a trial fails.
 */
export const BLAME_MS_MIN = 20_000;
const BLAME_MS_MAX = 600_000;

/** Whether a process failed before it had joined the run, or afterward. */
export type RobotFailureKind = "start" | "crash";

interface FailureHistory {
  /** Times of the failures within the window. */
  timesMs: number[];
  blameMs: number;
  blamedUntilMs: number;
  /** The warning that was last reported, so that retries do not repeat it. */
  warning?: string | undefined;
}

export class RobotFailures {
  readonly #nowMs: () => number;
  readonly #histories: Record<RobotFailureKind, Map<RobotId, FailureHistory>> = {
    start: new Map(),
    crash: new Map(),
  };

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Counts a failure, and returns whether the robot has now failed repeatedly. */
  record(robot: RobotId, kind: RobotFailureKind): boolean {
    const nowMs = this.#nowMs();
    const history = this.#historyOf(robot, kind);
    history.timesMs = [...history.timesMs.filter((atMs) => nowMs - atMs < WINDOW_MS), nowMs];
    if (history.timesMs.length < (kind === "start" ? FAILED_STARTS_MAX : CRASHES_MAX)) return false;
    const trustedMs = nowMs - history.blamedUntilMs;
    if (trustedMs >= WINDOW_MS) {
      history.blameMs = BLAME_MS_MIN;
      history.warning = undefined;
    } else if (trustedMs >= 0) history.blameMs = Math.min(2 * history.blameMs, BLAME_MS_MAX);
    history.blamedUntilMs = nowMs + history.blameMs;
    return true;
  }

  /** Forgets the failed starts of a robot that has joined the run. Its crashes still count. */
  joined(robot: RobotId): void {
    this.#histories.start.delete(robot);
  }

  /** Records the latest warning about a robot, and returns whether it differs from the one before. */
  setWarning(robot: RobotId, kind: RobotFailureKind, warning: string | undefined): boolean {
    const history = this.#historyOf(robot, kind);
    const isNew = history.warning !== warning;
    history.warning = warning;
    return isNew;
  }

  /** Returns the number of healthy robots among `running`, while the host is blamed for any robot. */
  provenCapacity(running: readonly RobotId[]): number | undefined {
    const { start, crash } = this.#histories;
    const isBlamed = (history?: FailureHistory): boolean =>
      history !== undefined && this.#nowMs() < history.blamedUntilMs;
    if (![...start.values(), ...crash.values()].some(isBlamed)) return undefined;
    return running.filter((robot) => !isBlamed(crash.get(robot))).length;
  }

  #historyOf(robot: RobotId, kind: RobotFailureKind): FailureHistory {
    const histories = this.#histories[kind];
    return histories.getOrInsert(robot, { timesMs: [], blameMs: 0, blamedUntilMs: -Infinity });
  }
}
