/**
 * The timers that simulated protocols have set. A crash cancels those of its robot, a pause holds
 * them until the robot resumes, and a slow robot runs them late.
 *
 * Most timeouts are canceled long before they are due. So each robot keeps its timers in a list of its
 * own, and the wheel only wakes it for the earliest.
 *
 * @module
 */
import { binarySearch } from "../../lib/binary_search.ts";
import type { Timer } from "../../robots/engine/robot.ts";
import { EVENT, LOOKAHEAD_US } from "./events.ts";
import type { GoalOptions } from "./goal.ts";
import type { SimulatedProcesses } from "./processes.ts";
import { WHEEL_US_MAX } from "./timing_wheel.ts";

interface PendingTimer {
  readonly timer: Timer;
  dueUs: number;
  /** Whether a slow robot has already postponed it. */
  isDelayed: boolean;
}

/** Both lists are in descending order of time, so that the earliest element is the last. */
interface RobotTimers {
  readonly pending: PendingTimer[];
  /** The times of the robot's events on the wheel. */
  readonly wakesUs: number[];
}

export class SimulatedTimers {
  readonly #options: GoalOptions;
  readonly #processes: SimulatedProcesses;
  readonly #byRobot: (RobotTimers | undefined)[] = [];

  constructor(options: GoalOptions, processes: SimulatedProcesses) {
    this.#options = options;
    this.#processes = processes;
  }

  set(robot: number, timer: Timer, nowUs: number): void {
    const { population, faults } = this.#options;
    // An array that is filled in random order would become a slow dictionary.
    while (this.#byRobot.length < population.size) this.#byRobot.push(undefined);
    const { pending } = (this.#byRobot[robot] ??= { pending: [], wakesUs: [] });
    const delayUs = Math.max(faults.timerUs(robot, nowUs, timer.delayMs), LOOKAHEAD_US);
    const entry = { timer, dueUs: nowUs + delayUs, isDelayed: false };
    insert(pending, entry);
    timer.release = () => void pending.splice(pending.lastIndexOf(entry), 1);
    this.wake(robot, nowUs);
  }

  /** Handles `EVENT.timer`, and returns the timer that the robot must run now, if any. */
  take(robot: number, generation: number, nowUs: number): Timer | undefined {
    const { population, faults } = this.#options;
    const timers = this.#byRobot[robot];
    if (timers === undefined || population.generation(robot) !== generation) return undefined;
    timers.wakesUs.pop();
    if (!this.#processes.isActive(robot)) return undefined;
    const earliest = timers.pending.at(-1);
    const due =
      earliest !== undefined && earliest.dueUs <= nowUs ? timers.pending.pop() : undefined;
    const slowUs = due?.isDelayed === false ? faults.slowUs(robot, nowUs) : 0;
    if (due && slowUs > 0) {
      due.dueUs = nowUs + slowUs;
      due.isDelayed = true;
      insert(timers.pending, due);
    }
    this.wake(robot, nowUs);
    return slowUs > 0 ? undefined : due?.timer;
  }

  /** Makes sure that the wheel wakes a robot for its earliest timer. Call it when the robot resumes. */
  wake(robot: number, nowUs: number): void {
    const timers = this.#byRobot[robot];
    if (timers === undefined) return;
    const { population, wheel } = this.#options;
    const atUs = Math.max(timers.pending.at(-1)?.dueUs ?? Infinity, nowUs);
    if (atUs >= (timers.wakesUs.at(-1) ?? WHEEL_US_MAX)) return;
    timers.wakesUs.push(atUs);
    wheel.schedule(atUs, EVENT.timer, robot, population.generation(robot));
  }

  /** Cancels the timers of a robot that has crashed. */
  discard(robot: number): void {
    if (this.#byRobot.length > 0) this.#byRobot[robot] = undefined;
  }
}

/** Timers that are due at the same time run in the order in which they were set. */
function insert(pending: PendingTimer[], entry: PendingTimer): void {
  const index = binarySearch(pending.length, (i) => pending[i]!.dueUs <= entry.dueUs);
  if (index === pending.length) pending.push(entry);
  else pending.splice(index, 0, entry);
}
