/**
 * Explains a nonlinearizable history: the operation that could not be linearized, the possible
 * states at that point and the operations that produced them.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { errorNameOf, type Json, type Operation, type ProcessId } from "../history.ts";
import { canonical, isList } from "../json_values.ts";
import { enablingActions } from "./feasibility.ts";
import { IMPOSSIBLE, type Machine } from "./machine.ts";
import { ANY, RegisterMachine } from "./model.ts";
import { toJson } from "./plain_data.ts";
import type { TimedAction } from "./window.ts";

/** An operation as shown in a report, including its zero-based position in the history. */
export interface ReportedOperation {
  readonly process: ProcessId;
  readonly f: string;
  /** The operation's result, or its argument if the outcome is unknown. */
  readonly value: Json;
  /** The operation with its argument and outcome, such as `read 5`. */
  readonly text: string;
  readonly invokedAt: number;
  /** History index of the completion, or null if the operation's outcome is unknown. */
  readonly completedAt: number | null;
}

export interface PossibleState {
  readonly state: Json;
  /** An operation that led to this state during the search, or null for the initial state. */
  readonly leftBy: ReportedOperation | null;
}

/** The end of the longest valid linearization of one key. */
export interface ValidPrefix {
  /** The operation that cannot follow the prefix. */
  readonly offending: ReportedOperation;
  /** Number of linearized operations that precede `steps`. */
  readonly omittedCount: number;
  /** The state before the first of `steps`. */
  readonly initialState: Json;
  /** Up to 100 operations in linearization order, each with the state after it. */
  readonly steps: readonly (ReportedOperation & { readonly state: Json })[];
  /** Up to 16 operations outside the prefix that are in progress when the offending one completes. */
  readonly pending: readonly ReportedOperation[];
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
  readonly prefix: ValidPrefix;
  readonly explanation: string;
}

/** Maximum lengths of the lists in a {@linkcode ValidPrefix}. */
const STEPS_MAX = 100;
const PENDING_MAX = 16;

/** Maximum length of a value or state in an explanation. */
const QUOTED_LENGTH_MAX = 80;

/** Where a history stops being linearizable. Operations are identified by their index. */
export interface ViolationSite {
  /** The operation that cannot be linearized. */
  readonly front: number;
  /** Valid prefixes that end in different states, the longest first. */
  readonly orders: readonly (readonly number[])[];
  /** Whether no other state is possible. */
  readonly isExhaustive: boolean;
}

