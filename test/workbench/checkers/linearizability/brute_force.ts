/**
 * A brute-force linearizability checker and a generator of small histories.
 *
 * @module
 */
import * as fc from "fast-check";
import {
  type HistoryEvent,
  type Json,
  type Operation,
  operationsOf,
} from "../../../../workbench/checkers/history.ts";
import { same } from "../../../../workbench/checkers/json_values.ts";
import type {
  Call,
  SequentialModel,
} from "../../../../workbench/checkers/linearizability/model.ts";

/** Returns the state after a call, or undefined if the call is illegal in `state`. */
export function step(model: SequentialModel, state: Json, call: Call): Json | undefined {
  const { needs, leaves = state } = model.transition(call);
  return needs === undefined || same(state, needs) ? leaves : undefined;
}

/** Checks linearizability by trying every order, without memoization. */
export function isLinearizable(history: readonly HistoryEvent[], model: SequentialModel): boolean {
  const operations = operationsOf(history).filter(({ type }) => type !== "fail");
  return canLinearize(operations, model.init, model);
}

/** Returns the first `count` events, excluding operations that eventually fail. */
export function prefixOf(history: readonly HistoryEvent[], count: number): HistoryEvent[] {
  const failed = operationsOf(history).filter(({ type }) => type === "fail");
  const excluded = new Set(
    failed.flatMap(({ invokedAt, completedAt }) => [invokedAt, completedAt]),
  );
  return history.slice(0, count).filter((_, at) => !excluded.has(at));
}

function canLinearize(
  remaining: readonly Operation[],
  state: Json,
  model: SequentialModel,
): boolean {
  if (remaining.every(({ type }) => type === "info")) return true;
  return remaining.some((next) => {
    const isLate = remaining.some(
      ({ type, completedAt }) => type === "ok" && completedAt < next.invokedAt,
    );
    if (isLate) return false;
    const known = next.type === "ok";
    const value = known ? next.value : next.argument;
    const after = step(model, state, { f: next.f, value, known });
    const others = remaining.filter((operation) => operation !== next);
    return after !== undefined && canLinearize(others, after, model);
  });
}

/** An operation that a simulated client will perform. */
interface PlannedCall {
  readonly client: number;
  readonly f: string;
  readonly argument: Json;
  /** Random number that selects the operation's outcome. */
  readonly end: number;
  /** Random number that decides whether to falsify the result. */
  readonly forged: number;
}

const VALUES = 3;
const anyValue = fc.nat(VALUES - 1);

const anyCall: fc.Arbitrary<PlannedCall> = fc
  .oneof(
    fc.constant({ f: "read", argument: null as Json }),
    anyValue.map((argument) => ({ f: "write", argument: argument as Json })),
    fc
      .tuple(fc.option(anyValue), anyValue)
      .map((argument) => ({ f: "cas", argument: argument as Json })),
  )
  .chain((request) =>
    fc.record({
      client: fc.nat(3),
      f: fc.constant(request.f),
      argument: fc.constant(request.argument),
      end: fc.nat(9),
      forged: fc.nat(9),
    }),
  );

/**
 * Generates register histories in which each operation takes effect at a random time between its
 * invocation and completion. Some operations have an unknown outcome. If `forge` is true, some
 * results are deliberately wrong.
 */
export function anyHistory(forge: boolean): fc.Arbitrary<HistoryEvent[]> {
  return fc
    .record({
      acts: fc.array(anyCall, { minLength: 1, maxLength: 7 }),
      // Each entry advances one client by one step: invoke, take effect or complete.
      moves: fc.array(fc.nat(3), { minLength: 10, maxLength: 40 }),
    })
    .map(({ acts, moves }) => simulate(acts, moves, forge));
}

interface Client {
  process: number;
  act: PlannedCall;
  step: number;
  /** The operation's result, or `undefined` if it did not take effect. */
  result: Json | undefined;
}

function simulate(
  acts: readonly PlannedCall[],
  moves: readonly number[],
  forge: boolean,
): HistoryEvent[] {
  const history: HistoryEvent[] = [];
  const clients = new Map<number, Client>();
  const waiting = [...acts];
  let state: Json = null;
  let processes = 4;
  const names = [0, 1, 2, 3];
  const move = (client: number) => {
    let at = clients.get(client);
    if (at === undefined) {
      const index = waiting.findIndex((act) => act.client === client);
      if (index < 0) return;
      const act = waiting.splice(index, 1)[0]!;
      at = { process: names[client]!, act, step: 0, result: undefined };
      clients.set(client, at);
      history.push({ process: at.process, type: "invoke", f: act.f, value: act.argument });
      return;
    }
    const { act, process } = at;
    at.step += 1;
    if (at.step === 1) {
      if (act.end === 0) return;
      at.result = act.f === "read" ? state : act.argument;
      const [from, to] = act.f === "cas" ? (act.argument as Json[]) : [null, act.argument];
      if (act.f === "cas" && from !== state) at.result = undefined;
      else if (act.f !== "read") state = to!;
      return;
    }
    clients.delete(client);
    const forged = forge && act.forged < 3;
    let { result } = at;
    if (forged && act.f === "read") result = act.forged;
    if (forged && act.f === "cas") result = act.argument;
    const type = act.end < 2 ? "info" : result === undefined ? "fail" : "ok";
    const value = type === "ok" ? result! : act.argument;
    history.push({ process, type, f: act.f, value });
    if (type === "info") names[client] = processes++;
  };
  for (const client of moves) move(client);
  return history;
}
