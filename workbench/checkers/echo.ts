/**
 * Echo checker: each response must contain the request's payload.
 *
 * @module
 */
import { operationsOf } from "./history.ts";
import type { CompletionType, HistoryEvent, Json, CheckMode, Verdict } from "./history.ts";
import { identityOf, isRecord } from "./json_values.ts";

/**
 * Maximum number of errors to list; the rest are only counted. A faulty node tends to fail every
 * request.
 */
const ECHO_ERRORS_SHOWN_MAX = 32;

export interface EchoError {
  /** Index of the invocation in the history. */
  readonly operation: number;
  readonly expected: Json;
  /** The response body, or the operation's recorded value if there was no response. */
  readonly received: Json;
  /** Outcome of the operation. A request that gets no response also counts as an echo error. */
  readonly type: CompletionType;
}

export interface EchoResult {
  readonly valid: Verdict;
  readonly errorCount: number;
  readonly errors: readonly EchoError[];
}

/**
 * Checks a history of `echo` operations. As in Maelstrom, the value of a successful operation is
 * the response body, and only its `echo` field is compared. Strict mode also rejects a body
 * whose `type` is not `echo_ok`. An empty history is valid in compat
 * mode and `unknown` in strict mode.
 *
 * @param isExcused Selects the completions of unsuccessful operations that are not the node's fault.
 * @throws RangeError if the history is malformed.
 */
export function echo(
  history: readonly HistoryEvent[],
  mode: CheckMode,
  isExcused: (completion: HistoryEvent) => boolean = () => false,
): EchoResult {
  const operations = operationsOf(history).filter(({ f }) => f === "echo");
  const errors: EchoError[] = [];
  for (const { type, argument, value, invokedAt, completedAt } of operations) {
    const completion = history[completedAt];
    if (type !== "ok" && completion !== undefined && isExcused(completion)) continue;
    const echoed = isRecord(value) ? value["echo"] : undefined;
    const isOtherType =
      mode === "strict" && isRecord(value) && (value["type"] ?? "echo_ok") !== "echo_ok";
    if (
      type === "ok" &&
      !isOtherType &&
      echoed !== undefined &&
      identityOf(echoed) === identityOf(argument)
    )
      continue;
    errors.push({ operation: invokedAt, expected: argument, received: value, type });
  }
  const isInconclusive = mode === "strict" && operations.length === 0;
  return {
    valid: errors.length > 0 ? false : isInconclusive ? "unknown" : true,
    errorCount: errors.length,
    errors: errors.slice(0, ECHO_ERRORS_SHOWN_MAX),
  };
}
