/**
 * Explains why a history has no valid order: which operation did not fit, the possible states at
 * that point, which operations had left them, and which state it needed.
 *
 * @module
 */
import { stringifyJson } from "../../../../robots/engine/json.ts";
import type { Json, Operation } from "../history.ts";
import { leadingTo } from "./fit.ts";
import { IMPOSSIBLE, type Machine } from "./model.ts";
import type { SearchResult } from "./search.ts";
import type { TimedAction } from "./window.ts";

/** An operation of the history; find it by its events, counted from 0. */
export interface OperationNote {
  readonly process: number;
  readonly f: string;
  /** The argument with the result; the argument if the result is unknown. */
  readonly value: Json;
  readonly invokedAt: number;
  /** Null when it may take effect, or have taken effect, at any later time. */
  readonly completedAt: number | null;
}

export interface PossibleState {
  readonly state: Json;
  /** The operation that left it in one such order; null for the initial state. */
  readonly leftBy: OperationNote | null;
}

export interface Nonlinearizable {
  /** The operation that fits into no order. */
  readonly operation: OperationNote;
  /**
   * So many events of the history cannot be linearized, and one less can: as far as is known of
   * operations that are open then, with what came of them later.
   */
  readonly prefixEvents: number;
  /** The states that were possible when it had to take effect; the first 8. */
  readonly states: readonly PossibleState[];
  /** The last operation invoked before it completed that can leave a state in which it fits. */
  readonly fitsAfter: OperationNote | null;
  /** The first one invoked later: then it is a value from the future. */
  readonly fitsAfterLater: OperationNote | null;
  /** Other operations that were open and not yet in the longest order. */
  readonly open: readonly OperationNote[];
  /** How many operations the longest order has, and its last ones, in order. */
  readonly placed: number;
  readonly lastPlaced: readonly OperationNote[];
  readonly explanation: string;
}

/** Listed operations of the longest order, and of the open ones. */
const NOTES_MAX = 16;

/** @param found Where the search ended. */
export function reportOf(
  machine: Machine,
  operations: readonly Operation[],
  actions: readonly TimedAction[],
  { front = 0, longest, ends, isExhausted }: SearchResult,
): Nonlinearizable {
  const note = (index: number) => noteOf(operations[index]!);
  const { completedAt } = actions[front]!;
  const states = ends.map(({ state, order }) => {
    const left = order.findLast((index) => machine.effectOf(actions[index]!.action) !== "none");
    return { state: machine.stateAt(state), leftBy: left === undefined ? null : note(left) };
  });
  const placed = new Set(longest.order);
  const open = [...operations.keys()].filter((index) => {
    const isOpen = actions[index]!.invokedAt < completedAt && index !== front;
    return isOpen && actions[index]!.completedAt > completedAt && !placed.has(index);
  });
  const leading = leadingTo(
    machine,
    actions.filter((_, index) => index !== front).map(({ action }) => action),
    actions[front]!.action,
  );
  const fitting = [...actions.keys()].filter(
    (index) => index !== front && leading.has(actions[index]!.action),
  );
  const before = fitting.findLast((index) => actions[index]!.invokedAt < completedAt);
  const after = fitting.find((index) => actions[index]!.invokedAt > completedAt);
  const facts = {
    operation: note(front),
    prefixEvents: completedAt + 1,
    states,
    fitsAfter: before === undefined ? null : note(before),
    fitsAfterLater: after === undefined ? null : note(after),
    open: open.slice(-NOTES_MAX).map(note),
    placed: longest.order.length,
    lastPlaced: longest.order.slice(-NOTES_MAX).map(note),
  };
  const fitsAtFirst = machine.step(0, actions[front]!.action) !== IMPOSSIBLE;
  return { ...facts, explanation: explain(facts, isExhausted, fitsAtFirst) };
}

export function noteOf(operation: Operation): OperationNote {
  const { f, type, invokedAt } = operation;
  const begun = { process: operation.process, f, value: operation.argument, invokedAt };
  if (type !== "ok") return { ...begun, completedAt: null };
  return { ...begun, value: operation.value, completedAt: operation.completedAt };
}

/** Such as `process 3's read 5 (events 40 to 42)`. */
export function nameOf(note: OperationNote): string {
  const { f, value, invokedAt, completedAt } = note;
  const events =
    completedAt === null
      ? `event ${invokedAt}, outcome unknown`
      : `events ${invokedAt} to ${completedAt}`;
  return `process ${note.process}'s ${f} ${stringifyJson(value)} (${events})`;
}

type Facts = Omit<Nonlinearizable, "explanation">;

function explain(facts: Facts, isExhausted: boolean, fitsAtFirst: boolean): string {
  const { operation, states, fitsAfter, fitsAfterLater } = facts;
  const there = states.map(({ state, leftBy }) => {
    return `${stringifyJson(state)} (${leftBy === null ? "as at first" : `left by ${nameOf(leftBy)}`})`;
  });
  const orders = isExhausted
    ? "every order that fits until then has"
    : "orders that fit until then have";
  const what = `${nameOf(operation)} has no place: ${orders} ${there.join(" or ")} there.`;
  if (fitsAfter !== null) {
    return `${what} The last that it could have followed is ${nameOf(fitsAfter)}.`;
  }
  if (fitsAtFirst) return `${what} It fits the state at first only.`;
  if (fitsAfterLater !== null) {
    return `${what} Nothing it could have followed had begun: ${nameOf(fitsAfterLater)} came later.`;
  }
  return `${what} Nothing in the history leaves what it needs.`;
}
