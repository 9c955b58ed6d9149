/**
 * Tests the text timeline of operations.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { HistoryEvent, Operation } from "../../../../workbench/checkers/history.ts";
import { operationsOf } from "../../../../workbench/checkers/history.ts";
import {
  type DiagramEntry,
  drawDiagram,
} from "../../../../workbench/maelstrom/report/failure_picture.ts";

const NODES = new Map([
  [0, "n0"],
  [1, "n1"],
  [2, "n2"],
]);

const entriesOf = (operations: readonly Operation[]): DiagramEntry[] =>
  operations.map((operation) => ({
    operation,
    text: `${operation.f} ${JSON.stringify(operation.value)}`,
  }));

test("draws one row per process and aligns concurrent operations", () => {
  const operations = operationsOf([
    { process: 0, type: "invoke", f: "write", value: 1 },
    { process: 1, type: "invoke", f: "read", value: null },
    { process: 0, type: "ok", f: "write", value: 1 },
    { process: 2, type: "invoke", f: "write", value: 2 },
    { process: 1, type: "ok", f: "read", value: 0 },
    { process: 0, type: "invoke", f: "read", value: null },
    { process: 0, type: "ok", f: "read", value: 2 },
  ]);
  expect(drawDiagram(entriesOf(operations), NODES)).toEqual([
    "p0 n0  |write 1|  |read 2|",
    "p1 n1   |-read 0-|",
    "p2 n2           |write 2--…",
  ]);
});

test("truncates labels to fit and draws at most 12 operations", () => {
  const operation = operationsOf([{ process: 0, type: "invoke", f: "r", value: null }])[0]!;
  const long = Array.from({ length: 20 }, (_, at) => ({
    operation: {
      ...operation,
      process: at,
      invokedAt: 2 * at,
      completedAt: 2 * at + 1,
      type: "ok" as const,
    },
    text: "x".repeat(200),
  }));
  const lines = drawDiagram(long, new Map());
  expect(lines).toHaveLength(12);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(105);
  expect(drawDiagram(long.slice(0, 2), new Map())[0]).toContain("x".repeat(30));
});

test("two bars overlap if and only if their operations were concurrent", async () => {
  const step = fc.record({
    process: fc.integer({ min: 0, max: 2 }),
    end: fc.constantFrom("ok" as const, "info" as const),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 16 }), (steps) => {
      const operations = operationsOf(historyOf(steps)).slice(0, 12);
      const bars = barsOf(operations);
      for (const [i, a] of operations.entries()) {
        for (const [j, b] of operations.entries()) {
          const overlapped = a.invokedAt < endOf(b) && b.invokedAt < endOf(a);
          expect(bars[i]!.from < bars[j]!.to && bars[j]!.from < bars[i]!.to).toBe(overlapped);
        }
      }
    }),
  );
});

/**
 * Builds a history in which each process alternates between invocations and completions, and stops
 * after its first indeterminate (`info`) result.
 */
function historyOf(
  steps: readonly { readonly process: number; readonly end: "ok" | "info" }[],
): HistoryEvent[] {
  const open = new Set<number>();
  const retired = new Set<number>();
  const history: HistoryEvent[] = [];
  for (const { process: client, end } of steps) {
    if (retired.has(client)) continue;
    const isOpen = open.delete(client);
    if (!isOpen) open.add(client);
    else if (end === "info") retired.add(client);
    history.push({ process: client, type: isOpen ? end : "invoke", f: "r", value: 0 });
  }
  return history;
}

/** Parses the start and end column of each bar from the rendered diagram. */
function barsOf(operations: readonly Operation[]): { from: number; to: number }[] {
  const rows = new Map(
    drawDiagram(entriesOf(operations), NODES, 400).map((line) => [
      Number(line[1]),
      [...line.matchAll(/\|[^|…]*[|…]/g)].map(({ index, 0: bar }) => {
        return { from: index, to: bar.endsWith("…") ? Infinity : index + bar.length - 1 };
      }),
    ]),
  );
  return operations.map((operation) => rows.get(Number(operation.process))!.shift()!);
}

function endOf({ type, completedAt }: Operation): number {
  return type === "info" ? Infinity : completedAt;
}
