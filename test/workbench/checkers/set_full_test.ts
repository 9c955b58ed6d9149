/**
 * Tests the set-full checker.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type {
  HistoryEvent,
  Json,
  Verdict,
  ProcessId,
} from "../../../workbench/checkers/history.ts";
import { setFull } from "../../../workbench/checkers/set_full.ts";
import { loadCases, done, tally } from "./oracle.ts";

interface ReferenceResult {
  readonly "valid?": Verdict;
}

const added = (value: Json, process = 0) => done(process, "broadcast", value);
const read = (values: Json, process = 0) => done(process, "read", null, values);
const finalRead = (values: Json, process = 0) =>
  done(process, "read", null, values, "ok", { final: true });

function violations(...history: readonly HistoryEvent[][]): string[] {
  const { valid, breaches: found } = setFull(history.flat(), "strict");
  expect(setFull(history.flat(), "compat").breaches).toEqual([]);
  if (found.length > 0) expect(valid).toBe(false);
  return found.map(
    ({ kind, shown }) => `${kind} ${JSON.stringify(shown.map(({ element }) => element))}`,
  );
}

test("matches Jepsen's results on all recorded histories", () => {
  const cases = loadCases<ReferenceResult>("set_full");
  expect(cases).toHaveLength(160);
  for (const { results, history } of cases) {
    const actual = setFull(history, "compat");
    expect({
      "valid?": actual.valid,
      "attempt-count": actual.attemptCount,
      "stable-count": actual.stableCount,
      "lost-count": actual.lostCount,
      lost: actual.lost,
      "never-read-count": actual.neverReadCount,
      "never-read": actual.neverRead,
      "stale-count": actual.staleCount,
      stale: actual.stale,
      "stable-latencies": actual.stableLatencies,
      "lost-latencies": actual.lostLatencies,
      // Jepsen never reports duplicates because of a bug: it tests `count < 1` instead of
      // `count > 1`.
      duplicated: {},
      "duplicated-count": 0,
    }).toEqual({
      "stable-latencies": undefined,
      "lost-latencies": undefined,
      ...results,
    });
  }
});

test("strict mode disagrees with Jepsen only when a strict-only check fails", () => {
  const rules: string[] = [];
  const changed: string[] = [];
  for (const { results, history, source } of loadCases<ReferenceResult>("set_full")) {
    const strict = setFull(history, "strict");
    for (const { kind } of strict.breaches) rules.push(kind);
    if (strict.valid === results["valid?"]) continue;
    expect([...strict.breaches, ...strict.unconfirmed, strict.gap ?? []].flat()).not.toEqual([]);
    changed.push(`${source}: ${results["valid?"]} to ${strict.valid}`);
  }
  expect(tally(rules)).toEqual(EXPECTED_VIOLATIONS);
  expect(tally(changed)).toEqual(CHANGED_VERDICTS);
});

test("reports an element as lost if the last read omits it", () => {
  const times = [0, 1, 2, 3, 8, 9].map((ms) => ms * 1e6);
  const history = [added("a"), read(["a"]), read([])]
    .flat()
    .map((event, at) => ({ ...event, timeNs: times[at]! }));
  const { valid, lost, worstLost, lostLatencies } = setFull(history, "compat");
  expect([valid, lost]).toEqual([false, ["a"]]);
  expect(worstLost).toEqual([
    { element: "a", addedAt: 0, knownAt: 1, lastPresentAt: 2, lastAbsentAt: 4, latencyMs: 1 },
  ]);
  expect(lostLatencies?.["0.5"]).toBe(1);
});

test("reports an element as stale, not lost, if it eventually appears in a read", () => {
  const times = [0, 1, 5, 6, 7, 8].map((ms) => ms * 1e6);
  const history = [added(7), read([]), read([7])]
    .flat()
    .map((event, at) => ({ ...event, timeNs: times[at]! }));
  const { valid, stale, worstStale, stableLatencies } = setFull(history, "strict");
  expect([valid, stale, stableLatencies?.["1"]]).toEqual([true, [7], 4]);
  expect(worstStale[0]).toMatchObject({ knownAt: 1, lastAbsentAt: 2, lastPresentAt: 4 });
});

test("sorts stale elements by descending latency, then newest first", () => {
  const values = Array.from({ length: 10 }, (_, value) => value);
  const history = [
    ...values.map((value) => added(value)),
    read([]),
    added(10),
    read([]),
    read([...values, 10]),
  ]
    .flat()
    .map((event, at) => ({ ...event, timeNs: at < 20 ? 0 : at * 1e6 }));
  const { worstStale } = setFull(history, "compat");
  expect(worstStale.map(({ element }) => element)).toEqual([9, 8, 7, 6, 5, 4, 3, 2]);
});

test("allows reads to omit an element until it is acknowledged or observed", () => {
  const [begin, end] = read([]);
  const concurrent = setFull([begin!, ...added(1, 1), end!], "compat");
  expect(concurrent).toMatchObject({ valid: "unknown", neverRead: [1], lostCount: 0 });
  // Reading an element proves that it was added, even if the add was never acknowledged.
  const unanswered = done(1, "broadcast", 1, 1, "info");
  const seen = setFull([unanswered, read([1]), read([])].flat(), "compat");
  expect(seen).toMatchObject({ valid: false, lost: [1] });
});

test("allows an element to be missing after an indeterminate add", () => {
  const history = [done(1, "broadcast", 1, 1, "info"), added(2), read([2])].flat();
  expect(setFull(history, "strict")).toMatchObject({ valid: true, neverRead: [1], stableCount: 1 });
});

test("returns 'unknown' if there is no successful read", () => {
  expect(setFull([], "compat").valid).toBe("unknown");
  expect(setFull(added(1), "strict").valid).toBe("unknown");
  expect(setFull([...added(1), ...done(0, "read", null, null, "fail")], "strict").valid).toBe(
    "unknown",
  );
});

test("disregards earlier reads of an element once it is added again", () => {
  const history = [added(1), read([]), added(1), read([1])].flat();
  expect(setFull(history, "compat")).toMatchObject({ valid: true, attemptCount: 1, staleCount: 0 });
  const unread = [added(1), read([1]), added(1)].flat();
  expect(setFull(unread, "compat")).toMatchObject({ valid: "unknown", neverRead: [1] });
});

test("a read with duplicate elements is invalid in strict mode but valid in compat mode", () => {
  const history = [added(1), added(2), read([1, 2, 1, 1])].flat();
  const compat = setFull(history, "compat");
  expect(compat).toMatchObject({ valid: true, duplicatedCount: 1 });
  expect(compat.duplicated).toEqual([{ element: 1, count: 3 }]);
  expect(violations(history)).toEqual(["duplicated [1]"]);
});

test("strict mode fails if a read returns an element that has not been added yet", () => {
  expect(violations(added(1), read([1, 9]))).toEqual(["phantom [9]"]);
  expect(violations(added(1), read([1, 2]), added(2), read([1, 2]))).toEqual(["phantom [2]"]);
  const [begin, end] = added(2, 1);
  expect(violations(added(1), [begin!], read([1, 2]), [end!])).toEqual([]);
});

test("strict mode fails if a read returns an element after every attempt to add it failed", () => {
  const failed = done(0, "broadcast", 2, 2, "fail");
  expect(violations(added(1), failed, read([1, 2]))).toEqual(["failed-yet-read [2]"]);
  const indeterminate = done(1, "broadcast", 2, 2, "info");
  expect(violations(added(1), failed, indeterminate, read([1, 2]))).toEqual([]);
  expect(violations(added(1), indeterminate, failed, read([1, 2]))).toEqual([]);
});

test("strict mode reports an element that disappears between two reads by the same process", () => {
  expect(violations(added(1), read([1]), read([]), read([1]))).toEqual(["forgotten [1]"]);
  // Element 9 was never added, so it is reported as a phantom. Its later disappearance is not
  // reported separately.
  expect(violations(added(1), read([1, 9]), read([1]))).toEqual(["phantom [9]"]);
  // This is not a violation: the empty read comes from another process, whose node may be lagging.
  expect(violations(added(1), read([1]), read([], 1), read([1]))).toEqual([]);
});

test("strict mode rejects a final read that omits a previously added element", () => {
  expect(violations(added(1), finalRead([], 1), finalRead([1]))).toEqual([
    "missing-at-the-end [1]",
  ]);
  expect(setFull([added(1), finalRead([], 1), finalRead([1])].flat(), "compat").valid).toBe(true);
  const [begin, end] = finalRead([], 1);
  expect(violations([begin!], added(1), [end!], read([1]))).toEqual([]);
});

test("throws if a successful read does not return an array", () => {
  expect(() => setFull(read(7), "compat")).toThrow(
    "invalid history at event 1: a successful read must return an array",
  );
});

test("accepts histories from a correct replicated G-set in both compat and strict mode", async () => {
  // Each process has its own replica. In each step, a process adds an element, reads its replica or
  // merges it into another replica.
  const step = fc.record({
    kind: fc.constantFrom("add", "indeterminate", "read", "gossip"),
    at: fc.nat(3),
    to: fc.nat(3),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const replicas = [0, 1, 2, 3].map(() => new Set<number>());
      const history: HistoryEvent[] = [];
      for (const [value, { kind, at, to }] of steps.entries()) {
        if (kind === "add" || kind === "indeterminate") {
          if (kind === "add" || to > 1) replicas[at]!.add(value);
          history.push(...done(at, "broadcast", value, value, kind === "add" ? "ok" : "info"));
        } else if (kind === "read") history.push(...read([...replicas[at]!], at));
        else for (const item of replicas[at]!) replicas[to]!.add(item);
      }
      const all = replicas.flatMap((replica) => [...replica]);
      for (const at of replicas.keys()) history.push(...finalRead([...new Set(all)], at));
      for (const mode of ["compat", "strict"] as const)
        expect(setFull(history, mode).valid).toBe(all.length > 0 ? true : "unknown");
    }),
  );
});

test("finds the same stable and lost elements as a naive reference implementation", async () => {
  const event = fc.record({ add: fc.boolean(), process: fc.nat(4), kept: fc.nat() });
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 40 }), (events) => {
      const history = concurrentHistory(events);
      const { stable, lost } = referenceResult(history);
      const actual = setFull(history, "compat");
      expect([actual.stableCount, actual.lost]).toEqual([stable.length, lost]);
    }),
    { numRuns: 300 },
  );
});

/** Builds a concurrent history in which each process runs one operation at a time. */
function concurrentHistory(
  events: readonly { add: boolean; process: number; kept: number }[],
): HistoryEvent[] {
  const open = new Map<number, HistoryEvent>();
  const history: HistoryEvent[] = [];
  for (const [value, { add, process, kept }] of events.entries()) {
    const pending = open.get(process);
    const known = events.slice(0, value).flatMap((item, at) => (item.add ? [at] : []));
    if (pending === undefined) {
      const fresh: HistoryEvent = add
        ? { process, type: "invoke", f: "add", value }
        : { process, type: "invoke", f: "read", value: null };
      history.push(fresh);
      open.set(process, fresh);
    } else {
      const result = known.filter((at) => ((kept >> (at % 30)) & 1) === 1);
      history.push({ ...pending, type: "ok", value: pending.f === "add" ? pending.value : result });
      open.delete(process);
    }
  }
  return history;
}

