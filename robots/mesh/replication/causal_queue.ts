/**
 * Processes received messages in causal order. A message waits until its dependencies have been
 * merged. Messages are processed one at a time, and a long merge is spread over several turns of
 * the event loop.
 *
 * @module
 */
import type { Environment } from "../../engine/environment.ts";

/** Maximum number of waiting tasks. Dropping one is safe, because anti-entropy repairs the loss. */
const WAITING_MAX = 512;

/** A task whose dependencies are still missing after this long is dropped. */
const WAIT_MS_MAX = 5000;

/** The handling of one message. */
export interface Task {
  /** The peer that sent the message, and therefore has its dependencies. */
  readonly from: string;
  isReady(): boolean;
  /** Performs the task. If it returns an iterator, the queue runs one step per turn. */
  run(): Iterator<void, void> | void;
}

export class CausalQueue {
  readonly #environment: Environment;
  /** Arrival time of each waiting task, oldest first. */
  readonly #waiting = new Map<Task, number>();
  #steps: Iterator<void, void> | void = undefined;
  #state: "idle" | "running" | "paused" = "idle";

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Whether a task is in progress, so that the replica may hold only part of a delta. */
  get isBusy(): boolean {
    return this.#state !== "idle";
  }

  /** Whether a task is between two of its steps. */
  get isPaused(): boolean {
    return this.#state === "paused";
  }

  /** The task that has waited longest. */
  get oldest(): Task | undefined {
    return this.#waiting.keys().next().value;
  }

  has(task: Task): boolean {
    return this.#waiting.has(task);
  }

  /** Adds a task, and runs it immediately if possible. */
  add(task: Task): void {
    if (this.#waiting.size === WAITING_MAX) this.#waiting.delete(this.oldest!);
    this.#waiting.set(task, this.#environment.nowMs());
    if (!this.isBusy && task.isReady()) this.#run();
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
      if (this.#environment.nowMs() - arrivedAtMs > WAIT_MS_MAX) this.#waiting.delete(task);
  }

  /** Drops all waiting tasks. */
  clear(): void {
    this.#waiting.clear();
  }

  #run(): void {
    this.#state = "running";
    while (this.#steps?.next().done !== false) {
      const task = this.#waiting.keys().find((each) => each.isReady());
      if (task === undefined) {
        this.#state = "idle";
        return;
      }
      this.#waiting.delete(task);
      this.#steps = task.run();
    }
    this.#state = "paused";
    this.#environment.after(0, () => this.#run());
  }
}
