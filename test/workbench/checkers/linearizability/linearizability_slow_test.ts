/**
 * Tests the linearizability checker against recorded verdicts, brute force and hand-written cases.
 *
 * @module
 */
import * as fc from "fast-check";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import type {
  CompletionType,
  HistoryEvent,
  Json,
  Verdict,
} from "../../../../workbench/checkers/history.ts";
import { checkLinearizability } from "../../../../workbench/checkers/linearizability/linearizability.ts";
import { casRegister } from "../../../../workbench/checkers/register_model.ts";
import { anyHistory, prefixOf, isLinearizable, step } from "./brute_force.ts";
import { LONG } from "../../../support/runs.ts";

const model = casRegister();
const verdict = (history: readonly HistoryEvent[]) =>
  checkLinearizability(history, { model }).valid;
const failureOf = (history: readonly HistoryEvent[]) =>
  checkLinearizability(history, { model }).results[0]!.failure!;

const invoke = (process: number, f: string, value: Json = null): HistoryEvent => ({
  process,
  type: "invoke",
  f,
  value,
});
const complete = (
  process: number,
  f: string,
  value: Json,
  type: CompletionType = "ok",
): HistoryEvent => ({
  process,
  type,
  f,
  value,
});
const write = (process: number, value: Json) => [
  invoke(process, "write", value),
  complete(process, "write", value),
];
const read = (process: number, value: Json) => [
  invoke(process, "read"),
  complete(process, "read", value),
];
const cas = (process: number, from: Json, to: Json) => [
  invoke(process, "cas", [from, to]),
  complete(process, "cas", [from, to]),
];
const infoWrite = (process: number, value: Json) => [
  invoke(process, "write", value),
  complete(process, "write", value, "info"),
];

/**
 * Returns a copy of the history with each value replaced by `[key, value]` and each process ID
 * shifted by the given offset.
 */
const withKey = (
  key: Json,
  history: readonly HistoryEvent[],
  processOffset: number,
): HistoryEvent[] =>
  history.map((event) => ({
    ...event,
    process: Number(event.process) + processOffset,
    value: [key, event.value],
  }));

/** Builds a history with a large search space: ten concurrent writes, read in reverse order. */
function hardHistory(last: number): HistoryEvent[] {
  const all = Array.from({ length: 10 }, (_, i) => i);
  return [
    // A value with two writers rules out the zone test.
    ...write(20, 0),
    ...all.map((i) => invoke(i, "write", i)),
    ...all.toReversed().flatMap((i) => read(20, i)),
    ...read(20, last),
    ...all.map((i) => complete(i, "write", i)),
  ];
}

interface Case {
  readonly id: number;
  readonly valid: boolean;
  readonly history: HistoryEvent[];
}

test("matches the reference checkers on all recorded histories", () => {
  const path = join(import.meta.dirname, "../../../oracle/lin_register.jsonl.gz");
  const lines = gunzipSync(readFileSync(path)).toString().trim().split("\n");
  const cases = lines.map((line) => JSON.parse(line) as Case);
  const wrong = cases.filter(({ history, valid }) => verdict(history) !== valid);
  expect(wrong.map(({ id }) => id)).toEqual([]);
  expect(cases).toHaveLength(440);
});

describe("comparison with brute force", () => {
  const runs = { seed: 5, numRuns: 3000 };

  test.each([
    [false, 0.99],
    [true, 0.3],
  ])(
    "agrees with a brute-force checker on small histories (forged results: %s)",
    async (forged, validFractionMin) => {
      for (const mode of ["compat", "strict"] as const) {
        const register = casRegister(mode);
        const verdicts: Verdict[] = [];
        await fc.assert(
          fc.property(anyHistory(forged), (history) => {
            const { valid } = checkLinearizability(history, { model: register });
            verdicts.push(valid);
            expect(valid).toBe(isLinearizable(history, register));
          }),
          runs,
        );
        const fraction = verdicts.filter((valid) => valid === true).length / verdicts.length;
        expect(fraction).toBeGreaterThan(validFractionMin);
        if (forged) expect(fraction).toBeLessThan(0.8);
      }
    },
  );

  test("reports the shortest non-linearizable prefix and the possible model states", async () => {
    let failures = 0;
    await fc.assert(
      fc.property(anyHistory(true), (history) => {
        const failure = checkLinearizability(history, { model }).results[0]?.failure;
        if (failure === undefined) return;
        failures += 1;
        const { prefixEvents, operation, states } = failure;
        expect(isLinearizable(prefixOf(history, prefixEvents), model)).toBe(false);
        expect(isLinearizable(prefixOf(history, prefixEvents - 1), model)).toBe(true);
        expect(operation.completedAt).toBe(prefixEvents - 1);
        expect(states.length).toBeGreaterThan(0);
        for (const { state } of states) {
          const call = { f: operation.f, value: operation.value, known: true };
          expect(step(model, state, call)).toBeUndefined();
        }
      }),
      runs,
    );
    expect(failures).toBeGreaterThan(500);
  });
});

