/**
 * Tests that strict mode catches a transaction node that lies about a result or an outcome.
 */
import { describe, expect, test } from "vitest";
import { ERROR_CODES, type ErrorName } from "../../../../workbench/node/message.ts";
import { checkHistory } from "../../../../workbench/maelstrom/history/check_history.ts";
import { testNode } from "../../../../workbench/testing/test_node.ts";
import { seeds } from "../../../support/runs.ts";
import { execute, type Operation } from "../parts/transactions.ts";

type State = Record<string, unknown>;

/** Handles a request. Returns the steps of the response, or the name of an error. */
type Responder = (steps: readonly Operation[], state: State) => readonly Operation[] | ErrorName;

function commit(steps: readonly Operation[], state: State): Operation[] {
  const { txn, writes } = execute(steps, state);
  Object.assign(state, writes);
  return txn;
}

function changeReads(change: (value: unknown, isList: boolean) => unknown): Responder {
  return (steps, state) =>
    commit(steps, state).map(([f, key, value]) => {
      const isChanged = f === "r" && value !== null;
      return [f, key, isChanged ? change(value, Array.isArray(value)) : value];
    });
}

function changeLists(change: (list: readonly unknown[]) => unknown[]): Responder {
  return changeReads((value) => change(value as unknown[]));
}

function commitAndFail(error: ErrorName): Responder {
  return (steps, state) => {
    commit(steps, state);
    return error;
  };
}

const INDEFINITE: readonly ErrorName[] = ["timeout", "crash"];
const DEFINITE = (Object.keys(ERROR_CODES) as ErrorName[]).filter(
  (name) => !INDEFINITE.includes(name),
);

type Lie = readonly [name: string, respond: Responder];

const LIES: readonly Lie[] = [
  ["reads a value that was never written", changeReads((_, isList) => (isList ? [99] : 99))],
  ["reads null from a key that has a value", changeReads(() => null)],
  [
    "reads an overwritten value",
    changeReads((value, isList) =>
      isList ? (value as unknown[]).slice(0, -1) : Math.max(1, Number(value) - 1),
    ),
  ],
  ["acknowledges without committing", (steps, state) => commit(steps, { ...state })],
  [
    "commits only the first step",
    (steps, state) => [
      ...commit(steps.slice(0, 1), state),
      ...commit(steps.slice(1), { ...state }),
    ],
  ],
  ["omits a step from the response", (steps, state) => commit(steps.slice(1), state)],
  ["reorders the steps", (steps, state) => commit(steps.toReversed(), state)],
  ...DEFINITE.map((error): Lie => [`commits but reports ${error}`, commitAndFail(error)]),
];

const LIST_LIES: readonly Lie[] = [
  ["reverses a list", changeLists((list) => list.toReversed())],
  ["drops the first element of a list", changeLists((list) => list.slice(1))],
  ["repeats an element", changeLists((list) => [list[0], ...list])],
];

describe.each([
  ["txn-list-append", [...LIES, ...LIST_LIES]],
  ["txn-rw-register", LIES],
] as const)("%s", (workload, lies) => {
  /** Tests a node that passes every fifth request to `respond`. */
  const run = (respond: Responder, seed: string, compat = false) =>
    testNode(
      (node) => {
        const state: State = {};
        let requestCount = 0;
        node.on<{ txn: Operation[] }>("txn", ({ body }) => {
          const txn = (++requestCount % 5 === 0 ? respond : commit)(body.txn, state);
          if (typeof txn === "string") throw node.error(txn);
          return { type: "txn_ok", txn };
        });
      },
      { workload, nodeCount: 1, rate: 100, timeLimitMs: 2000, compat, seed },
    );

  test.each(lies)("catches a node that %s", async (_, respond) => {
    for (const seed of seeds(1, 5)) expect((await run(respond, seed)).valid, seed).toBe(false);
  });

  test.each<Lie>([
    ["commits everything", commit],
    ["refuses a transaction without committing it", () => "txn-conflict"],
    ...INDEFINITE.map((error): Lie => [`commits but reports ${error}`, commitAndFail(error)]),
  ])("accepts a node that %s", async (_, respond) => {
    expect((await run(respond, "1")).valid).toBe(true);
  });

  test.each([true, false])("checkHistory repeats the verdict with compat: %s", async (compat) => {
    for (const respond of [commit, commitAndFail("abort"), LIES[2]![1]]) {
      const { valid, history } = await run(respond, "1", compat);
      expect(checkHistory(history, { model: workload, compat }).valid).toBe(valid);
    }
  });
});
