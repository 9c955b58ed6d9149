/** Compares user-defined models with an exhaustive search that shares no code with the checker. */
import { expect, test } from "vitest";
import { checkHistory, type HistoryEvent, type Model } from "../../../workbench/testing/mod.ts";
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import { HAS_FIXED_SEEDS, runs, seeds } from "../../support/runs.ts";
import { expectProofs } from "../checkers/proofs.ts";

type Input = { key: string; item: string };

interface Call {
  readonly f: string;
  readonly input: Input;
  readonly type: "ok" | "fail" | "info" | "pending";
  readonly start: number;
  readonly end: number;
  output: string;
}

const queue: Model<string[], Input> = {
  init: () => [],
  step(items, { f, input, output }) {
    if (f === "enqueue") return [true, [...items, input.item]];
    const head = items.shift() ?? "";
    return [output === undefined || output === head, items];
  },
};

const partitionedStore: Model<string, Input> = {
  init: () => "",
  partition: ({ input }) => input.key,
  step(text, { f, input, output }) {
    if (f === "get") return [output === undefined || output === text, text];
    return [true, f === "put" ? input.item : text + input.item];
  },
};

const mapStore: Model<Map<string, string>, Input> = {
  init: () => new Map(),
  step(texts, operation) {
    const { key } = operation.input;
    const [isLegal, text] = partitionedStore.step(texts.get(key) ?? "", operation);
    return [isLegal, texts.set(key, text)];
  },
};

test.each<[string, Model, string[]]>([
  ["a queue", queue, ["enqueue", "dequeue"]],
  [
    "a partitioned string-append store",
    partitionedStore,
    ["append", "append", "put", "get", "get"],
  ],
  ["a string-append store in a Map", mapStore, ["append", "append", "get"]],
])("the verdicts for %s match brute force", (name, model, names) => {
  const verdicts = seeds(1000, 10_000).map((seed, at) => {
    const calls = randomCalls(seededRandom(name + seed), names);
    const expected = canLinearize(
      calls.filter(({ type }) => type !== "fail"),
      {},
    );
    const { valid, anomalies } = checkHistory(historyOf(calls), { model });
    const hasSucceeded = (wanted: string) =>
      calls.some(({ f, type }) => f === wanted && type === "ok");
    const lacksEvidence =
      anomalies[0]?.anomaly === "never-ok" && !calls.every(({ f }) => hasSucceeded(f));
    expect(valid, `seed ${seed}`).toBe(expected && lacksEvidence ? "unknown" : expected);
    if (at < runs(100, 10_000)) expectProofs(historyOf(calls), { model });
    return expected;
  });
  if (!HAS_FIXED_SEEDS) return;
  const invalidFraction = verdicts.filter((valid) => !valid).length / verdicts.length;
  expect(invalidFraction).toBeGreaterThan(0.4);
  expect(invalidFraction).toBeLessThan(0.6);
});

/** Executes a call on the reference implementation, whose queue is a string of one-letter items. */
function execute(data: Record<string, string>, { f, input }: Call): string {
  const key = f.endsWith("queue") ? "queue" : input.key;
  const before = data[key] ?? "";
  if (f === "get") return before;
  if (f === "dequeue") {
    data[key] = before.slice(1);
    return before.slice(0, 1);
  }
  data[key] = (f === "put" ? "" : before) + input.item;
  return "OK";
}

function canLinearize(calls: readonly Call[], data: Record<string, string>): boolean {
  const required = calls.filter(({ type }) => type === "ok");
  if (required.length === 0) return true;
  return calls.some((call, index) => {
    if (required.some(({ end }) => end < call.start)) return false;
    const next = { ...data };
    if (execute(next, call) !== call.output && call.type === "ok") return false;
    return canLinearize(calls.toSpliced(index, 1), next);
  });
}

/** Generates a correct concurrent execution, then replaces some of its results. */
function randomCalls(random: Random, names: readonly string[]): Call[] {
  const pick = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)]!;
  const data = {};
  return Array.from({ length: 5 + randomBelow(random, 5) }, (_, time) => {
    const call: Call = {
      f: pick(names),
      input: { key: pick(["x", "x", "y"]), item: pick(["a", "b"]) },
      type: time === 0 || random() < 0.7 ? "ok" : pick(["fail", "info", "pending"] as const),
      start: time - random() * 2,
      end: time + random() * 2,
      output: "",
    };
    if (call.type === "ok" || (call.type !== "fail" && random() < 0.5))
      call.output = execute(data, call);
    if (call.output !== "OK" && random() < 0.5)
      call.output = pick(["", "a", "b", call.output + "a"]);
    return call;
  });
}

function historyOf(calls: readonly Call[]): HistoryEvent[] {
  const events = calls.flatMap(({ f, input, output, type, start, end }, process) => [
    { at: start, process, f, type: "invoke" as const, value: input },
    ...(type === "pending" ? [] : [{ at: end, process, f, type, value: output }]),
  ]);
  return events
    .toSorted((a, b) => a.at - b.at)
    .map(({ process, f, type, value }) => ({ process, f, type, value }));
}