describe("register histories", () => {
  test("rejects a history with a stale read and explains why", () => {
    const failure = failureOf([...write(0, 1), ...write(1, 2), ...read(2, 1)]);
    expect(failure).toMatchObject({
      operation: { process: 2, f: "read", value: 1, invokedAt: 4, completedAt: 5 },
      prefixEvents: 6,
      states: [
        {
          state: 2,
          leftBy: { process: 1, f: "write", value: 2, invokedAt: 2, completedAt: 3 },
        },
      ],
      fitsAfter: { process: 0, f: "write", value: 1, invokedAt: 0, completedAt: 1 },
      fitsAfterLater: null,
      prefix: {
        offending: { invokedAt: 4 },
        omittedCount: 0,
        initialState: null,
        steps: [
          { invokedAt: 0, state: 1 },
          { invokedAt: 2, state: 2 },
        ],
        pending: [],
      },
      explanation:
        "process 2's read 1 (events 4 to 5) cannot be linearized: process 0's write 1 (events 0 to 1) " +
        "completed before process 1's write 2 (events 2 to 3) began; process 1's write 2 completed before " +
        "process 2's read 1 began. So 1, which is written only once, would have to come both before and after 2.",
    });
  });

  test("explains a stale read of a repeated value by the state that the search reached", () => {
    const history = [...write(0, 1), ...write(0, 1), ...write(1, 2), ...read(2, 1)];
    expect(failureOf(history).explanation).toBe(
      "process 2's read 1 (events 6 to 7) cannot be linearized: the state must be 2 " +
        "(written by process 1's write 2 (events 4 to 5)). The last operation that could produce 1 " +
        "is process 0's write 1 (events 2 to 3).",
    );
  });

  test("fails if two concurrent compare-and-sets both replace the same old value", () => {
    const history = [...write(0, 1), invoke(1, "cas", [1, 2]), invoke(2, "cas", [1, 3])];
    const both = [...history, complete(1, "cas", [1, 2]), complete(2, "cas", [1, 3])];
    expect(verdict(both)).toBe(false);
    expect(
      verdict([...history, complete(1, "cas", [1, 2]), complete(2, "cas", [1, 3], "fail")]),
    ).toBe(true);
    expect(failureOf(both).states.map(({ state }) => state)).toContain(2);
  });

  test("rejects a read of a value that has not been written yet", () => {
    const failure = failureOf([...read(0, 1), ...write(1, 1), ...write(1, 1)]);
    expect(failure.fitsAfterLater?.invokedAt).toBe(2);
    expect(failure.fitsAfter).toBe(null);
    expect(failure.explanation).toContain("was invoked later");
    const overlapping = [invoke(0, "read"), invoke(1, "write", 1), complete(0, "read", 1)];
    expect(verdict([...overlapping, complete(1, "write", 1)])).toBe(true);
  });

  test("rejects a read of a value that was never written", () => {
    const failure = failureOf([...write(0, 1), ...read(1, 7)]);
    expect(failure.explanation).toContain("it needs a value that was never written.");
  });

  test("rejects reads that observe two writes in conflicting orders", () => {
    const open = [invoke(0, "write", 1), invoke(1, "write", 2)];
    const close = [complete(0, "write", 1), complete(1, "write", 2)];
    expect(verdict([...open, ...read(2, 1), ...read(3, 2), ...close])).toBe(true);
    expect(verdict([...open, ...read(2, 1), ...read(3, 2), ...read(2, 1), ...close])).toBe(false);
  });

  test("allows a write with an unknown outcome to take effect after a later write", () => {
    expect(verdict([...infoWrite(0, 1), ...write(1, 2), ...read(2, 2), ...read(2, 1)])).toBe(true);
  });

  test("accepts an indeterminate write that is never observed", () => {
    expect(verdict([...write(1, 2), ...infoWrite(0, 1), ...read(2, 2)])).toBe(true);
  });

  test("fails if a read returns the value of an indeterminate write that had not yet been invoked", () => {
    expect(verdict([...read(2, 1), ...infoWrite(0, 1)])).toBe(false);
  });

  test("applies a write with an unknown outcome at most once", () => {
    const seen = [...infoWrite(0, 1), ...read(2, 1), ...write(1, 2)];
    expect(verdict([...seen, ...read(2, 1)])).toBe(false);
    expect(verdict([...seen, ...infoWrite(3, 1), ...read(2, 1)])).toBe(true);
  });

  test("accepts indeterminate operations that take effect in reverse order", () => {
    const prefix = [invoke(3, "cas", [2, 3]), invoke(2, "cas", [1, 2]), ...infoWrite(1, 1)];
    expect(verdict([...prefix, ...read(9, 3)])).toBe(true);
    expect(verdict([...prefix, ...read(9, 3), ...read(9, 2)])).toBe(false);
  });

  test("accepts an indeterminate write that takes effect late", () => {
    const prefix = [...infoWrite(1, 1), invoke(2, "cas", [0, 1]), ...write(0, 0), ...read(0, 1)];
    const later = [...prefix, ...write(0, 5), ...read(0, 1)];
    expect(verdict(later)).toBe(true);
    expect(verdict([...later, ...write(0, 5), ...read(0, 1)])).toBe(false);
  });

  test("an indeterminate write can be deferred to explain a later read, but takes effect only once", () => {
    const concurrent = [invoke(0, "write", 1), invoke(1, "write", 4), invoke(5, "write", 1)];
    const both = [...concurrent, complete(0, "write", 1), complete(1, "write", 4)];
    const history = [...both, ...read(2, 1), ...write(2, 0), ...read(2, 1)];
    expect(verdict(history)).toBe(true);
    expect(verdict([...history, ...write(2, 0), ...read(2, 1)])).toBe(false);
  });

  test("reads an indeterminate write's value from its invocation event", () => {
    const history = [invoke(0, "write", 1), complete(0, "write", null, "info"), ...read(1, 1)];
    expect(verdict(history)).toBe(true);
  });

  test("treats incomplete operations as indeterminate and ignores failed ones", () => {
    expect(verdict([invoke(0, "write", 1), ...read(1, 1)])).toBe(true);
    const failed = [invoke(0, "write", 1), complete(0, "write", 1, "fail")];
    expect(verdict([...failed, ...read(1, 1)])).toBe(false);
  });

  test("a null read after a write passes in compat mode and fails in strict mode", () => {
    const history = [...write(0, 1), ...read(1, null)];
    expect(verdict(history)).toBe(true);
    const strict = { model: casRegister("strict") };
    expect(checkLinearizability(history, strict).valid).toBe(false);
    expect(checkLinearizability(read(1, null), strict).valid).toBe(true);
  });

  test("compares values by deep JSON equality", () => {
    expect(verdict([...write(0, { a: 1, b: [2] }), ...read(1, { b: [2], a: 1 })])).toBe(true);
    expect(verdict([...write(0, "1"), ...read(1, 1)])).toBe(false);
  });

  test("an empty history is linearizable", () => {
    expect(checkLinearizability([], { model })).toMatchObject({ valid: true, failures: [] });
  });

  test("throws on an unsupported operation or a malformed cas", () => {
    expect(() => verdict(write(0, 1).map((event) => ({ ...event, f: "push" })))).toThrow(
      "register operation must be a read, a write, or a cas with a [from, to] pair, got push",
    );
    expect(() => verdict(cas(0, 1, 2).map((event) => ({ ...event, value: 1 })))).toThrow(
      "[from, to]",
    );
  });
});

