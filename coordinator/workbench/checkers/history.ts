/**
 * Histories: invocations and completions of clients' operations in order, as Jepsen and Maelstrom
 * record them. The checkers in this folder judge a history after the run; those in
 * coordinator/simulator/invariants watch a run while it lasts.
 *
 * @module
 */

import type { Json } from "../../../robots/engine/json.ts";

export type { Json };

/** How an operation ended: it took effect, it did not, or that is unknown. */
export type Completion = "ok" | "fail" | "info";

export interface HistoryEvent {
  /** A process has one open operation at most, and ends with the first `info`. */
  readonly process: number;
  readonly type: "invoke" | Completion;
  /** The function: `read`, `broadcast`, `txn`. */
  readonly f: string;
  /** The argument when invoked, with the result when ok. */
  readonly value: Json;
  /** Nanoseconds since the run began. Order alone counts where there is none. */
  readonly timeNs?: number;
  /** One of the reads after all faults have ended. */
  readonly final?: boolean;
  readonly error?: Json;
}

/** An invocation and its completion. */
export interface Operation {
  readonly process: number;
  readonly f: string;
  /** Positions in the history; `completedAt` is Infinity when the history ends before. */
  readonly invokedAt: number;
  readonly completedAt: number;
  readonly type: Completion;
  /** The value of the invocation. */
  readonly argument: Json;
  /** The value of the completion, or the argument without one. */
  readonly value: Json;
  readonly invokedNs: number;
  readonly completedNs: number;
  readonly final: boolean;
}

/** `unknown`: there was no error, but not enough to call the history valid. */
export type Verdict = true | false | "unknown";

/**
 * How to judge: as Maelstrom does, or closing its known blind spots (facts are in docs/workbench.md).
 */
export type Judgement = "compat" | "strict";

/** The worst of several: false before unknown before true. */
export function worst(verdicts: Iterable<Verdict>): Verdict {
  let all: Verdict = true;
  for (const verdict of verdicts) {
    if (verdict === false) return false;
    if (verdict === "unknown") all = "unknown";
  }
  return all;
}

/**
 * Pairs every invocation with its completion, in the order of invocations. What is never completed
 * counts as `info`.
 *
 * @throws RangeError when a completion has no invocation, or a process invokes while it waits.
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
  const open = new Map<number, number>();
  const operations: Operation[] = [];
  for (const [at, event] of history.entries()) {
    const { process: client, type, f, value, timeNs = at, final = false } = event;
    const waiting = open.get(client);
    if (type === "invoke") {
      if (waiting !== undefined)
        throw misfit(at, `process ${client} must not invoke while it waits`);
      open.set(client, operations.length);
      operations.push({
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
      });
      continue;
    }
    if (waiting === undefined) throw misfit(at, `process ${client} must have invoked something`);
    open.delete(client);
    const begun = operations[waiting]!;
    operations[waiting] = {
      ...begun,
      completedAt: at,
      type,
      value,
      completedNs: timeNs,
      final: begun.final || final,
    };
  }
  return operations;
}

function misfit(at: number, rule: string): RangeError {
  return new RangeError(`cannot read the history because ${rule}: event ${at}`);
}