/** Builds the report of a violation. */
export function buildReport(
  machine: Machine,
  operations: readonly Operation[],
  actions: readonly TimedAction[],
  { front, orders, isExhaustive }: ViolationSite,
): Nonlinearizable {
  const reportAt = (index: number) => reportOperation(operations[index]!);
  const { completedAt } = actions[front]!;
  const states = orders.map((order) => {
    const writer = order.findLast((index) => machine.effectOf(actions[index]!.action) !== "none");
    return {
      state: machine.replay(
        order.map((index) => actions[index]!.action),
        1,
      )[0]!,
      leftBy: writer === undefined ? null : reportAt(writer),
    };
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
    prefix: validPrefix(machine, operations, actions, orders[0]!, front),
  };
  if (!(machine instanceof RegisterMachine))
    return { ...details, explanation: summarize(details, isExhaustive, "after") };
  const summary = summarize(details, isExhaustive, "written by");
  return {
    ...details,
    explanation: summary + explainOrigin(machine, actions[front]!.action, details),
  };
}

/** Replays a linearization to recover the state after each of its last operations. */
function validPrefix(
  machine: Machine,
  operations: readonly Operation[],
  actions: readonly TimedAction[],
  order: readonly number[],
  front: number,
): ValidPrefix {
  const states = machine.replay(
    order.map((index) => actions[index]!.action),
    STEPS_MAX + 1,
  );
  const omittedCount = Math.max(0, order.length - STEPS_MAX);
  const linearized = new Set([...order, front]);
  const pending = operations.filter((_, index) => {
    const { action, invokedAt, completedAt } = actions[index]!;
    const canMatter = completedAt !== Infinity || machine.effectOf(action) !== "none";
    return invokedAt < actions[front]!.completedAt && !linearized.has(index) && canMatter;
  });
  return {
    offending: reportOperation(operations[front]!),
    omittedCount,
    initialState: states[0]!,
    steps: order.slice(omittedCount).map((index, position) => ({
      ...reportOperation(operations[index]!),
      state: states[position + 1]!,
    })),
    pending: pending.slice(-PENDING_MAX).map(reportOperation),
  };
}

export function reportOperation(operation: Operation): ReportedOperation {
  const { process: client, f, type, invokedAt } = operation;
  const value = type === "ok" ? operation.value : operation.argument;
  const completedAt = type === "info" ? null : operation.completedAt;
  return { process: client, f, value, text: describeOperation(operation), invokedAt, completedAt };
}

/** Describes an operation as `write 1`, `read 1`, `add 1 -> 3` or `cas [1,2] -> timeout`. */
function describeOperation({ f, type, argument, value, error }: Operation): string {
  const format = f === "txn" ? formatSteps : formatValue;
  const input = toJson(argument);
  const output = toJson(value);
  const call = input === null ? f : `${f} ${format(input)}`;
  if (type === "fail") return `${call} -> ${errorNameOf(error) ?? "failed"}`;
  if (type === "info") return call;
  if (input === null || f === "txn" || f === "read") return `${f} ${format(output)}`;
  return output === null || canonical(input) === canonical(output)
    ? call
    : `${call} -> ${format(output)}`;
}

/** Formats the steps of a transaction as `read x 1, write y 2`. */
function formatSteps(steps: Json): string {
  if (!isList(steps) || !steps.every(isList)) return formatValue(steps);
  const parts = steps.map((step) =>
    step.map((part, at) => (at < 2 && typeof part === "string" ? part : formatValue(part))),
  );
  return parts.map((step) => step.join(" ")).join(", ");
}

/** Formats a value as JSON. A long one keeps both ends, because states often differ in their last part. */
export function formatValue(value: Json, lengthMax: number = QUOTED_LENGTH_MAX): string {
  const text = stringifyJson(value);
  if (text.length <= lengthMax) return text;
  const headLength = Math.floor(lengthMax / 3);
  return `${text.slice(0, headLength)}…${text.slice(headLength + 1 - lengthMax)}`;
}

/** Formats an operation, such as `process 3's read 5 (events 40 to 42)`. */
export function formatOperation(operation: Omit<ReportedOperation, "f" | "value">): string {
  const { text, invokedAt, completedAt } = operation;
  const events =
    completedAt === null
      ? `event ${invokedAt}, outcome unknown`
      : `events ${invokedAt} to ${completedAt}`;
  return `process ${operation.process}'s ${text} (${events})`;
}

type FailureDetails = Omit<Nonlinearizable, "explanation">;

/** Describes the operation that cannot be linearized and the states in which it was tried. */
function summarize(
  { operation, states }: FailureDetails,
  isComplete: boolean,
  relation: "after" | "written by",
): string {
  const possibleStates = states.map(({ state, leftBy }) => {
    return `${formatValue(state)} (${leftBy === null ? "initial state" : `${relation} ${formatOperation(leftBy)}`})`;
  });
  const lead = isComplete ? "the state must be" : "the state could be";
  return `${formatOperation(operation)} cannot be linearized: ${lead} ${possibleStates.join(" or ")}.`;
}

/** Says where the value that a register's failing operation needs could have come from. */
function explainOrigin(
  machine: RegisterMachine,
  action: number,
  { fitsAfter, fitsAfterLater }: FailureDetails,
): string {
  if (machine.requiredState(action) === ANY) return " The error is false in that state.";
  const needed = formatValue(machine.stateAt(machine.requiredState(action)));
  if (fitsAfter !== null)
    return ` The last operation that could produce ${needed} is ${formatOperation(fitsAfter)}.`;
  if (machine.step(0, action) !== IMPOSSIBLE) return ` ${needed} is only the initial state.`;
  if (fitsAfterLater !== null)
    return ` ${needed} comes from ${formatOperation(fitsAfterLater)}, which was invoked later.`;
  return ` No operation in the history produces ${needed}.`;
}
