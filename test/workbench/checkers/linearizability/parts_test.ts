/**
 * Tests the components of the linearizability search against simple reference models.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { operationsOf } from "../../../../workbench/checkers/history.ts";
import {
  isInfeasible,
  enablingActions,
} from "../../../../workbench/checkers/linearizability/feasibility.ts";
import { canonical } from "../../../../workbench/checkers/json_values.ts";
import { RegisterMachine } from "../../../../workbench/checkers/linearizability/model.ts";
import {
  NONE_USED,
  IndeterminateOperations,
} from "../../../../workbench/checkers/linearizability/indeterminate.ts";
import { IMPOSSIBLE } from "../../../../workbench/checkers/linearizability/machine.ts";
import { Candidates } from "../../../../workbench/checkers/linearizability/candidates.ts";
import { Rows } from "../../../../workbench/checkers/linearizability/rows.ts";
import { Search } from "../../../../workbench/checkers/linearizability/search.ts";
import {
  NO_OPERATION,
  OperationWindow,
} from "../../../../workbench/checkers/linearizability/window.ts";
import { casRegister } from "../../../../workbench/checkers/register_model.ts";
import { anyHistory, prefixOf, isLinearizable, step } from "./brute_force.ts";

test("Rows.indexOf() returns the same index for equal rows, even after a resize", () => {
  const rows = new Rows(3);
  const model = new Map<string, number>();
  for (let i = 0; i < 5000; i++) {
    const row = [i % 7, 300 - (i % 400), i % 11 === 0 ? 2 ** 31 - 1 : 0];
    const key = row.join(" ");
    const expected = model.get(key) ?? model.size;
    model.set(key, expected);
    expect(rows.indexOf(row)).toBe(expected);
    expect([0, 1, 2].map((column) => rows.at(expected, column))).toEqual(row);
  }
  expect(rows.count).toBe(model.size);
});

/**
 * Generates the invocation and completion indexes of random operations. Some operations never
 * complete.
 */
const anySpans = fc.array(fc.nat(5), { maxLength: 60 }).map((clients) => {
  const open = new Map<number, number>();
  const spans: { invokedAt: number; completedAt: number }[] = [];
  for (const [at, client] of clients.entries()) {
    const span = open.get(client);
    if (span === undefined) {
      open.set(client, spans.push({ invokedAt: at, completedAt: Infinity }) - 1);
    } else {
      spans[span]!.completedAt = at;
      open.delete(client);
    }
  }
  return spans;
});

test("OperationWindow tracks the pending operations at every history position", async () => {
  await fc.assert(
    fc.property(anySpans, fc.array(fc.nat(), { maxLength: 20 }), (spans, moves) => {
      const window = new OperationWindow(spans);
      const ends = window.ranks.map((index) => spans[index]!.completedAt);
      expect(ends).toEqual([...ends].sort((a, b) => a - b));
      expect(window.slots).toBeLessThanOrEqual(6);
      for (const move of [0, ...moves]) {
        if (ends.length === 0) return;
        const front = move % ends.length;
        window.moveTo(front);
        const open = window.ranks.flatMap((index, rank) =>
          rank >= front && spans[index]!.invokedAt < ends[front]! ? [rank] : [],
        );
        expect(
          [...window.open].filter((rank) => rank !== NO_OPERATION).sort((a, b) => a - b),
        ).toEqual(open);
        for (const rank of open) expect(window.open[window.slotOf(rank)]).toBe(rank);
      }
    }),
  );
});

const countOf = (kinds: readonly number[], kind: number) =>
  kinds.filter((one) => one === kind).length;

test("isSubset() compares sets of indeterminate operations by their count per action", async () => {
  const operations = Array.from({ length: 40 }, (_, i) => ({
    action: i % 4,
    invokedAt: i * 10,
    index: i,
  }));
  const anyKinds = fc.array(fc.nat(3), { maxLength: 9 });
  await fc.assert(
    fc.property(anyKinds, anyKinds, (one, other) => {
      const indeterminate = new IndeterminateOperations(operations);
      const usageOf = (kinds: readonly number[]) =>
        kinds.reduce((usage, kind) => indeterminate.use(usage, kind), NONE_USED);
      const a = usageOf(one);
      const b = usageOf(other);
      expect(usageOf(one.toReversed())).toBe(a);
      const within = [0, 1, 2, 3].every((kind) => countOf(one, kind) <= countOf(other, kind));
      expect(indeterminate.isSubset(a, b)).toBe(within);
      for (const kind of [0, 1, 2, 3]) {
        const next = operations.filter(({ action }) => action === kind)[countOf(one, kind)]!;
        expect(indeterminate.isAvailable(a, kind, next.invokedAt + 1)).toBe(true);
        expect(indeterminate.isAvailable(a, kind, next.invokedAt)).toBe(false);
        expect(indeterminate.lastUsed(indeterminate.use(a, kind), kind)).toBe(next.index);
      }
    }),
  );
});

