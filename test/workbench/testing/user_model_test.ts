import { expect, test } from "vitest";
import { checkHistory, type HistoryEvent, type Model } from "../../../workbench/testing/mod.ts";

/** Returns two concurrent additions, followed by a read. */
function historyReading(value: string): HistoryEvent[] {
  return [
    { process: 0, type: "invoke", f: "add", value: "a" },
    { process: 1, type: "invoke", f: "add", value: "b" },
    { process: 0, type: "ok", f: "add", value: null },
    { process: 1, type: "ok", f: "add", value: null },
    { process: 0, type: "invoke", f: "read", value: null },
    { process: 0, type: "ok", f: "read", value },
  ];
}

function collection<State>(
  initial: State,
  add: (state: State, item: string) => unknown,
  list: (state: State) => Iterable<string>,
): Model<State, string> {
  return {
    init: () => initial,
    step(state, { f, input, output }) {
      if (f === "read") return [[...list(state)].join("") === output, state];
      add(state, input);
      return [true, state];
    },
  };
}

const orderedSet = collection(
  new Set<string>(),
  (set, item) => set.add(item),
  (set) => set,
);

test.each<[string, Model]>([
  ["Set", orderedSet],
  [
    "Map",
    collection(
      new Map<string, number>(),
      (map, key) => map.set(key, 1),
      (map) => map.keys(),
    ),
  ],
  ["object", collection({}, (object, key) => Reflect.set(object, key, 1), Object.keys)],
  [
    "nested array",
    collection(
      { items: [""] },
      ({ items }, item) => items.push(item),
      ({ items }) => items,
    ),
  ],
])("distinguishes the contents and order of a mutated %s", (_, model) => {
  const verdicts = ["ab", "ba", "a", ""].map(
    (read) => checkHistory(historyReading(read), { model }).valid,
  );
  expect(verdicts).toEqual([true, true, false, false]);
});

test("explains a failure with the operation and the possible states", () => {
  const { what } = checkHistory(historyReading("a"), { model: orderedSet }).anomalies[0]!;
  expect(what).toContain('read "a" (events 4 to 5) cannot be linearized');
  expect(what).toMatch(/must be \["a","b"\] \(after .* or \["b","a"\] \(after /);
});

const hidden = { count: 0 };

test.each<[object, string]>([
  [{ partiton: () => 1 }, 'unknown model hook "partiton"'],
  [{ step: undefined }, "model.step must be a function"],
  [{ init: 0 }, "model.init must be a function"],
  [{ init: () => {} }, "model.init must return a state"],
  [{ init: () => Promise.resolve(0) }, "got Promise"],
  [{ init: () => [new URLSearchParams()] }, "got URLSearchParams"],
  [{ init: () => ({ next: () => 1 }) }, "got function"],
  [{ step: async () => [await Promise.resolve(true), 0] }, "model.step must be synchronous"],
  [{ step: () => Promise.resolve([true, 0]) }, "for add, got Promise"],
  [{ step: () => false }, "must return [boolean, state]"],
  [{ step: () => [1, true] }, "got [number, boolean]"],
  [{ step: () => [true, hidden.count++] }, "must depend only on its arguments"],
  [{ partition: () => undefined }, "model.partition must return a string or number"],
])("rejects the hooks %o: %s", (hooks, message) => {
  expect(() => checkHistory(historyReading("ab"), { model: { ...orderedSet, ...hooks } })).toThrow(
    message,
  );
});

test("rejects a model that overlooks indeterminate operations instead of blaming the history", () => {
  const history: HistoryEvent[] = [
    { process: 0, type: "invoke", f: "increment", value: null },
    { process: 1, type: "invoke", f: "increment", value: null },
    { process: 1, type: "ok", f: "increment", value: 2 },
  ];
  expect(() =>
    checkHistory(history, {
      model: { init: () => 0, step: (count, { output }) => [output === count + 1, count + 1] },
    }),
  ).toThrow("rejected an indeterminate increment");
});

test("returns unknown when the states exceed the memory limit", () => {
  const model: Model<string> = {
    init: () => "",
    step: (text) => [true, text + "x".repeat(2 ** 20)],
  };
  const history = Array.from({ length: 20 }, () => historyReading("")).flat();
  const { valid, anomalies } = checkHistory(history, { model });
  expect(valid).toBe("unknown");
  expect(anomalies[0]?.what).toContain("memory limit");
});

const read = (key: number, value: string): HistoryEvent[] => [
  { process: 0, type: "invoke", f: "read", key, value: null },
  { process: 0, type: "ok", f: "read", key, value },
];

test.each([0, 20])("stops at a violation that follows %i hard partitions", (hardCount) => {
  let steps = 0;
  const model: Model<string, string> = {
    init: () => "",
    step(text, { f, input, output }) {
      steps += 1;
      return f === "add" ? [true, text + input] : [output === text, text];
    },
  };
  const letters = "abcdefghi".split("");
  // Nine concurrent additions that took effect in reverse order need about a million steps.
  const hard = (key: number): HistoryEvent[] => [
    ...(["invoke", "ok"] as const).flatMap((type) =>
      letters.map((value, process) => ({ process, type, f: "add", key, value })),
    ),
    ...read(key, letters.toReversed().join("")),
  ];
  const before = Array.from({ length: hardCount }, (_, key) => hard(key)).flat();
  const { valid } = checkHistory([...before, ...read(-1, "never added"), ...hard(-2)], { model });
  expect(valid).toBe(false);
  expect(steps).toBeLessThan(10 + 2000 * hardCount);
});

test("interrupts a model that never returns at the timeout", () => {
  const model: Model = {
    init: () => 0,
    step() {
      for (;;);
    },
  };
  expect(checkHistory(historyReading("ab"), { model, timeoutMs: 20 })).toMatchObject({
    valid: "unknown",
    anomalies: [{ anomaly: "timeout" }],
  });
});

test.each([0, 2 ** 31, Infinity])(
  "rejects a timeout of %d ms, which no timer can measure",
  (timeoutMs) => {
    expect(() => checkHistory([], { model: "register", timeoutMs })).toThrow(
      "the timeout must be positive and less than 24 days",
    );
  },
);
