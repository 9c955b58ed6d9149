/**
 * Jepsen-style histories: ordered invocations and completions of client operations. The checkers in
 * this directory analyze a history after the run, whereas those in lab/invariants
 * check a run in progress.
 *
 * @module
 */

import type { Json } from "../../lib/json.ts";

export type { Json };

/** An operation's outcome: it took effect (`ok`), did not (`fail`) or is indeterminate (`info`). */
export type CompletionType = "ok" | "fail" | "info";

/** Identifies a client. `hearsay test` uses integers, and recorded histories may also use names. */
export type ProcessId = number | string;

export interface HistoryEvent {
  /**
   * ID of the client process. A process runs one operation at a time. Unless `session` is true, its
   * ID is not reused after an operation with an unknown outcome (`info`).
   */
  readonly process: ProcessId;
  /**
   * Whether the process is a client's whole session. If true, it continues after an `info`
   * operation, which may take effect after the later ones. If false, the client is unknown, and
   * checks that depend on sessions refuse the history.
   */
  readonly session?: boolean;
  readonly type: "invoke" | CompletionType;
  /** The operation name, such as `read`, `broadcast` or `txn`. */
  readonly f: string;
  /** The operation's argument (in an `invoke` event) or its result (in an `ok` event). */
  readonly value: Json;
  /** The object that the operation accesses, in a history of independent objects. */
  readonly key?: Json;
  /** Nanoseconds since the run started. Defaults to the event's index. */
  readonly timeNs?: number;
  /** Whether this is a final read, issued after all faults have healed. */
  readonly final?: boolean;
  readonly error?: Json;
}

/** A history is malformed, or contains an operation that the model does not support. */
export class InvalidHistoryError extends RangeError {
  override readonly name = "InvalidHistoryError";
  /** Stable identifier of this error. */
  readonly code = "ERR_INVALID_HISTORY";
  /** Index of the offending event in the history. */
  readonly event: number;
  /** Description of the problem, without its location. */
  readonly reason: string;

  constructor(event: number, reason: string) {
    super(`invalid history at event ${event}: ${reason}`);
    this.event = event;
    this.reason = reason;
  }
}

/** An invocation and its completion. */
export interface Operation {
  readonly process: ProcessId;
  readonly f: string;
  /** Index of the invocation in the history. */
  readonly invokedAt: number;
  /** Index of the completion in the history, or Infinity if the operation never completed. */
  readonly completedAt: number;
  readonly type: CompletionType;
  /** The argument that the operation was invoked with. */
  readonly argument: Json;
  /** The operation's result, or its argument if it never completed. */
  readonly value: Json;
  readonly invokedNs: number;
  readonly completedNs: number;
  readonly final: boolean;
  readonly key?: Json | undefined;
  /** The `error` of the completion. */
  readonly error?: Json | undefined;
}

/**
 * A checker's result. `unknown` means no error was found, but validity could not be established.
 */
export type Verdict = true | false | "unknown";

/**
 * `compat` performs the same checks as Maelstrom. `strict` also detects errors that Maelstrom
 * misses (see docs/workbench/workloads.md).
 */
export type CheckMode = "compat" | "strict";

/**
 * Returns false if any verdict is false, otherwise `unknown` if any is unknown, and otherwise true.
 */
export function worst(verdicts: Iterable<Verdict>): Verdict {
  let all: Verdict = true;
  for (const verdict of verdicts) {
    if (verdict === false) return false;
    if (verdict === "unknown") all = "unknown";
  }
  return all;
}

/**
 * Pairs invocations with their completions, in invocation order. An operation that never completed
 * counts as `info`.
 *
 * @throws RangeError if a completion has no invocation or a process has two pending operations.
 *
 * @example
 * ```ts
 * import { operationsOf } from "./history.ts";
 * const operations = operationsOf([
 *   { process: 0, type: "invoke", f: "read", value: null },
 *   { process: 1, type: "invoke", f: "read", value: null },
 *   { process: 0, type: "ok", f: "read", value: 3 },
 * ]);
 * console.log(operations.map(({ type, value }) => [type, value])); // [ [ 'ok', 3 ], [ 'info', null ] ]
 * ```
 */
export function operationsOf(history: readonly HistoryEvent[]): Operation[] {
  type Pending = { -readonly [Field in keyof Operation]: Operation[Field] };
  const pending = new Map<ProcessId, Pending | undefined>();
  const operations: Operation[] = [];
  for (let at = 0; at < history.length; at++) {
    const {
      process: client,
      type,
      f,
      value,
      key,
      timeNs = at,
      final = false,
      error,
    } = history[at]!;
    const invocation = pending.get(client);
    if (type === "invoke") {
      if (invocation !== undefined)
        throw new InvalidHistoryError(at, `process ${client} already has a pending operation`);
      const operation: Pending = {
        process: client,
        f,
        invokedAt: at,
        completedAt: Infinity,
        type: "info",
        argument: value,
        value,
        invokedNs: timeNs,
        completedNs: Infinity,
        final,
        key,
        error: undefined,
      };
      pending.set(client, operation);
      operations.push(operation);
      continue;
    }
    if (invocation === undefined)
      throw new InvalidHistoryError(at, `process ${client} has no pending operation to complete`);
    pending.set(client, undefined);
    invocation.completedAt = at;
    invocation.type = type;
    invocation.value = value;
    invocation.completedNs = timeNs;
    invocation.final ||= final;
    invocation.error = error;
  }
  return operations;
}

/**
 * Returns the name of an error that is recorded as `name`, as `[name, ...details]` or as
 * `Error: name`.
 */
export function errorNameOf(error: Json | undefined): string | undefined {
  const name: unknown = Array.isArray(error) ? error[0] : error;
  return typeof name === "string" ? name.replace(/^\w*Error: /, "") : undefined;
}
