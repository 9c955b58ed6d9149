/**
 * Tracks the failures of the robots on one host, and decides when the machine may be to blame and
 * which of them to report. A group of robots in one process counts as one robot here.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { NOT_RESPONDING } from "../../robots/redis/errors.ts";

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

/**
 * Time after which a host accepts robots again if their starts failed because Redis did not respond.
 * A host without robots could never show that its link has recovered. Each attempt takes a robot
 * from a healthy host, so attempts must be rare.
 */
const OUTAGE_RETRY_MS = 30_000;

/** Whether a process failed before it had joined the run, or afterward. */
export type RobotFailureKind = "start" | "crash";

export interface RepeatedFailure {
  readonly robot: RobotId;
  readonly kind: RobotFailureKind;
  readonly cause: string;
}

interface FailureHistory {
  readonly counts: Record<RobotFailureKind, number>;
  /** The warning that was last reported, so that retries do not repeat it. */
  readonly warnings: Partial<Record<RobotFailureKind, string | undefined>>;
  /** The time at which the failed starts are forgotten, if an outage caused the latest one. */
  retryAtMs?: number | undefined;
  pending?: RepeatedFailure | undefined;
}

export class RobotFailures {
  readonly #histories = new Map<RobotId, FailureHistory>();

  /** The repeated failures that the host has not handled yet, at most one per robot. */
  get pending(): RepeatedFailure[] {
    return [...this.#histories.values()].flatMap(({ pending }) => pending ?? []);
  }

  /** Counts a failure, and returns whether the robot has now failed repeatedly. */
  record(robot: RobotId, kind: RobotFailureKind, cause: string, nowMs: number): boolean {
    const history = this.#historyOf(robot);
    if (kind === "start")
      history.retryAtMs = cause.includes(NOT_RESPONDING) ? nowMs + OUTAGE_RETRY_MS : undefined;
    const isRepeated =
      ++history.counts[kind] >= (kind === "start" ? FAILED_STARTS_MAX : CRASHES_MAX);
    if (isRepeated) history.pending = { robot, kind, cause };
    return isRepeated;
  }

  /** Removes a failure from {@linkcode pending}. */
  acknowledge(robot: RobotId): void {
    this.#historyOf(robot).pending = undefined;
  }

  /** Forgets the failed starts of a robot that has joined the run. Its crashes still count. */
  joined(robot: RobotId): void {
    this.#historyOf(robot).counts.start = 0;
    this.setWarning(robot, "start", undefined);
  }

  /** Forgets the failed starts that were due to an outage some time ago. */
  expire(nowMs: number): void {
    for (const { counts, retryAtMs = Infinity } of this.#histories.values()) {
      if (nowMs >= retryAtMs) counts.start = 0;
    }
  }

  /** Records the latest warning about a robot, and returns whether it differs from the one before. */
  setWarning(robot: RobotId, kind: RobotFailureKind, warning: string | undefined): boolean {
    const { warnings } = this.#historyOf(robot);
    const isNew = warnings[kind] !== warning;
    warnings[kind] = warning;
    return isNew;
  }

  /** Returns the number of healthy robots among `running`, if any robot has failed repeatedly. */
  provenCapacity(running: readonly RobotId[]): number | undefined {
    const isFailing = this.#histories
      .values()
      .some(({ counts }) => counts.start >= FAILED_STARTS_MAX || counts.crash >= CRASHES_MAX);
    if (!isFailing) return undefined;
    return running.filter((robot) => this.#historyOf(robot).counts.crash < CRASHES_MAX).length;
  }

  #historyOf(robot: RobotId): FailureHistory {
    const history = this.#histories.get(robot) ?? { counts: { start: 0, crash: 0 }, warnings: {} };
    this.#histories.set(robot, history);
    return history;
  }
}
