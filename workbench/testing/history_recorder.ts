/**
 * Records calls to a real system as a history.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import { inspect } from "node:util";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { quote } from "../../lib/format.ts";
import { isObject } from "../../lib/json.ts";
import type { HistoryEvent, Json, ProcessId } from "../checkers/history.ts";
import { fingerprint, toJson, typeName } from "../checkers/linearizability/plain_data.ts";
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

/** Options of one recorded operation. */
export interface RecordOptions {
  /** The object that the operation accesses, if the test uses several independent ones. */
  readonly key?: string | number;
  /**
   * Whether this is a final read: one that is made after the updates have ended and the faults have
   * healed. Eventually consistent sets and counters must have converged by then.
   *
   * @default false
   */
  readonly final?: boolean;
}

/** The handle through which one client records its operations, one at a time. */
export interface RecordingClient {
  /**
   * Runs `action` as the operation `f`, and records and returns its result. `undefined` is recorded
   * as null, and Maps and Sets as arrays.
   *
   * @throws InvalidTypeError if the input or result contains a function or class instance.
   * @throws InvalidValueError if an option is invalid, or the client's previous operation is pending.
   * @throws The error of `action`, after recording the operation as failed or indeterminate.
   */
  record<Output>(
    f: string,
    input: unknown,
    action: () => Output | PromiseLike<Output>,
    options?: RecordOptions,
  ): Promise<Output>;
}

/**
 * A recorder for concurrent operations. Share one among all clients, and give each its own handle.
 *
 * @example
 * ```ts
 * import { HistoryRecorder } from "./history_recorder.ts";
 * const recorder = new HistoryRecorder();
 * const store = new Map<string, number>();
 * await recorder.client("alice").record("write", 1, () => void store.set("x", 1), { key: "x" });
 * await recorder.client("bob").record("read", null, () => store.get("x"), { key: "x" });
 * console.log(recorder.history.map(({ process }) => process)); // [ 'alice', 'alice', 'bob', 'bob' ]
 * ```
 */
export class HistoryRecorder {
  readonly #options: HistoryRecorderOptions;
  readonly #events: HistoryEvent[] = [];
  readonly #busyProcesses = new Set<ProcessId>();
  /** In `simulate`, each client has its own clock, so read that of the recorder's creator. */
  readonly #nowNs = AsyncResource.bind(nowNs);
  readonly #startedNs = this.#nowNs();
  #anonymousCount = 0;
  /** Retained because clients under faults usually ignore the errors of `record`. */
  #recordingError: Error | undefined;

  /** Creates a recorder with an empty history. */
  constructor(options: HistoryRecorderOptions = {}) {
    this.#options = options;
  }

  /**
   * The events so far. Checkers treat operations that are still pending as indeterminate.
   *
   * @throws InvalidTypeError or InvalidValueError if an operation could not be recorded.
   */
  get history(): HistoryEvent[] {
    if (this.#recordingError !== undefined) throw this.#recordingError;
    return [...this.#events];
  }

  /**
   * Returns a handle for the client `name`. All operations under one name form a session, which
   * continues after errors. An indeterminate operation comes after the session's earlier operations,
   * but may take effect after its later ones.
   *
   * @throws InvalidTypeError if `name` is neither a string nor an integer.
   */
  client(name: string | number): RecordingClient {
    this.#retainingErrors(() => {
      if (typeof name !== "string" && !Number.isSafeInteger(name))
        throw new InvalidTypeError(`client name must be a string or integer, got ${quote(name)}`);
    });
    // Numbers are the process IDs of the operations without a client.
    const origin = { process: String(name), session: true };
    return { record: (...call) => this.#record(origin, ...call) };
  }

  /**
   * Records an operation like {@linkcode RecordingClient.record}, without saying which client ran
   * it. Checks that depend on sessions refuse the history.
   */
  record<Output>(
    f: string,
    input: unknown,
    action: () => Output | PromiseLike<Output>,
    options?: RecordOptions,
  ): Promise<Output> {
    const origin = { process: this.#anonymousCount++, session: false };
    return this.#record(origin, f, input, action, options);
  }

  async #record<Output>(
    origin: { readonly process: ProcessId; readonly session: boolean },
    f: string,
    input: unknown,
    action: () => Output | PromiseLike<Output>,
    options: RecordOptions = {},
  ): Promise<Output> {
    const operation = this.#retainingErrors(() => {
      if (typeof action !== "function")
        throw new InvalidTypeError(
          `the action of ${f} must be a function, got ${typeName(action)}`,
        );
      if (this.#busyProcesses.has(origin.process))
        throw new InvalidValueError(
          `cannot record ${f}: the previous operation of client ${quote(origin.process)} is pending; ` +
            "give concurrent callers their own clients, and put any timeout inside the action",
        );
      return { ...origin, f, ...fieldsOf(options), value: snapshot(f, input) };
    });
    this.#append({ ...operation, type: "invoke" });
    let output: Output;
    try {
      output = await action();
    } catch (error) {
      const isDefinite = this.#retainingErrors(() => this.#options.isDefiniteFailure?.(error));
      const type = isDefinite === true ? "fail" : "info";
      this.#append({ ...operation, type, error: describeError(error) });
      throw error;
    }
    const value = this.#retainingErrors(() => snapshot(f, output));
    this.#append({ ...operation, type: "ok", value });
    return output;
  }

  /** Runs a step of the recording. If it throws, the history is incomplete and is withheld. */
  #retainingErrors<Result>(step: () => Result): Result {
    try {
      return step();
    } catch (error) {
      this.#recordingError ??= error as Error;
      throw error;
    }
  }

  #append(event: HistoryEvent): void {
    this.#events.push({ ...event, timeNs: Number(this.#nowNs() - this.#startedNs) });
    if (event.type === "invoke") this.#busyProcesses.add(event.process);
    else this.#busyProcesses.delete(event.process);
  }
}

/** Validates an operation's options, and returns them as the fields of its events. */
function fieldsOf(options: RecordOptions): RecordOptions {
  if (typeof options !== "object" || options === null)
    throw new InvalidTypeError(`options must be an object, got ${quote(options)}`);
  const { key, final = false, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new InvalidValueError(`unknown option ${quote(unknown)} (options: key, final)`);
  if (key !== undefined && typeof key !== "string" && !Number.isFinite(key))
    throw new InvalidValueError(`key must be a string or number, got ${quote(key)}`);
  if (typeof final !== "boolean")
    throw new InvalidValueError(`final must be true or false, got ${quote(final)}`);
  return { ...(key !== undefined && { key }), ...(final && { final }) };
}

/** Copies a value as JSON, so that later changes to it do not rewrite the history. */
function snapshot(f: string, value: unknown): Json {
  fingerprint(value, `the value of ${f}`);
  return toJson(value);
}

/** Omits an error's class, because models recognize messages such as `precondition-failed`. */
function describeError(error: unknown): string {
  if (!isObject(error)) return String(error);
  // Node's AggregateError for a refused connection has a code, but an empty message.
  const text = [error["message"], error["code"], error["name"]].find(
    (each): each is string => typeof each === "string" && each !== "",
  );
  return text ?? inspect(error, { breakLength: Infinity });
}
