/**
 * Explains a nonlinearizable history: the operation that could not be linearized, the possible
 * states at that point and the operations that produced them.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { errorNameOf, type Json, type Operation, type ProcessId } from "../history.ts";
import { canonical, isList, same } from "../json_values.ts";
import { enablingActions } from "./feasibility.ts";
import type { KeyViolation } from "./general_machine.ts";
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
   * the end of the prefix use their eventual outcomes. Without `prefix`, a shorter one may exist.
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
   * had completed.
   */
  readonly fitsAfterLater: ReportedOperation | null;
  /** Absent if the violation was proved without linearizing the operations before it. */
  readonly prefix?: ValidPrefix;
  /**
   * Operations such that every part of the history that includes them is nonlinearizable, with
   * those that the explanation mentions. They are in invocation order.
   */
  readonly proof: readonly Operation[];
  readonly explanation: string;
}

/** Maximum lengths of the lists in a {@linkcode ValidPrefix}. */
const STEPS_MAX = 100;
const PENDING_MAX = 16;

/** Maximum length of a value or state in an explanation. */
const QUOTED_LENGTH_MAX = 80;

/** Maximum number of states that an explanation lists. More would hide the cause. */
const STATES_LISTED_MAX = 2;

/** Maximum number of places in one order whose states are computed, each by a replay. */
const PLACES_MAX = 4;

/** Where a history stops being linearizable. Numbers are indexes of operations. */
export interface ViolationSite extends Omit<KeyViolation, "offending"> {
  /** The operation that cannot be linearized. */
  readonly front: number;
  /** Valid prefixes that end in different states, the longest first. There may be none. */
  readonly orders: readonly (readonly number[])[];
  /** Whether no other state is possible. */
  readonly isExhaustive: boolean;
  /** The operations that failed. */
  readonly failed: readonly Operation[];
}

/** Builds the report of a violation. */
export function buildReport(
  machine: Machine,
  operations: readonly Operation[],
  actions: readonly TimedAction[],
  { front, orders, isExhaustive, failed, proof, explain }: ViolationSite,
): Nonlinearizable {
  const reportAt = (index: number) => reportOperation(operations[index]!);
  const { completedAt } = actions[front]!;
  const stateAfter = (order: readonly number[]): PossibleState => {
    const writer = order.findLast((index) => machine.effectOf(actions[index]!.action) !== "none");
    return {
      state: machine.replay(
        order.map((index) => actions[index]!.action),
        1,
      )[0]!,
      leftBy: writer === undefined ? null : reportAt(writer),
    };
  };
  const states = orders.map(stateAfter);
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
    ...(orders[0] && { prefix: validPrefix(machine, operations, actions, orders[0], front) }),
  };
  const mentioned = new Map([[details.operation.invokedAt, shortName(details.operation)]]);
  const name: Namer = (operation) => {
    const short = shortName(operation);
    const isKnown = mentioned.has(operation.invokedAt);
    mentioned.set(operation.invokedAt, short);
    const isUnique = [...mentioned.values()].filter((each) => each === short).length === 1;
    return isKnown && isUnique ? short : formatOperation(operation);
  };
  const { action } = actions[front]!;
  const isRegister = machine instanceof RegisterMachine;
  const places = explain ? [] : orders.flatMap((order) => placesIn(order, machine, actions, front));
  const tried = places.map(stateAfter);
  let isFirst = true;
  const reason =
    explain?.((operation) => {
      const isSubject = isFirst && operation.invokedAt === details.operation.invokedAt;
      isFirst = false;
      return isSubject ? "it" : name(reportOperation(operation));
    }) ??
    listStates(
      tried,
      isExhaustive && !overlapsUpdate(machine, actions, front),
      isRegister ? "written by" : "after",
      name,
    );
  let explanation = `${formatOperation(details.operation)} cannot be linearized: ${reason}.`;
  if (isRegister && explain === undefined) {
    const needed = machine.requiredState(action);
    const blocked = actions.findIndex(
      (other, index) =>
        index !== front &&
        machine.resultingState(other.action) === needed &&
        other.invokedAt < (details.fitsAfterLater === null ? Infinity : completedAt),
    );
    const origins = { ...details, tried, blocked: blocked === -1 ? null : reportAt(blocked) };
    explanation += explainOrigin(machine, action, origins, name);
  }
  const begun = failed.filter(({ invokedAt }) => invokedAt < completedAt);
  const attempt = isRegister && enablers.length === 0 && failedWriter(machine, action, begun);
  if (attempt) explanation += ` The value matches ${name(reportOperation(attempt))}.`;
  const lookalike = isRegister && enablers.length === 0 && lookalikeOf(machine, actions, action);
  if (lookalike) explanation += ` ${lookalike}`;
  const cited = [...operations, ...failed].filter(({ invokedAt }) => mentioned.has(invokedAt));
  return {
    ...details,
    proof: [...new Set([...proof, ...cited])].sort((a, b) => a.invokedAt - b.invokedAt),
    explanation,
  };
}

