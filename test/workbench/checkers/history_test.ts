/** Tests the pairing of invocations and completions, and the merging of verdicts. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type HistoryEvent, operationsOf, worst } from "../../../workbench/checkers/history.ts";

function event(
  process: number,
  type: HistoryEvent["type"],
  value: number | null = null,
): HistoryEvent {
  return { process, type, f: "read", value };
}

describe("operationsOf", () => {
  test("pairs invocations with completions, in invocation order", () => {
    const operations = operationsOf([
      event(0, "invoke"),
      event(1, "invoke"),
      event(1, "ok", 1),
      event(1, "invoke"),
      event(0, "fail"),
      event(1, "info"),
    ]);
    expect(operations.map((each) => [each.process, each.type, each.value])).toEqual([
      [0, "fail", null],
      [1, "ok", 1],
      [1, "info", null],
    ]);
    expect(operations.map((each) => [each.invokedAt, each.completedAt])).toEqual([
      [0, 4],
      [1, 2],
      [3, 5],
    ]);
  });

  test("treats an operation without a completion as indeterminate", () => {
    expect(operationsOf([event(3, "invoke", 7)])).toMatchObject([
      { type: "info", argument: 7, value: 7, completedAt: Infinity, completedNs: Infinity },
    ]);
  });

  test("preserves each operation's timestamps and its `final` flag", () => {
    const [read] = operationsOf([
      { ...event(0, "invoke"), timeNs: 5, final: true },
      { ...event(0, "ok"), timeNs: 9 },
    ]);
    expect(read).toMatchObject({ invokedNs: 5, completedNs: 9, final: true });
  });

  test("returns one operation per invoke event regardless of how events interleave", async () => {
    const any = fc.array(fc.record({ process: fc.nat(4), ends: fc.boolean() }));
    await fc.assert(
      fc.property(any, (steps) => {
        const waiting = new Set<number>();
        const history: HistoryEvent[] = [];
        for (const { process, ends } of steps) {
          if (ends !== waiting.has(process)) continue;
          history.push(event(process, ends ? "ok" : "invoke"));
          if (ends) waiting.delete(process);
          else waiting.add(process);
        }
        const operations = operationsOf(history);
        expect(operations).toHaveLength(history.filter(({ type }) => type === "invoke").length);
        expect(operations.filter(({ type }) => type === "info")).toHaveLength(waiting.size);
        for (const { invokedAt, completedAt } of operations) {
          expect(completedAt).toBeGreaterThan(invokedAt);
        }
      }),
    );
  });

  test.each([
    [
      "a completion without an invocation",
      [event(0, "ok")],
      "event 0: process 0 has no pending operation to complete",
    ],
    [
      "overlapping invocations by one process",
      [event(2, "invoke"), event(2, "invoke")],
      "event 1: process 2 already has a pending operation",
    ],
  ])("rejects %s", (_name, history, problem) => {
    expect(() => operationsOf(history)).toThrow(`invalid history at ${problem}`);
  });
});

test("worst() ranks false as worse than 'unknown', and 'unknown' as worse than true", () => {
  expect(worst([])).toBe(true);
  expect(worst([true, true])).toBe(true);
  expect(worst([true, "unknown"])).toBe("unknown");
  expect(worst(["unknown", false, true])).toBe(false);
});
