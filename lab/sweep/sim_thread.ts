/**
 * Controls a simulation worker from the main thread.
 *
 * The worker stores its round in shared memory and posts the observer's numbers. Ctrl-C can
 * therefore terminate it, even in an endless loop, and still show its progress.
 *
 * @module
 */
import { getCompileCacheDir } from "node:module";
import { Worker } from "node:worker_threads";
import type { ObservedRound, PartialRun } from "../../lib/gossip/observation.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import type { ProtocolSource } from "../../robots/protocols/compile.ts";
import {
  NO_ROUND,
  type ObservedRounds,
  type TaskResult,
  SIGNAL,
  type SimulationTask,
  type WorkerSettings,
} from "./task.ts";

export interface SimThreadOptions {
  /**
   * URL of the module to run. It must export the functions of a `Simulator`.
   *
   * @default the built-in `secret` system
   */
  readonly simulator?: URL | undefined;
  /** The file of the robots' protocol, unless it is built in. */
  readonly protocolSource?: ProtocolSource | undefined;
  /** Whether to discard what the worker writes to stderr. @default false */
  readonly isMuted?: boolean;
  /** Heap size needed by one simulation, in MiB. The worker gets at least 4,096 MiB. */
  readonly heapMb?: number | undefined;
  /** Number of robots in the largest run, with which an observer's time limit grows. @default 0 */
  readonly robots?: number | undefined;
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

/** A call of a protocol normally takes microseconds, and one with a million sends a few seconds. */
const CALL_SECONDS_MAX = 10;

/** An observer of more robots than this gets proportionally longer, as it does in a real run. */
const OBSERVED_ROBOTS_PER_LIMIT = 100_000;

/** Explains the least obvious way in which a protocol file can fill the heap. */
const FILE_MEMORY_HINT =
  "; note that every robot runs the top level of each file and keeps its own result";

export class SimThread {
  readonly #worker: Worker;
  readonly #signals = new Int32Array(
    new SharedArrayBuffer(Object.keys(SIGNAL).length * Int32Array.BYTES_PER_ELEMENT),
  );
  #waiting: { onReport: (report: TaskResult) => void; reject: (error: Error) => void } | undefined;
  #error: Error | undefined;
  #hasExited = false;
  #taskCount = 0;
  /** Whether the current task runs a protocol file. */
  #runsFile: boolean;
  /** The rounds of the latest run that has sent any, and the value of `done` during that run. */
  #observed: { readonly done: number; readonly curve: ObservedRound[] } | undefined;

  constructor(options: SimThreadOptions = {}) {
    const { simulator, protocolSource, isMuted = false, heapMb = 0, robots = 0 } = options;
    this.#runsFile = protocolSource !== undefined;
    Atomics.store(this.#signals, SIGNAL.currentRound, NO_ROUND);
    const settings: WorkerSettings = {
      simulator: simulator?.href,
      protocolSource,
      signals: this.#signals.buffer,
    };
    // A worker does not inherit the compile cache, which saves up to a second. Other simulators run
    // a user's program, whose environment must stay as it is.
    const cache = simulator === undefined ? getCompileCacheDir() : undefined;
    this.#worker = new Worker(new URL("./worker.ts", import.meta.url), {
      workerData: settings,
      ...(cache !== undefined && { env: { NODE_COMPILE_CACHE: cache, ...process.env } }),
      // A worker that inherits this option, from a script on stdin or in `--eval`, cannot load a file.
      ...(process.execArgv.some((flag) => flag.startsWith("--input-type")) && { execArgv: [] }),
      stderr: isMuted,
      resourceLimits: {
        maxOldGenerationSizeMb: Math.max(HEAP_MB_MIN, heapMb),
        maxYoungGenerationSizeMb: YOUNG_GENERATION_MB,
      },
    });
    if (isMuted) this.#worker.stderr.resume();
    if (protocolSource) this.#watchForHangs(robots);
    this.#worker.on("message", (message: TaskResult | ObservedRounds) => {
      if (message.kind !== "observed") return this.#waiting?.onReport(message);
      if (this.#observed?.done !== message.done) this.#observed = { done: message.done, curve: [] };
      this.#observed.curve.push(...message.rows);
    });
    this.#worker.on("error", (error: NodeJS.ErrnoException) => {
      if (error?.code === "ERR_WORKER_OUT_OF_MEMORY")
        this.#error ??= new WorkerExitError(
          `it ran out of memory${this.#runsFile ? FILE_MEMORY_HINT : ""}`,
        );
      // Errors lose their class on the way from the worker.
      this.#error ??=
        error?.name === "UserError"
          ? usageError(error.message)
          : new WorkerExitError(String(error).split("\n", 1)[0]);
    });
    this.#worker.on("exit", () => this.#onExit());
  }

  /** Number of seeds completed in the current task; 0 between tasks. */
  get done(): number {
    return Atomics.load(this.#signals, SIGNAL.done);
  }

  /** The run of robots that is in progress, or that was when the worker was terminated. */
  get unfinished(): PartialRun | undefined {
    const round = Atomics.load(this.#signals, SIGNAL.currentRound);
    if (round === NO_ROUND) return undefined;
    const curve = this.#observed?.done === this.done ? this.#observed.curve : [];
    return { round: Math.max(round, curve.at(-1)?.round ?? 0), curve };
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
    this.#taskCount += 1;
    if ("protocolSource" in task) this.#runsFile = task.protocolSource !== undefined;
    this.#observed = undefined;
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

  /** Counts polls instead of measuring time, so that suspending the process is not taken for a hang. */
  #watchForHangs(robots: number): void {
    const observerSecondsMax = CALL_SECONDS_MAX * Math.max(1, robots / OBSERVED_ROBOTS_PER_LIMIT);
    let lastPosition = "";
    let seconds = 0;
    const timer = setInterval(() => {
      const call = Atomics.load(this.#signals, SIGNAL.currentCall);
      // Every run numbers its calls from the start, so the number alone does not identify a call.
      const position = `${this.#taskCount} ${this.done} ${call}`;
      seconds = call !== 0 && position === lastPosition ? seconds + 1 : 0;
      lastPosition = position;
      if (seconds < (call < 0 ? observerSecondsMax : CALL_SECONDS_MAX)) return;
      this.#error ??= new WorkerExitError(
        `${call < 0 ? "its observer" : "one call"} has not returned for ${seconds} s (infinite loop?)`,
      );
      void this.terminate();
    }, 1000);
    this.#worker.once("exit", () => clearInterval(timer));
  }

  #onExit(): void {
    this.#hasExited = true;
    this.#error ??= new WorkerExitError("worker exited");
    this.#waiting?.reject(this.#error);
    this.#waiting = undefined;
  }
}
