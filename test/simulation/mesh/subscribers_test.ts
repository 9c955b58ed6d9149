/**
 * Tests the listener and cursor checks against faulty collections.
 */
import { expect, test } from "vitest";

import { LogReader, Mirror } from "./subscribers.ts";
import type { LogEntry } from "../../../mesh/mod.ts";
import { violated } from "./fixtures.ts";

test.each([
  [[1, 2], []],
  [[2, 1], ["listener_order"]],
  [[undefined], ["listener_order"]],
])("the events %j for a final value of 2 violate %j", (values, expected) => {
  const mirror = new Mirror("map", {
    entries: () => [["k", 2]],
    watch: (listener) => values.forEach((value) => listener("k", value)),
  });
  expect(violated((fail) => mirror.check(fail))).toEqual(expected);
});

test("reports a cursor that skips a late entry", () => {
  const entries = [entry("2")];
  const listeners = new Set<(entry: LogEntry<number>) => void>();
  const reader = new LogReader(
    {
      *entries({ after = "" } = {}) {
        yield* entries.filter(({ id }) => id > after);
      },
      onAppend(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    "",
  );
  expect(violated((fail) => reader.check(fail))).toEqual([]);
  entries.unshift(entry("1"));
  for (const listener of listeners) listener(entry("1"));
  expect(violated((fail) => reader.check(fail))).toEqual(["log_cursor"]);
});

function entry(id: string): LogEntry<number> {
  return { id, cursor: id, value: 1, atMs: 0, origin: "a" };
}
