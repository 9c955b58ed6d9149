/** Compares the linearizable models with an exhaustive search that shares no code with the checker. */
import { expect, test } from "vitest";
import type { Json } from "../../../lib/json.ts";
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import {
  checkHistory,
  type HistoryEvent,
  type ModelName,
  type ValidPrefix,
} from "../../../workbench/testing/mod.ts";
import { allowingNoEvidence } from "../checkers/evidence.ts";
import { HAS_FIXED_SEEDS, runs, seeds } from "../../support/runs.ts";
import { expectProofs } from "../checkers/proofs.ts";

/** The contents of all objects, by key. */
type Data = Record<string, Json>;

/** A result, or the name of a definite error that depends on the state. */
type Outcome = { readonly value: Json } | { readonly error: string };

interface Request {
  readonly f: string;
  readonly argument: Json;
}

interface Call extends Request {
  readonly key: string;
  readonly start: number;
  readonly end: number;
  /** `aborted` is a definite failure that says nothing about the state. */
  readonly ending: "replied" | "aborted" | "info" | "pending";
  readonly outcome: Outcome;
}

type Pick = <Item>(items: readonly Item[]) => Item;

interface Reference {
  request(pick: Pick, position: number): Request;
  /** Performs a request on the reference implementation. */
  execute(data: Data, key: string, request: Request): Outcome;
}

function register(names: readonly string[], isDistinct = false): Reference {
  return {
    request(pick, position) {
      const f = pick(names);
      const value = isDistinct ? position : pick([1, 2, 3]);
      const from = isDistinct ? position - pick([1, 1, 2, 3, -1]) : pick([1, 2]);
      return { f, argument: f === "read" ? null : f === "cas" ? [from, value] : value };
    },
    execute(data, key, { f, argument }) {
      if (f !== "write" && data[key] === undefined) return { error: "key-does-not-exist" };
      if (f === "read") return { value: data[key]! };
      const [from, to] = f === "cas" ? (argument as Json[]) : [data[key], argument];
      if (data[key] !== from) return { error: "precondition-failed" };
      data[key] = to!;
      return { value: argument };
    },
  };
}

function queue(item: (pick: Pick, position: number) => Json): Reference {
  return {
    request: (pick, position) =>
      pick([true, false])
        ? { f: "enqueue", argument: item(pick, position) }
        : { f: "dequeue", argument: null },
    execute(data, key, { f, argument }) {
      const items = (data[key] ?? []) as Json[];
      data[key] = f === "enqueue" ? [...items, argument] : items.slice(1);
      if (f === "enqueue") return { value: argument };
      return items.length === 0 ? { error: "empty" } : { value: items[0]! };
    },
  };
}

const MUTEX: Reference = {
  request: (pick) => ({ f: pick(["acquire", "release"]), argument: null }),
  execute(data, key, { f }) {
    if ((data[key] === "held") === (f === "acquire")) return { error: "refused" };
    data[key] = f === "acquire" ? "held" : "free";
    return { value: null };
  },
};

const KEY_VALUE: Reference = {
  request(pick) {
    const f = pick(["get", "get", "append", "append", "put"]);
    return { f, argument: f === "get" ? null : pick(["a", "b", "ab"]) };
  },
  execute(data, key, { f, argument }) {
    if (f === "get")
      return data[key] === undefined ? { error: "key-does-not-exist" } : { value: data[key] };
    data[key] = ((f === "put" ? "" : (data[key] ?? "")) as string) + (argument as string);
    return { value: argument };
  },
};

/** A store whose reads reveal the order of the updates. */
const DISTINCT_KEY_VALUE: Reference = {
  ...KEY_VALUE,
  request(pick, position) {
    const { f } = KEY_VALUE.request(pick, position);
    return { f, argument: f === "get" ? null : `${position} ` };
  },
};

const MULTI_REGISTER: Reference = {
  request(pick) {
    const step = () =>
      pick([
        ["read", pick([0, 1, 2]), null],
        ["write", pick([0, 1, 2]), pick([1, 2])],
      ]);
    return { f: "txn", argument: Array.from({ length: pick([1, 2, 3]) }, step) };
  },
  execute: (data, _, { argument }) => ({
    value: (argument as [string, number, Json][]).map(([f, key, value]) => [
      f,
      key,
      f === "write" ? (data[key] = value) : (data[key] ?? null),
    ]),
  }),
};