describe("keyed histories", () => {
  test("checks each key independently", () => {
    const correct = [...write(0, 1), ...read(0, 1)];
    const stale = [...write(0, 1), ...write(0, 2), ...read(0, 1)];
    const history = [
      ...withKey("x", correct, 0),
      ...withKey("y", stale, 1),
      ...withKey({ k: 1 }, correct, 2),
    ];
    const options = { model, keyed: true, finishesRound: true };
    const { valid, failures, results } = checkLinearizability(history, options);
    expect([valid, failures]).toEqual([false, ["y"]]);
    expect(results.map((result) => [result.key, result.valid])).toEqual([
      ["x", true],
      ["y", false],
      [{ k: 1 }, true],
    ]);
    expect(results[1]!.failure!.operation).toEqual({
      process: 1,
      f: "read",
      value: 1,
      text: "read 1",
      invokedAt: 8,
      completedAt: 9,
    });
  });

  test("handles a write with an unknown outcome in a history of [key, value] pairs", () => {
    const history = withKey(
      "x",
      [...infoWrite(0, 4), ...read(1, 4), ...cas(1, 4, 5), ...read(1, 5)],
      0,
    );
    expect(checkLinearizability(history, { model, keyed: true }).valid).toBe(true);
  });

  test("throws if an operation in a keyed history lacks a [key, value] pair", () => {
    expect(() => checkLinearizability(write(0, 1), { model, keyed: true })).toThrow(
      "event 0: the operation's value must be a [key, value] pair, got 1",
    );
  });
});