test("search returns a legal linearization that respects real-time order", () => {
  const machine = new RegisterMachine(casRegister());
  const write = machine.actionOf({ f: "write", value: 1, known: true });
  const cas = machine.actionOf({ f: "cas", value: [1, 2], known: false });
  const read = machine.actionOf({ f: "read", value: 2, known: true });
  const actions = [
    { action: read, invokedAt: 3, completedAt: 6 },
    { action: cas, invokedAt: 1, completedAt: Infinity },
    { action: write, invokedAt: 0, completedAt: 7 },
  ];
  const limits = { configurationsMax: 100, stepsMax: 1000 };
  const { kind, longest } = new Search(machine, actions, limits).run(Infinity)!;
  expect([kind, longest.order]).toEqual(["linearized", [2, 1, 0]]);
  expect(machine.stateAt(longest.state)).toBe(2);
});

test("enablingActions() finds the writes that could explain a read", () => {
  const machine = new RegisterMachine(casRegister());
  const actionOf = (f: string, value: number | [number, number]) =>
    machine.actionOf({ f, value, known: true });
  const actions = [actionOf("cas", [2, 3]), actionOf("cas", [1, 2]), actionOf("write", 1)];
  expect(enablingActions(machine, actions, actionOf("read", 3))).toEqual(new Set([actions[0]]));
  expect(enablingActions(machine, actions, actionOf("read", 4))).toEqual(new Set());
});

test("RegisterMachine makes the same state transitions as the model that it wraps", async () => {
  const anyValue = fc.option(fc.nat(2));
  const anyCall = fc.oneof(
    fc.record({ f: fc.constantFrom("read", "write"), value: anyValue, known: fc.boolean() }),
    fc.record({
      f: fc.constant("cas"),
      value: fc.tuple(anyValue, anyValue),
      known: fc.boolean(),
    }),
  );
  for (const model of [casRegister("compat"), casRegister("strict")]) {
    await fc.assert(
      fc.property(fc.array(anyCall, { maxLength: 12 }), (calls) => {
        const machine = new RegisterMachine(model);
        let state = 0;
        for (const call of calls) {
          const action = machine.actionOf(call);
          const before = machine.stateAt(state);
          const expected = step(model, before, call);
          const next = machine.step(state, action);
          if (expected === undefined) expect(next).toBe(IMPOSSIBLE);
          else expect(machine.stateAt(next)).toBe(expected);
          if (machine.effectOf(action) === "none" && next >= 0) expect(next).toBe(state);
          if (machine.effectOf(action) === "overwrite") expect(next).not.toBe(IMPOSSIBLE);
          if (next !== IMPOSSIBLE) state = next;
        }
      }),
    );
  }
});

test("if isInfeasible() flags an operation, brute-force search confirms that the history is not linearizable", async () => {
  const model = casRegister();
  let infeasible = 0;
  await fc.assert(
    fc.property(anyHistory(true), (history) => {
      const machine = new RegisterMachine(model);
      const operations = operationsOf(history).filter(({ type }) => type !== "fail");
      const actions = operations.map(({ f, type, argument, value, invokedAt, completedAt }) => {
        const known = type === "ok";
        const action = machine.actionOf({ f, value: known ? value : argument, known });
        return { action, invokedAt, completedAt: known ? completedAt : Infinity };
      });
      for (const front of actions) {
        if (front.completedAt === Infinity || !isInfeasible(machine, actions, front)) continue;
        infeasible += 1;
        expect(isLinearizable(prefixOf(history, front.completedAt + 1), model)).toBe(false);
      }
    }),
    { seed: 5, numRuns: 3000 },
  );
  expect(infeasible).toBeGreaterThan(500);
});

test("isInfeasible rejects a read only if its value was definitely overwritten", () => {
  const machine = new RegisterMachine(casRegister());
  const actionOf = (f: string, value: number) => machine.actionOf({ f, value, known: true });
  const read = { action: actionOf("read", 1), invokedAt: 6, completedAt: 9 };
  const isStale = (completedAt: number, from: number): boolean => {
    const write = { action: actionOf("write", 1), invokedAt: 0, completedAt };
    const over = { action: actionOf("write", 2), invokedAt: from, completedAt: 5 };
    return isInfeasible(machine, [write, over, read], read);
  };
  expect(isStale(1, 3)).toBe(true);
  // The read is not stale if the first write overlaps the second or has an unknown outcome.
  expect(isStale(4, 3)).toBe(false);
  expect(isStale(Infinity, 3)).toBe(false);
});

test("Candidates.of() returns only the indeterminate operations relevant to a pending read", () => {
  const machine = new RegisterMachine(casRegister());
  const actionOf = (f: string, value: number | [number, number]) =>
    machine.actionOf({ f, value, known: f !== "cas" });
  const actions = [actionOf("cas", [2, 3]), actionOf("write", 2), actionOf("write", 5)];
  const indeterminate = new IndeterminateOperations(
    actions.map((action, index) => ({ action, invokedAt: index, index })),
  );
  const candidates = new Candidates(machine, indeterminate);
  expect(candidates.of([actionOf("read", 3)], 9)).toEqual([0, 1]);
  expect(candidates.of([actionOf("read", 3)], 1)).toEqual([0]);
  expect(candidates.of([actionOf("read", 4)], 9)).toEqual([]);
});

test("canonical() sorts object keys recursively", () => {
  expect(canonical({ b: [1, null, "x"], a: { d: true, c: -0.5 } })).toBe(
    '{"a":{"c":-0.5,"d":true},"b":[1,null,"x"]}',
  );
});
