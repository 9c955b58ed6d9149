/**
 * Tests the unique ID checker and JSON value comparison.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Json } from "../../../workbench/checkers/history.ts";
import { compareJson, identityOf } from "../../../workbench/checkers/json_values.ts";
import { uniqueIds } from "../../../workbench/checkers/unique_ids.ts";
import { loadCases, done } from "./oracle.ts";

interface ReferenceResult {
  readonly "valid?": boolean;
  readonly "attempted-count": number;
  readonly "acknowledged-count": number;
  readonly "duplicated-count": number;
  readonly duplicated: Readonly<Record<string, number>>;
  readonly range: Json;
}

const generated = (id: Json) => done(0, "generate", null, id);

test("matches Jepsen on all recorded histories in both modes", () => {
  const cases = loadCases<ReferenceResult>("unique_ids");
  expect(cases).toHaveLength(50);
  for (const { results, history } of cases) {
    const actual = uniqueIds(history, "compat");
    expect({
      "valid?": actual.valid,
      "attempted-count": actual.attemptedCount,
      "acknowledged-count": actual.acknowledgedCount,
      "duplicated-count": actual.duplicatedCount,
      duplicated: Object.fromEntries(
        actual.duplicated.map(({ id, count }) => [formatId(id), count]),
      ),
      range: actual.range,
    }).toEqual(results);
    expect(uniqueIds(history, "strict")).toEqual(actual);
  }
});

test("treats IDs that are JSON objects as duplicates if they differ only in key order", () => {
  const history = [{ a: 1, b: [2] }, "7", 7, { b: [2], a: 1 }].flatMap(generated);
  const { valid, duplicated } = uniqueIds(history, "compat");
  expect(valid).toBe(false);
  expect(duplicated).toEqual([{ id: { a: 1, b: [2] }, count: 2, operations: [1, 7] }]);
});

test("ignores IDs from unacknowledged operations", () => {
  const history = [...generated(1), ...done(0, "generate", null, 1, "info")];
  const { valid, attemptedCount, acknowledgedCount } = uniqueIds(history, "strict");
  expect([valid, attemptedCount, acknowledgedCount]).toEqual([true, 2, 1]);
});

test("if no IDs were generated, compat mode passes and strict mode is inconclusive", () => {
  const history = done(0, "generate", null, null, "info");
  expect(uniqueIds(history, "compat")).toMatchObject({ valid: true, range: undefined });
  expect(uniqueIds(history, "strict").valid).toBe("unknown");
});

test("lists the most frequent duplicates first", () => {
  const history = [1, 2, 2, 2, 1].flatMap(generated);
  const { duplicated } = uniqueIds(history, "compat");
  expect(duplicated.map(({ id, count }) => [id, count])).toEqual([
    [2, 3],
    [1, 2],
  ]);
});

test("accepts any distinct JSON values as IDs", async () => {
  const ids = fc.uniqueArray(fc.jsonValue(), {
    selector: (id) => JSON.stringify(sortedKeys(id as Json)),
  });
  await fc.assert(
    fc.property(ids, (values) => {
      expect(uniqueIds((values as Json[]).flatMap(generated), "compat").valid).toBe(true);
    }),
  );
});

test("compareJson is a total order consistent with identityOf", async () => {
  const json = fc.jsonValue() as fc.Arbitrary<Json>;
  await fc.assert(
    fc.property(json, json, json, (a, b, c) => {
      expect(Math.sign(compareJson(a, b))).toBe(-Math.sign(compareJson(b, a)) + 0);
      expect(compareJson(a, b) === 0).toBe(identityOf(a) === identityOf(b));
      if (compareJson(a, b) <= 0 && compareJson(b, c) <= 0)
        expect(compareJson(a, c)).toBeLessThanOrEqual(0);
    }),
  );
});

/** Formats an ID as Clojure prints it. */
function formatId(id: Json): string {
  if (Array.isArray(id)) return `[${id.join(" ")}]`;
  return typeof id === "string" ? id : JSON.stringify(id);
}

function sortedKeys(value: Json): Json {
  if (Array.isArray(value)) return (value as Json[]).map(sortedKeys);
  if (typeof value !== "object" || value === null) return value;
  return Object.entries(value)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, inner]) => [key, sortedKeys(inner), "object"]);
}
