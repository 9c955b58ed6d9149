/**
 * Processes received messages in causal order. A message waits until its dependencies have been
 * merged. Messages are processed one at a time, and a long merge is spread over several turns of
 * the event loop.
 *
 * @module
 */
import type { Delta } from "../dots/delta.ts";
import type { Environment } from "../../lib/environment.ts";

/**
 * Maximum total size of the waiting tasks. Beyond it, the oldest task is dropped, which is safe
 * because anti-entropy repairs the loss.
 */
export const WAITING_BYTES_MAX: number = 16 * 1024 * 1024;

/**
 * Minimum size that a task counts for. Finding a ready task scans the whole queue, and this minimum
 * limits the queue to 2,048 tasks.
 */
const TASK_BYTES_MIN = 8 * 1024;

/** Size of the tasks that may start in one turn of the event loop: about 10 ms of work. */
const TURN_BYTES_MAX = 256 * 1024;

/** A task whose dependencies are still missing after this long is dropped. */
const WAIT_MS_MAX = 10_000;

/** The handling of one message. */
export interface Task {
  /** The peer that sent the message, and therefore has its dependencies. */
  readonly from: string;
  readonly dependencies: Delta;
  /** Encoded size of the message. */
  readonly sizeBytes: number;
  isReady(): boolean;
  /** Performs the task. If it returns an iterator, the queue runs one step per turn. */
  run(): Iterator<void, void> | void;
}

export class CausalQueue {
  readonly #environment: Environment;
  /** Arrival time of each waiting task, oldest first. */
  readonly #waiting = new Map<Task, number>();
  #waitingBytes = 0;
  #steps: Iterator<void, void> | void = undefined;
  #state: "idle" | "running" | "paused" = "idle";

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Whether a task is in progress, so that the replica may hold only part of a delta. */
  get isBusy(): boolean {
    return this.#state !== "idle";
  }

  /** Whether work continues in the next turn of the event loop. */
  get isPaused(): boolean {
    return this.#state === "paused";
  }

  /** The waiting tasks, oldest first. */
  get tasks(): Task[] {
    return [...this.#waiting.keys()];
  }

  /** Adds a task, and runs it immediately if possible. */
  add(task: Task): void {
    this.#waiting.set(task, this.#environment.nowMs());
    this.#waitingBytes += weightOf(task);
    if (task.isReady()) this.resume();
    while (this.#waitingBytes > WAITING_BYTES_MAX) this.#remove(this.#waiting.keys().next().value!);
  }

  /** Runs the tasks that have become ready for a reason other than a merge. */
  resume(): void {
    if (!this.isBusy) this.#run();
  }

  /** Completes the task in progress without further pauses. Must not be called from a task. */
  finishCurrent(): void {
    while (this.#steps?.next().done === false);
  }

  /** Drops the tasks that have waited too long. Call it periodically. */
  expire(): void {
    if (this.isBusy) return;
    // A membership change can make a task ready without any merge.
    this.#run();
    for (const [task, arrivedAtMs] of this.#waiting)
      if (this.#environment.nowMs() - arrivedAtMs > WAIT_MS_MAX) this.#remove(task);
  }

  /** Drops all waiting tasks. */
  clear(): void {
    for (const task of this.#waiting.keys()) this.#remove(task);
  }

  #remove(task: Task): void {
    this.#waiting.delete(task);
    this.#waitingBytes -= weightOf(task);
  }

  #run(): void {
    this.#state = "running";
    let turnBytes = 0;
    while (this.#steps?.next().done !== false) {
      const task = this.#waiting.keys().find((each) => each.isReady());
      if (task === undefined) {
        this.#state = "idle";
        return;
      }
      if (turnBytes >= TURN_BYTES_MAX) break;
      turnBytes += weightOf(task);
      this.#remove(task);
      this.#steps = task.run();
    }
    this.#state = "paused";
    this.#environment.after(0, () => this.#run());
  }
}

function weightOf({ sizeBytes }: Task): number {
  return Math.max(sizeBytes, TASK_BYTES_MIN);
}
