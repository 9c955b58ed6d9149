/**
 * Records calls to a real system as a history.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import type { HistoryEvent, Json, ProcessId } from "../checkers/history.ts";
import { fingerprint, toJson } from "../checkers/linearizability/plain_data.ts";
import { unguarded } from "../clock/unguarded.ts";

/** The monotonic clock, which a recorder may read even where `testNode` forbids it. */
const nowNs = (): bigint => {
  const [seconds, ns] = unguarded(process.hrtime)();
  return BigInt(seconds) * 1_000_000_000n + BigInt(ns);
};

/** Options of a {@linkcode HistoryRecorder}. */
export interface HistoryRecorderOptions {
  /**
   * Returns whether an error proves that the operation had no effect. By default, every error is
   * indeterminate, because a request that timed out may still execute.
   */
  readonly isDefiniteFailure?: (error: unknown) => boolean;
}

/** A recorder for concurrent operations. Share one among all clients; it assigns process IDs. */
export class HistoryRecorder {
  readonly #options: HistoryRecorderOptions;
  readonly #events: HistoryEvent[] = [];
  readonly #idleProcesses: ProcessId[] = [];
  /** In `simulate`, each client has its own clock, so read that of the recorder's creator. */
  readonly #nowNs = AsyncResource.bind(nowNs);
  readonly #startedNs = this.#nowNs();
  #processCount = 0;
  /** Retained because clients under faults usually ignore the errors of `record`. */
  #recordingError: Error | undefined;

  /** Creates a recorder with an empty history. */
  constructor(options: HistoryRecorderOptions = {}) {
    this.#options = options;
  }

  /**
   * The events so far. Checkers treat operations that are still pending as indeterminate.
   *
   * @throws InvalidTypeError if a value could not be recorded.
   */
  get history(): HistoryEvent[] {
    if (this.#recordingError !== undefined) throw this.#recordingError;
    return [...this.#events];
  }

  /**
   * Runs `action` as the operation `f`, and records and returns its result. `undefined` is recorded
   * as null, and Maps and Sets as arrays.
   *
   * @throws InvalidTypeError if the input or result contains a function or class instance.
   * @throws The error of `action`, after recording the operation as failed or indeterminate.
   */
  async record<Output>(
    f: string,
    input: unknown,
    action: () => Output | PromiseLike<Output>,
  ): Promise<Output> {
    const id = this.#idleProcesses.pop() ?? this.#processCount++;
    const operation = { process: id, f, value: this.#snapshot(f, input) };
    this.#append({ ...operation, type: "invoke" });
    let output: Output;
    try {
      output = await action();
    } catch (error) {
      const type = this.#options.isDefiniteFailure?.(error) === true ? "fail" : "info";
      this.#append({ ...operation, type, error: String(error) });
      throw error;
    }
    this.#append({ ...operation, type: "ok", value: this.#snapshot(f, output) });
    return output;
  }

  /** Copies a value as JSON, so that later changes to it do not rewrite the history. */
  #snapshot(f: string, value: unknown): Json {
    try {
      fingerprint(value, `the value of ${f}`);
    } catch (error) {
      this.#recordingError ??= error as Error;
      throw error;
    }
    return toJson(value);
  }

  #append(event: HistoryEvent): void {
    this.#events.push({ ...event, timeNs: Number(this.#nowNs() - this.#startedNs) });
    // An indeterminate operation may still be running, so its process is never reused.
    if (event.type === "ok" || event.type === "fail") this.#idleProcesses.push(event.process);
  }
}
