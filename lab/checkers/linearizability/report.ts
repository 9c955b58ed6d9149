/**
 * Explains a nonlinearizable history: the operation that could not be linearized, the possible
 * states at that point and the operations that produced them.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Json, Operation, ProcessId } from "../history.ts";
import { enablingActions } from "./feasibility.ts";
import { IMPOSSIBLE, type Machine } from "./machine.ts";
import { RegisterMachine } from "./model.ts";
import { ENDS_MAX, type SearchResult } from "./search.ts";
import type { TimedAction } from "./window.ts";

/** An operation as shown in a report, including its zero-based position in the history. */
export interface ReportedOperation {
  readonly process: ProcessId;
  readonly f: string;
  /** The operation's result, or its argument if the outcome is unknown. */
  readonly value: Json;
  readonly invokedAt: number;
  /** History index of the completion, or null if the operation's outcome is unknown. */
  readonly completedAt: number | null;
}

export interface PossibleState {
  readonly state: Json;
  /** An operation that led to this state during the search, or null for the initial state. */
  readonly leftBy: ReportedOperation | null;
}

export interface Nonlinearizable {
  /** The operation that cannot be linearized. */
  readonly operation: ReportedOperation;
  /**
   * Number of events in the history's shortest non-linearizable prefix. Operations still pending at
   * the end of the prefix use their eventual outcomes.
   */
  readonly prefixEvents: number;
  /** Possible model states at the point where linearization failed (at most 8). */
  readonly states: readonly PossibleState[];
  /**
   * The most recent operation that could produce the state that `operation` requires. Only
   * operations invoked before `operation` completed are considered.
   */
  readonly fitsAfter: ReportedOperation | null;
  /**
   * The earliest write that could explain the result of `operation` but started after `operation`
   * had completed. If set, a value was probably read before it was written.
   */
  readonly fitsAfterLater: ReportedOperation | null;
  /** Concurrent operations that are not in the longest partial linearization. */
  readonly open: readonly ReportedOperation[];
  /** Number of operations in the longest partial linearization. */
  readonly placed: number;
  /** The last few operations of the longest partial linearization. */
  readonly lastPlaced: readonly ReportedOperation[];
  readonly explanation: string;
}

/** Maximum length of each list of operations in a report. */
const LISTED_MAX = 16;

/** Builds a failure report from the result of an unsuccessful search. */
export function buildReport(
  machine: Machine,
  operations: readonly Operation[],
  actions: readonly TimedAction[],
  { front = 0, longest, ends, isExhausted }: SearchResult,
): Nonlinearizable {
  const reportAt = (index: number) => reportOperation(operations[index]!);
  const { completedAt } = actions[front]!;
  const states = ends.map(({ state, order }) => {
    const writer = order.findLast((index) => machine.effectOf(actions[index]!.action) !== "none");
    return {
      state: machine.stateAt(state),
      leftBy: writer === undefined ? null : reportAt(writer),
    };
  });
  const linearized = new Set(longest.order);
  const open = [...operations.keys()].filter((index) => {
    const isOpen = actions[index]!.invokedAt < completedAt && index !== front;
    return isOpen && actions[index]!.completedAt > completedAt && !linearized.has(index);
  });
  const enabling =
    machine instanceof RegisterMachine
      ? enablingActions(
          machine,
          actions.filter((_, index) => index !== front).map(({ action }) => action),
          actions[front]!.action,
        )
      : new Set<number>();
  const enablers = [...actions.keys()].filter(
    (index) => index !== front && enabling.has(actions[index]!.action),
  );
  const before = enablers.findLast((index) => actions[index]!.invokedAt < completedAt);
  const after = enablers.find((index) => actions[index]!.invokedAt > completedAt);
  const details = {
    operation: reportAt(front),
    prefixEvents: completedAt + 1,
    states,
    fitsAfter: before === undefined ? null : reportAt(before),
    fitsAfterLater: after === undefined ? null : reportAt(after),
    open: open.slice(-LISTED_MAX).map(reportAt),
    placed: longest.order.length,
    lastPlaced: longest.order.slice(-LISTED_MAX).map(reportAt),
  };
  if (!(machine instanceof RegisterMachine)) {
    const isComplete = isExhausted && ends.length < ENDS_MAX;
    return { ...details, explanation: summarize(details, isComplete, "after") };
  }
  const isLegalInitially = machine.step(0, actions[front]!.action) !== IMPOSSIBLE;
  return { ...details, explanation: explain(details, isExhausted, isLegalInitially) };
}

export function reportOperation(operation: Operation): ReportedOperation {
  const { f, type, invokedAt } = operation;
  const invocation = { process: operation.process, f, value: operation.argument, invokedAt };
  if (type !== "ok") return { ...invocation, completedAt: null };
  return { ...invocation, value: operation.value, completedAt: operation.completedAt };
}

/** Formats an operation, such as `process 3's read 5 (events 40 to 42)`. */
export function formatOperation(operation: ReportedOperation): string {
  const { f, value, invokedAt, completedAt } = operation;
  const events =
    completedAt === null
      ? `event ${invokedAt}, outcome unknown`
      : `events ${invokedAt} to ${completedAt}`;
  return `process ${operation.process}'s ${f} ${stringifyJson(value)} (${events})`;
}

type FailureDetails = Omit<Nonlinearizable, "explanation">;

/** Describes the operation that cannot be linearized and the states in which it was tried. */
function summarize(
  { operation, states }: FailureDetails,
  isComplete: boolean,
  relation: "after" | "written by",
): string {
  const possibleStates = states.map(({ state, leftBy }) => {
    return `${stringifyJson(state)} (${leftBy === null ? "initial state" : `${relation} ${formatOperation(leftBy)}`})`;
  });
  const lead = isComplete ? "the state must be" : "the state could be";
  return `${formatOperation(operation)} cannot be linearized: ${lead} ${possibleStates.join(" or ")}.`;
}

/** Explains a register's failure, including the origin of the state that the operation requires. */
function explain(details: FailureDetails, isExhausted: boolean, isLegalInitially: boolean): string {
  const { fitsAfter, fitsAfterLater } = details;
  const summary = summarize(details, isExhausted, "written by");
  if (fitsAfter !== null) {
    return `${summary} The last operation that could produce the required state is ${formatOperation(fitsAfter)}.`;
  }
  if (isLegalInitially) return `${summary} It is legal only in the initial state.`;
  if (fitsAfterLater !== null) {
    return `${summary} The required state comes from ${formatOperation(fitsAfterLater)}, which was invoked later.`;
  }
  return `${summary} No operation in the history produces the required state.`;
}
