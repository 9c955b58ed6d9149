/**
 * Tests the counter checker.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { counter } from "../../../workbench/checkers/counter.ts";
import type { HistoryEvent, Json, Verdict } from "../../../workbench/checkers/history.ts";
import { loadCases, done, tally } from "./oracle.ts";

interface ReferenceResult {
  readonly "valid?": Verdict;
  readonly acceptable: Json;
  readonly "final-reads": Json;
}

const add = (delta: number, type: "ok" | "fail" | "info" = "ok") =>
  done(0, "add", delta, delta, type);
const read = (value: Json, process = 1) => done(process, "read", null, value);
const finalRead = (value: Json, process = 1) =>
  done(process, "read", null, value, "ok", { final: true });

function checkStrict(...history: readonly HistoryEvent[][]): [Verdict, string[]] {
  const { valid, errors } = counter(history.flat(), "strict");
  return [valid, errors.map(({ kind, value }) => `${kind} ${JSON.stringify(value)}`)];
}

test("matches Maelstrom's results on all recorded histories", () => {
  const cases = loadCases<ReferenceResult>("counter");
  expect(cases).toHaveLength(100);
  for (const { results, history } of cases) {
    const { valid, acceptable, finalReads } = counter(history, "compat");
    expect({ "valid?": valid, acceptable, "final-reads": finalReads }).toEqual(results);
  }
});

test("strict mode matches Maelstrom unless a strict-only check fails", () => {
  const rules: string[] = [];
  const changed: string[] = [];
  for (const { results, history } of loadCases<ReferenceResult>("counter")) {
    const strict = counter(history, "strict");
    rules.push(...new Set(strict.errors.map(({ kind }) => kind)));
    if (strict.valid !== results["valid?"]) changed.push(`${results["valid?"]} to ${strict.valid}`);
  }
  // In these recorded histories, all reads except the final ones return random values, so strict
  // mode reports many impossible reads.
  expect(tally(rules)).toEqual({ "final-read": 28, "impossible-read": 84 });
  expect(tally(changed)).toEqual({ "true to false": 62 });
});

test("a final read must include successful adds, must omit failed adds and may include indeterminate adds", () => {
  const history = [add(10), add(100, "fail"), add(3, "info"), add(1, "info")].flat();
  const { acceptable } = counter([...history, ...finalRead(13)], "compat");
  expect(acceptable).toEqual([
    [10, 11],
    [13, 14],
  ]);
  for (const [value, valid] of [
    [10, true],
    [12, false],
    [14, true],
    [113, false],
  ] as const)
    expect(counter([...history, ...finalRead(value)], "compat").valid).toBe(valid);
});

test("treats an unfinished increment as indeterminate", () => {
  const history = [...finalRead(5), ...add(5).slice(0, 1)];
  expect(counter(history, "compat").acceptable).toEqual([
    [0, 0],
    [5, 5],
  ]);
});

test("reports the closest valid counter values when a final read is wrong", () => {
  const history = [add(2), add(5, "info"), finalRead(2), finalRead(4)].flat();
  expect(counter(history, "compat").errors).toEqual([
    { kind: "final-read", operation: 7, value: 4, nearest: [2, 7] },
  ]);
});

test("rejects a final read that is not an integer", () => {
  const between = [add(2), add(1, "info"), finalRead(2.5)].flat();
  expect(counter(between, "compat")).toMatchObject({ valid: false, acceptable: [[2, 3]] });
  expect(counter([...add(2), ...finalRead("2")], "compat").valid).toBe(false);
});

test("compat mode checks only final reads", () => {
  expect(counter([...add(2), ...read(99)], "compat").valid).toBe(true);
});

test("strict mode fails if no subset of the adds invoked so far sums to the value read", () => {
  expect(checkStrict(add(2), read(3), add(1), finalRead(3))).toEqual([
    false,
    ["impossible-read 3"],
  ]);
  expect(checkStrict(add(2, "fail"), read(2), finalRead(0))).toEqual([
    false,
    ["impossible-read 2"],
  ]);
  expect(checkStrict(add(2), add(-3), read(-2), finalRead(-1))).toEqual([
    false,
    ["impossible-read -2"],
  ]);
});

test("strict mode accepts a read that is stale or includes a pending increment", () => {
  expect(checkStrict(add(2), add(3), read(0), read(3), finalRead(5))).toEqual([true, []]);
  const [begin, end] = add(2);
  expect(checkStrict([begin!], read(2), [end!], finalRead(2))).toEqual([true, []]);
});

test("strict mode requires final reads to agree once all adds have completed", () => {
  const indeterminate = add(3, "info");
  expect(checkStrict(indeterminate, finalRead(3), finalRead(0, 2))).toEqual([
    false,
    ["diverged 0"],
  ]);
  expect(counter([indeterminate, finalRead(3), finalRead(0, 2)].flat(), "compat").valid).toBe(true);
  // Final reads may differ while the add is still pending.
  expect(checkStrict(indeterminate.slice(0, 1), finalRead(3), finalRead(0, 2))).toEqual([true, []]);
});

test("strict mode requires a successful final read", () => {
  const failed = done(1, "read", null, null, "fail", { final: true });
  const tried = [...add(2), ...read(2), ...failed];
  expect(counter(tried, "compat").valid).toBe(true);
  expect(checkStrict(tried)).toEqual(["unknown", []]);
  expect(checkStrict(tried, finalRead(2, 2))).toEqual(["unknown", []]);
  expect(checkStrict(tried, finalRead(2))).toEqual([true, []]);
  expect(checkStrict(add(2), read(2))).toEqual(["unknown", []]);
});

test("throws on a non-integer delta", () => {
  expect(() => counter(add(0.5), "compat")).toThrow(
    "counter deltas must be safe integers, got 0.5",
  );
});

test("computes the exact range of possible totals for 20,000 indeterminate increments", () => {
  const history = Array.from({ length: 20_000 }, (_, at) => add((at % 10) - 5, "info")).flat();
  const { acceptable, valid } = counter([...history, ...finalRead(-3)], "strict");
  expect(acceptable).toEqual([[-30_000, 20_000]]);
  expect(valid).toBe(true);
});

test("returns 'unknown' when a read has too many possible values", () => {
  const apart = Array.from({ length: 40 }, (_, at) => add(3 * 2 ** at, "info")).flat();
  const check = (value: number) => counter([...apart, ...finalRead(value)], "compat");
  expect(check(4)).toMatchObject({ valid: "unknown" });
  expect(check(-1).valid).toBe(false);
  expect(check(2 ** 42).valid).toBe(false);
});

test("a valid final value is the sum of all acknowledged adds and any subset of indeterminate adds", async () => {
  const deltas = fc.array(fc.integer({ min: -9, max: 9 }), { maxLength: 9 });
  await fc.assert(
    fc.property(deltas, fc.integer({ min: -5, max: 5 }), (indeterminate, acknowledged) => {
      const sums = new Set([acknowledged]);
      for (const delta of indeterminate) for (const sum of Array.from(sums)) sums.add(sum + delta);
      const history = [
        add(acknowledged),
        ...indeterminate.map((delta) => add(delta, "info")),
      ].flat();
      const { acceptable } = counter(history, "compat");
      const held = acceptable.flatMap(([low, high]) =>
        Array.from({ length: high - low + 1 }, (_, at) => low + at),
      );
      expect(held).toEqual([...sums].toSorted((a, b) => a - b));
    }),
  );
});

test("accepts histories from a correct replicated counter in both compat and strict mode", async () => {
  const step = fc.record({
    kind: fc.constantFrom("add", "indeterminate", "fail", "read", "gossip"),
    at: fc.nat(2),
    delta: fc.integer({ min: -5, max: 4 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      // Each replica is the set of adds it has received.
      const replicas = [0, 1, 2].map(() => new Map<number, number>());
      const history: HistoryEvent[] = [];
      for (const [id, { kind, at, delta }] of steps.entries()) {
        const local = replicas[at]!;
        if (kind === "add" || (kind === "indeterminate" && delta % 2 === 0)) local.set(id, delta);
        if (kind === "add") history.push(...done(at, "add", delta));
        else if (kind === "indeterminate") history.push(...done(at, "add", delta, delta, "info"));
        else if (kind === "fail") history.push(...done(at, "add", delta, delta, "fail"));
        else if (kind === "read") history.push(...read(valueOf(local), at));
        else for (const [addId, amount] of local) replicas[(at + 1) % 3]!.set(addId, amount);
      }
      const all = valueOf(new Map(replicas.flatMap((replica) => [...replica])));
      for (const at of replicas.keys()) history.push(...finalRead(all, at));
      expect(counter(history, "compat").valid).toBe(true);
      expect(counter(history, "strict")).toMatchObject({ valid: true, errors: [] });
    }),
  );
});

function valueOf(additions: ReadonlyMap<number, number>): number {
  return [...additions.values()].reduce((sum, delta) => sum + delta, 0);
}