test.each<[string, ModelName, Reference]>([
  ["register", "register", register(["read", "write"])],
  ["cas-register", "cas-register", register(["read", "write", "cas"])],
  ["register of distinct values", "register", register(["read", "write"], true)],
  ["cas-register of distinct values", "cas-register", register(["read", "write", "cas"], true)],
  ["mutex", "mutex", MUTEX],
  ["kv", "kv", KEY_VALUE],
  ["kv of distinct values", "kv", DISTINCT_KEY_VALUE],
  ["queue of distinct items", "queue", queue((_, position) => position)],
  ["queue of repeated items", "queue", queue((pick) => pick(["a", "b", "?"]))],
  ["multi-register", "multi-register", MULTI_REGISTER],
])("the verdicts for a %s match brute force", (name, model, reference) => {
  const endings = new Set<string>();
  const verdicts = seeds(name.endsWith("distinct values") ? 5000 : 300, 5000).map((seed, at) => {
    const calls = randomCalls(seededRandom(name + seed), reference);
    for (const { ending } of calls) endings.add(ending);
    const history = historyOf(calls, model);
    // A mutex's errors do not say whether the lock or only the client was in the wrong state.
    const relevant = calls.filter(
      ({ ending, outcome }) =>
        ending !== "aborted" && !(ending === "replied" && model === "mutex" && "error" in outcome),
    );
    const isValid = canLinearize(relevant, {}, reference);
    const expected = isValid && !history.some(({ type }) => type === "ok") ? "unknown" : isValid;
    const verdict = checkHistory(history, { model });
    const { valid, anomalies } = verdict;
    expect(valid, `seed ${seed}`).toBe(allowingNoEvidence(expected, verdict, history));
    if (valid === false) expectRealTimeOrder(anomalies[0]!.prefix!, history, seed);
    if (at < runs(300, 5000)) expectProofs(history, { model });
    return valid;
  });
  if (!HAS_FIXED_SEEDS) return;
  expect(verdicts.filter((valid) => valid === false).length).toBeGreaterThan(verdicts.length / 4);
  expect(verdicts.filter((valid) => valid === true).length).toBeGreaterThan(verdicts.length / 4);
  expect(endings.size).toBe(4);
});

/** Checks that a reported prefix never puts an operation before one that had already completed. */
function expectRealTimeOrder(
  { steps, offending }: ValidPrefix,
  history: readonly HistoryEvent[],
  seed: string,
): void {
  const order = [...steps, offending].map(({ invokedAt }) => invokedAt);
  expect(new Set(order).size, `seed ${seed}`).toBe(order.length);
  for (const [position, event] of order.entries()) {
    const { process } = history[event]!;
    const end = history.findIndex((each) => each.process === process && each.type === "ok");
    if (end !== -1) expect(Math.max(...order.slice(0, position)), `seed ${seed}`).toBeLessThan(end);
  }
}

function canLinearize(calls: readonly Call[], data: Data, reference: Reference): boolean {
  const required = calls.filter(({ ending }) => ending === "replied");
  if (required.length === 0) return true;
  return calls.some((call, index) => {
    if (required.some(({ end }) => end < call.start)) return false;
    const next = { ...data };
    const outcome = JSON.stringify(reference.execute(next, call.key, call));
    // A missing register does not hold the value that a cas expects, either.
    const isImplied =
      outcome.includes("does-not-exist") && JSON.stringify(call.outcome).includes("precondition");
    if (call.ending === "replied" && outcome !== JSON.stringify(call.outcome) && !isImplied)
      return false;
    return canLinearize(calls.toSpliced(index, 1), next, reference);
  });
}

/** Generates a concurrent execution in which the system sometimes answers from an earlier state. */
function randomCalls(random: Random, reference: Reference): Call[] {
  const pick: Pick = (items) => items[randomBelow(random, items.length)]!;
  const versions: Data[] = [{}];
  return Array.from({ length: 6 + randomBelow(random, 4) }, (_, time) => {
    const request = reference.request(pick, time);
    const key = random() < 0.9 ? "x" : "y";
    const ending = random() < 0.8 ? "replied" : pick(["aborted", "info", "pending"] as const);
    const data = { ...(random() < 0.5 ? pick(versions) : versions.at(-1)) };
    const outcome = reference.execute(data, key, request);
    if (random() < (ending === "replied" ? 0.9 : 0.5)) versions.push(data);
    const spread = pick([0.4, 0.4, 2.5]);
    return {
      ...request,
      key,
      ending,
      outcome,
      start: time - random() * spread,
      end: time + random() * spread,
    };
  });
}

function historyOf(calls: readonly Call[], model: ModelName): HistoryEvent[] {
  const timed = calls.flatMap((call, process): [number, HistoryEvent][] => {
    const { f, argument: value, key, ending, outcome, start, end } = call;
    const event = { process, f, value, ...(model !== "multi-register" && { key }) };
    const reply = { type: "value" in outcome ? "ok" : "fail", ...outcome } as const;
    const completion =
      ending === "replied"
        ? reply
        : ({ type: ending === "aborted" ? "fail" : "info", error: "abort" } as const);
    const invocation: [number, HistoryEvent] = [start, { ...event, type: "invoke" }];
    return ending === "pending" ? [invocation] : [invocation, [end, { ...event, ...completion }]];
  });
  return timed.toSorted(([a], [b]) => a - b).map(([, event]) => event);
}
