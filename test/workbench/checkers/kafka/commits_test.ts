/**
 * Tests the detection of committed offsets that move backward or were never committed.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import { kafka } from "../../../../workbench/checkers/kafka/kafka.ts";
import { done } from "../oracle.ts";

const SENT = Array.from({ length: 8 }, (_, offset) =>
  done(0, "send", [["send", "k", offset]], [["send", "k", [offset, offset]]]),
).flat();
const READ = done(
  0,
  "poll",
  [["poll"]],
  [["poll", { k: SENT.filter(({ type }) => type === "ok").map((_, at) => [at, at]) }]],
);

const committed = (offset: number, process = 1) => done(process, "commit_offsets", { k: offset });
const listed = (offset: number | undefined, process = 2) =>
  done(process, "list_committed_offsets", ["k"], offset === undefined ? {} : { k: offset });

function strictErrors(...history: readonly HistoryEvent[][]): readonly string[] {
  const all = [...SENT, ...READ, ...history.flat()];
  expect(kafka(all, "compat").errorTypes).toEqual([]);
  return kafka(all, "strict").badErrorTypes;
}

test("accepts a listed offset if its commit succeeded, is pending or has an unknown outcome", () => {
  expect(strictErrors(committed(3), listed(3))).toEqual([]);
  expect(strictErrors(listed(undefined), committed(3), listed(3))).toEqual([]);
  const [begin, end] = committed(5);
  expect(strictErrors(committed(3), [begin!], listed(3), listed(5), [end!])).toEqual([]);
  expect(strictErrors(done(1, "commit_offsets", { k: 5 }, { k: 5 }, "info"), listed(5))).toEqual(
    [],
  );
});

test("reports 'committed-backwards' when a node returns a lower offset than was committed", () => {
  const history = [...SENT, ...READ, ...committed(5), ...listed(3)];
  expect(kafka(history, "strict").anomalies["committed-backwards"]?.shown).toEqual([
    { key: "k", operations: [19, 21], offsets: [5, 3] },
  ]);
  expect(strictErrors(committed(3), committed(5), listed(3))).toEqual(["committed-backwards"]);
  expect(strictErrors(committed(3), listed(undefined))).toEqual(["committed-backwards"]);
});

test("after a lower offset is committed, the listed offset may be either the latest or the highest", () => {
  expect(strictErrors(committed(5), committed(3), listed(3))).toEqual([]);
  expect(strictErrors(committed(5), committed(3), listed(5))).toEqual([]);
  expect(strictErrors(committed(5), committed(3), listed(4))).toEqual(["committed-backwards"]);
  expect(strictErrors(committed(5), listed(3), committed(3))).toEqual(["committed-backwards"]);
  const failed = done(1, "commit_offsets", { k: 3 }, { k: 3 }, "fail");
  expect(strictErrors(committed(5), failed, listed(3))).toEqual(["committed-backwards"]);
});

test("reports 'committed-unsent' for an offset that was never committed", () => {
  const history = [...SENT, ...READ, ...committed(5), ...listed(9)];
  expect(kafka(history, "strict").anomalies["committed-unsent"]?.shown).toEqual([
    { key: "k", operations: [21], offsets: [9] },
  ]);
  expect(strictErrors(listed(8))).toEqual(["committed-unsent"]);
  // An offset past the end of the log is valid if a client explicitly committed it.
  expect(strictErrors(committed(12), listed(12))).toEqual([]);
  // Offset 0 needs no commit because it is every client's initial offset.
  const elsewhere = done(2, "list_committed_offsets", ["l"], { l: 0 });
  expect(strictErrors(elsewhere)).toEqual([]);
});

test("reports 'committed-unsent' for an offset in the log whose only commit failed", () => {
  const failed = done(1, "commit_offsets", { k: 3 }, { k: 3 }, "fail");
  expect(strictErrors(failed, listed(3))).toEqual(["committed-unsent"]);
});