/** Returns the words for an operation, which are fewer once it has been mentioned. */
type Namer = (operation: ReportedOperation) => string;

function shortName({ process: client, text }: ReportedOperation): string {
  return `process ${client}'s ${text}`;
}

/**
 * Returns the last few prefixes of an order after which real time allows the operation `front`. It
 * need not wait for the updates that it overlaps.
 */
function placesIn(
  order: readonly number[],
  machine: Machine,
  actions: readonly TimedAction[],
  front: number,
): (readonly number[])[] {
  const places = [order];
  for (let at = order.length - 1; at >= 0 && places.length < PLACES_MAX; at--) {
    const { action, completedAt } = actions[order[at]!]!;
    if (completedAt < actions[front]!.invokedAt) break;
    if (machine.effectOf(action) !== "none") places.unshift(order.slice(0, at));
  }
  return places;
}

/** Returns whether an update can take effect during the operation `front`. */
function overlapsUpdate(machine: Machine, actions: readonly TimedAction[], front: number): boolean {
  const { invokedAt, completedAt } = actions[front]!;
  return actions.some(
    (other, index) =>
      index !== front &&
      other.invokedAt < completedAt &&
      other.completedAt > invokedAt &&
      machine.effectOf(other.action) !== "none",
  );
}

/** Points out a written value that differs from the needed one only in being JSON text, or not. */
function lookalikeOf(
  machine: RegisterMachine,
  actions: readonly TimedAction[],
  action: number,
): string | undefined {
  const needed = machine.requiredState(action);
  if (needed === ANY) return undefined;
  const textOf = (state: number) => {
    const value = machine.stateAt(state);
    return typeof value === "string" ? value : stringifyJson(value);
  };
  const text = textOf(needed);
  const written = actions
    .map((each) => machine.resultingState(each.action))
    .find((state) => state !== ANY && state !== needed && textOf(state) === text);
  if (written === undefined) return undefined;
  return `${formatValue(machine.stateAt(written))} was written, but has another type than ${formatValue(machine.stateAt(needed))}; record both as the same type.`;
}

/** Finds a failed operation that tried to write the value that an action needs. */
function failedWriter(
  machine: RegisterMachine,
  action: number,
  failed: readonly Operation[],
): Operation | undefined {
  const needed = machine.requiredState(action);
  if (needed === ANY || machine.step(0, action) !== IMPOSSIBLE) return undefined;
  return failed.find(
    ({ f, argument }) =>
      machine.resultingState(machine.actionOf({ f, value: argument, known: false })) === needed,
  );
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

/** Describes the states in which the operation that cannot be linearized was tried. */
function listStates(
  tried: readonly PossibleState[],
  isComplete: boolean,
  relation: "after" | "written by",
  name: Namer,
): string {
  const states = [...new Map(tried.map((each) => [canonical(each.state), each])).values()];
  if (states.length > STATES_LISTED_MAX)
    return "no order of the earlier and concurrent operations leads to a state that allows it";
  const possibleStates = states.map(({ state, leftBy }) => {
    return `${formatValue(state)} (${leftBy === null ? "initial state" : `${relation} ${name(leftBy)}`})`;
  });
  const lead = isComplete ? "the state must be" : "the state could be";
  return `${lead} ${possibleStates.join(" or ")}`;
}

interface ValueOrigins extends Pick<Nonlinearizable, "fitsAfter" | "fitsAfterLater"> {
  readonly tried: readonly PossibleState[];
  /** An update that leaves the needed value. If `fitsAfter` is null, it cannot take effect. */
  readonly blocked: ReportedOperation | null;
}

/** Says where the value that a register's failing operation needs could have come from. */
function explainOrigin(
  machine: RegisterMachine,
  action: number,
  { fitsAfter, fitsAfterLater, tried, blocked }: ValueOrigins,
  name: Namer,
): string {
  if (machine.requiredState(action) === ANY) return " The error is false in that state.";
  const value = machine.stateAt(machine.requiredState(action));
  const needed = formatValue(value);
  if (tried.some(({ state }) => same(state, value)))
    return ` It fits the state ${needed}, but then the operations that overlap it do not.`;
  if (fitsAfter !== null)
    return ` The last operation that could produce ${needed} is ${name(fitsAfter)}.`;
  if (machine.step(0, action) !== IMPOSSIBLE) return ` ${needed} is only the initial state.`;
  const attempt =
    blocked &&
    ` ${name(blocked)} would produce ${needed}, but needs a state that the other operations never reach.`;
  if (fitsAfterLater !== null)
    return `${attempt ?? ""} ${needed} comes from ${name(fitsAfterLater)}, which was invoked later.`;
  return attempt ?? ` No operation in the history produces ${needed}.`;
}