function referenceResult(history: readonly HistoryEvent[]): { stable: Json[]; lost: Json[] } {
  const invocations = new Map<ProcessId, number>();
  const reads: { from: number; to: number; values: Json[] }[] = [];
  const known = new Map<Json, number>();
  const addedAt = new Map<Json, number>();
  for (const [at, { process, type, f, value }] of history.entries()) {
    if (type === "invoke") invocations.set(process, at);
    if (type === "invoke" && f === "add") addedAt.set(value, at);
    if (type === "ok" && f === "add" && !known.has(value)) known.set(value, at);
    if (type === "ok" && f === "read") {
      reads.push({ from: invocations.get(process)!, to: at, values: value as Json[] });
      for (const item of value as Json[])
        if (addedAt.has(item) && !known.has(item)) known.set(item, at);
    }
  }
  const stable: Json[] = [];
  const lost: Json[] = [];
  for (const [value, invokedAt] of addedAt) {
    const eligible = reads.filter(({ to }) => to > invokedAt);
    const last = (present: boolean) =>
      Math.max(
        -1,
        ...eligible
          .filter((item) => item.values.includes(value) === present)
          .map(({ from }) => from),
      );
    if (last(true) > last(false)) stable.push(value);
    else if (last(false) > Math.max(last(true), known.get(value) ?? Infinity)) lost.push(value);
  }
  return { stable, lost };
}

/** Number of recorded histories in which strict mode finds each kind of violation. */
const EXPECTED_VIOLATIONS = {
  diverged: 1,
  duplicated: 12,
  "failed-yet-read": 17,
  forgotten: 12,
  "missing-at-the-end": 50,
  phantom: 21,
};

/**
 * Number of histories that pass in compat mode but not in strict mode, grouped by the bug that
 * produced them.
 */
const CHANGED_VERDICTS = {
  "dup: true to false": 9,
  "flaky: true to false": 7,
  "forget: true to false": 1,
  "infos: true to false": 4,
  "infos: true to unknown": 2,
  "ok: true to unknown": 9,
  "phantom: true to false": 20,
  "slow: true to false": 4,
};