describe("search limits", () => {
  test("reaches a verdict on ten concurrent writes within the default search limits", () => {
    expect(verdict(hardHistory(0))).toBe(true);
    expect(verdict(hardHistory(5))).toBe(false);
  });

  test.each([
    ["valid", 0, { configurationsMax: 5 }, "gave up after 5 configurations"],
    ["invalid", 5, { configurationsMax: 5 }, "gave up after 5 configurations"],
    ["valid", 0, { stepsMax: 60 }, "steps: linearized"],
    ["invalid", 5, { stepsMax: 60 }, "steps: linearized"],
  ])(
    "returns 'unknown' when a search limit is reached (%s history, last read returns %s, limits %o)",
    (_, last, limits, reason) => {
      const [result] = checkLinearizability(hardHistory(last), { model, limits }).results;
      expect(result!.valid).toBe("unknown");
      expect(result!.reason).toContain(reason);
      expect(result!.reason).toContain("--timeout");
      expect(result!.failure).toBeUndefined();
    },
  );

  test("scales the memory limits, and then advises more memory instead of more time", () => {
    const history = hardHistory(0);
    const check = (memoryScale: number) =>
      checkLinearizability(history, {
        model,
        limits: { configurationsMax: 2, memoryScale },
      });
    expect(check(3).results[0]!.reason).toMatch(/after 6 configurations.*--max-old-space-size/);
    expect(check(1000).valid).toBe(true);
  });

  test("fails if one key is not linearizable, even if another key's check is inconclusive", () => {
    const history = [
      ...withKey("hard", hardHistory(0), 0),
      ...withKey("bad", [...write(0, 1), ...read(0, 2)], 30),
    ];
    const limits = { configurationsMax: 6 };
    const { valid, results } = checkLinearizability(history, { model, keyed: true, limits });
    expect([valid, ...results.map((result) => result.valid)]).toEqual([false, "unknown", false]);
  });

  test("returns the verdict 'unknown' instead of crashing on 20,000 concurrent writes", () => {
    const all = Array.from({ length: 20_000 }, (_, i) => i);
    const history = [
      ...write(0, 0),
      ...all.map((i) => invoke(i, "write", i)),
      ...all.map((i) => complete(i, "write", i)),
      ...read(0, 0),
    ];
    const limits = { stepsMax: 1_000_000 };
    expect(checkLinearizability(history, { model, limits }).valid).toBe("unknown");
  });

  test("detects a very stale read without an exhaustive search", () => {
    const history: HistoryEvent[] = write(6, "17-3");
    const writers = [0, 1, 2, 3, 4, 5];
    for (let round = 0; round < 500; round++) {
      history.push(...infoWrite(10 + round, -round));
      history.push(
        ...writers.map((processOffset) =>
          invoke(processOffset, "write", `${round}-${processOffset}`),
        ),
      );
      history.push(
        ...writers.map((processOffset) =>
          complete(processOffset, "write", `${round}-${processOffset}`),
        ),
      );
    }
    const { valid, steps, failure } = checkLinearizability([...history, ...read(6, "17-3")], {
      model,
    }).results[0]!;
    expect([valid, failure?.operation.value]).toEqual([false, "17-3"]);
    expect(failure?.fitsAfter?.value).toBe("17-3");
    expect(failure?.explanation).toContain("cannot be linearized: no order of the earlier");
    expect(steps).toBeLessThan(150_000);
  });

  test(
    "reaches the correct verdict on valid and invalid histories of 200,000 operations",
    LONG,
    () => {
      const history: HistoryEvent[] = [];
      for (let i = 0; i < 50_000; i++) {
        history.push(invoke(0, "write", i), invoke(1, "read"), complete(0, "write", i));
        history.push(complete(1, "read", i), ...read(2, i), ...cas(0, i, -i));
      }
      expect(verdict(history)).toBe(true);
      expect(verdict([...history, ...read(3, 17)])).toBe(false);
    },
  );
});
