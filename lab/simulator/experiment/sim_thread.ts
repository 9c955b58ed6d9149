/**
 * Controls a simulation worker from the main thread.
 *
 * @module
 */
import { Worker } from "node:worker_threads";
import { UserError } from "../../../lib/platform/user_error.ts";
import { type TaskResult, SIGNAL, type SimulationTask, type WorkerSettings } from "./task.ts";

export interface SimThreadOptions {
  /**
   * URL of the module to run. It must export the functions of a `Simulator`.
   *
   * @default the built-in `secret` system
   */
  readonly simulator?: URL | undefined;
  /** Heap size needed by one simulation, in MiB. The worker gets at least 4,096 MiB. */
  readonly heapMb?: number | undefined;
}

/**
 * Thrown when a worker thread exits before finishing its task, for example because it ran out of
 * memory.
 */
export class WorkerExitError extends Error {
  override readonly name = "WorkerExitError";
}

/**
 * Size of V8's young generation, in MiB. Most simulation objects are short-lived, so a larger size
 * reduces copying during garbage collection.
 */
const YOUNG_GENERATION_MB = 96;

/** Minimum heap limit, matching Node's default. */
const HEAP_MB_MIN = 4096;

export class SimThread {
  readonly #worker: Worker;
  readonly #signals = new Int32Array(new SharedArrayBuffer(8));
  #waiting: { onReport: (report: TaskResult) => void; reject: (error: Error) => void } | undefined;
  #error: Error | undefined;
  #hasExited = false;

  constructor({ simulator, heapMb = 0 }: SimThreadOptions = {}) {
    const settings: WorkerSettings = {
      simulator: simulator?.href,
      signals: this.#signals.buffer,
    };
    this.#worker = new Worker(new URL("./worker.ts", import.meta.url), {
      workerData: settings,
      resourceLimits: {
        maxOldGenerationSizeMb: Math.max(HEAP_MB_MIN, heapMb),
        maxYoungGenerationSizeMb: YOUNG_GENERATION_MB,
      },
    });
    this.#worker.on("message", (report: TaskResult) => this.#waiting?.onReport(report));
    this.#worker.on("error", (error: Error) => {
      // Errors lose their class on the way from the worker.
      this.#error ??=
        error?.name === "UserError"
          ? new UserError(error.message, 2)
          : new WorkerExitError(String(error).split("\n", 1)[0]);
    });
    this.#worker.on("exit", () => this.#onExit());
  }

  /** Number of seeds completed in the current task; 0 between tasks. */
  get done(): number {
    return Atomics.load(this.#signals, SIGNAL.done);
  }

  /**
   * Runs a task on the worker. Only one task may be pending at a time.
   *
   * @throws WorkerExitError (as a rejection) if the thread exits before responding.
   * @throws UserError (as a rejection) if the simulator module cannot load the user's file.
   */
  perform<K extends SimulationTask["kind"]>(
    task: Extract<SimulationTask, { readonly kind: K }>,
  ): Promise<Extract<TaskResult, { readonly kind: K }>> {
    if (this.#hasExited) return Promise.reject(this.#error);
    return new Promise((resolve, reject) => {
      this.#waiting = {
        reject,
        onReport: (report) => {
          this.#waiting = undefined;
          Atomics.store(this.#signals, SIGNAL.done, 0);
          resolve(report as Extract<TaskResult, { readonly kind: K }>);
        },
      };
      this.#worker.postMessage(task, []);
    });
  }

  /** Asks the worker to finish its current seed, then stop and return its results. */
  stop(): void {
    Atomics.store(this.#signals, SIGNAL.stop, 1);
  }

  /** Terminates the worker immediately. Idempotent. */
  async terminate(): Promise<void> {
    this.#error ??= new WorkerExitError("worker was terminated");
    await this.#worker.terminate();
  }

  #onExit(): void {
    this.#hasExited = true;
    this.#error ??= new WorkerExitError("worker exited");
    this.#waiting?.reject(this.#error);
    this.#waiting = undefined;
  }
}
