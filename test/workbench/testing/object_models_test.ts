/** Tests the set, counter, ID, echo and kafka models on hand-made and recorded histories. */
import { describe, expect, it } from "vitest";
import { checkHistory, type HistoryEvent } from "../../../workbench/testing/mod.ts";
import { LONG } from "../../support/runs.ts";
import { done } from "../checkers/oracle.ts";
import { recordedRuns } from "../maelstrom/oracle_runs.ts";

type Model = Parameters<typeof checkHistory>[1]["model"] & string;
type Value = HistoryEvent["value"];
type Events = readonly HistoryEvent[];

const FINAL = { final: true };
const add = (value: Value, process = 0) => done(process, "add", value);
const read = (value: Value, process = 1) => done(process, "read", null, value);
const finalRead = (value: Value, process = 1) => done(process, "read", null, value, "ok", FINAL);
const pendingAdd = (value: Value, process = 9) => add(value, process).slice(0, 1);
const send = (message: number, offset: Value = message, process = 0) =>
  done(process, "send", [["send", "k", message]], [["send", "k", [offset, message]]]);
const poll = (pairs: Value, process = 1) =>
  done(process, "poll", [["poll"]], [["poll", { k: pairs }]]);

/** Returns the verdict and the first anomaly, such as `false lost`. */
function summarize(model: Model, history: readonly Events[], compat = false): string {
  const { valid, anomalies } = checkHistory(history.flat(), { model, compat });
  return `${valid} ${anomalies[0]?.anomaly ?? ""}`.trim();
}

/** Returns a history in which a counter is incremented and read `count` times. */
function counting(count: number): Events[] {
  return Array.from({ length: count }, (_, at) => [...add(1), ...read(at + 1)]);
}

describe("histories that only the original checker accepts", () => {
  const [slowAdd, slowAddOk] = add(3, 2);
  const twoSends = [
    ["send", "k", 0],
    ["send", "l", 0],
  ];
  it.each<[Model, string, string, Events[]]>([
    ["counter", "goes back", "false nonlinearizable", [pendingAdd(5), read(5), read(0, 2)]],
    ["counter", "shows part of an add", "false nonlinearizable", [pendingAdd(5), read(3)]],
    [
      "counter",
      "goes back after a long prefix",
      "false nonlinearizable",
      [pendingAdd(-1), ...counting(200), [slowAdd!], read(203), read(200), [slowAddOk!]],
    ],
    ["counter", "has a final mark", "false out-of-bounds-read", [add(1), read(0), finalRead(1)]],
    ["counter", "is never read", "unknown nothing-read", [add(1)]],
    ["g-counter", "has no final read", "unknown no-final-read", [add(1), read(1)]],
    ["pn-counter", "predicts an add", "false final-read", [finalRead(2), pendingAdd(2)]],
    ["set", "repeats an element", "false duplicated", [add(1), read([1, 1])]],
    ["set", "invents one early", "false phantom", [read([2]), add(1), read([1])]],
    [
      "set",
      "shows a failed add",
      "false failed-yet-read",
      [done(0, "add", 1, 1, "fail"), read([1])],
    ],
    ["set-full", "is not read at the end", "unknown never-read", [add(1), read([1]), add(2)]],
    [
      "set-full",
      "loses an element that is added again",
      "false lost",
      [add(1), add(2), read([2]), done(0, "add", 1, 1, "fail")],
    ],
    ["g-set", "leaves a node behind", "false missing-at-the-end", [add(1), read([], 2), read([1])]],
    ["unique-ids", "returns null", "unknown missing-id", [done(0, "generate", null)]],
    [
      "echo",
      "returns an error",
      "false wrong-echo",
      [done(0, "echo", 1, { type: "error", echo: 1 })],
    ],
    ["kafka", "reports a negative offset", "false duplicate", [send(0, -1), poll([[0, 0]])]],
    [
      "kafka",
      "applies half of a transaction",
      "false unseen",
      [done(0, "txn", twoSends, twoSends, "info"), poll([[0, 0]])],
    ],
  ])("%s that %s is %s", (model, _, expected, history) => {
    expect(summarize(model, history)).toBe(expected);
    expect(summarize(model, history, true)).toBe("true");
  });
});

it.each<[Model, string, string, Events[]]>([
  ["set", "complete", "true", [add(1), pendingAdd(2), read([2, 1])]],
  ["set", "missing an element", "false lost", [add(1), add(2), read([2])]],
  ["set", "showing an unknown element", "false phantom", [add(1), read([1, 2])]],
  ["set", "never read", "unknown nothing-stable", [add(1)]],
  ["counter", "linearizable", "true", [pendingAdd(5), ...counting(200), read(205)]],
  ["g-counter", "stale before the end", "true", [add(5), read(5), read(0), finalRead(5n)]],
  [
    "unique-ids",
    "repeated",
    "false duplicated",
    [1, 1n].map((id) => done(0, "generate", null, id)),
  ],
  ["echo", "recorded as payloads", "true", [done(0, "echo", "a"), done(0, "echo", { echo: 1 })]],
])("%s, %s, is %s in both modes", (model, _, expected, history) => {
  expect([summarize(model, history), summarize(model, history, true)]).toEqual([
    expected,
    expected,
  ]);
});

it("kafka rejects a poll that depends on a later send through a transaction", () => {
  const [begin, end] = done(
    2,
    "txn",
    [["poll"], ["send", "l", 7]],
    [
      ["poll", { k: [[0, 0]] }],
      ["send", "l", [0, 7]],
    ],
  );
  const early = done(1, "poll", [["poll"]], [["poll", { l: [[0, 7]] }]]);
  expect(summarize("kafka", [[begin!], early, send(0), [end!]])).toBe("false G1c-realtime");
});

it("counter is undecided if the adds form a hard subset sum, until a timeout", LONG, () => {
  const adds = Array.from({ length: 40 }, (_, at) => pendingAdd(1e9 + at * at * 7, 10 + at));
  expect(summarize("counter", [...adds, read(20e9 + 1)])).toBe("unknown undecided");
  const history = [...adds, read(20e9 + 1)].flat();
  const { anomalies } = checkHistory(history, { model: "counter", timeoutMs: 20_000 });
  expect(anomalies[0]?.anomaly).toBe("timeout");
});

it.each<[Model, string, Events[]]>([
  ["set", "add was invoked with 1 but completed with 2", [done(0, "add", 1, 2)]],
  ["set-full", "add was invoked with 1 but completed with 2", [done(0, "add", 1, 2, "info")]],
  ["g-set", "only a read can be marked as final", [done(0, "add", 1, 1, "ok", FINAL)]],
  ["counter", "add was invoked with 1 but completed with 2", [done(0, "add", 1, 2)]],
  ["counter", "read takes no argument", [done(0, "read", "k", 0)]],
  ["g-counter", "must be 0 or more, got -1", [add(-1)]],
  ["unique-ids", "must be null", [done(0, "generate", 1, 2)]],
  ["kafka", "send was invoked with", [done(0, "send", [["send", "k", 1]], [])]],
  [
    "kafka",
    "send was invoked with",
    [done(0, "send", [["send", "k", 1]], [["send", "k", [0, 2]]])],
  ],
  ["kafka", "each step of poll must be", [done(0, "poll", [["send", "k", 1]])]],
  ["kafka", "messages must be unique", [send(0), send(0, 1)]],
  ["kafka", "an offset must be an integer, got null", [send(0), poll([[null, 0]])]],
  ["kafka", "an offset must be an integer, got 0.5", [send(0, 0.5)]],
  ["kafka", "assign was invoked with", [done(0, "assign", ["k"], ["l"])]],
  ["kafka", "commit_offsets was invoked with", [done(0, "commit_offsets", { k: 1 }, { k: 2 })]],
])("%s refuses a history because %s", (model, reason, history) => {
  expect(() => summarize(model, history)).toThrow(reason);
});

it("gives Maelstrom's verdicts on its runs, and finds two more faulty nodes in strict mode", () => {
  const models: Record<string, Model> = {
    bc: "broadcast",
    echo: "echo",
    gc: "g-counter",
    gset: "g-set",
    kf: "kafka",
    pn: "pn-counter",
  };
  const changed = recordedRuns().flatMap(({ name, history, results }) => {
    const model = models[name.split("-")[0]!];
    if (model === undefined) return [];
    // Maelstrom's checker throws on one of these faulty nodes, and then reports "unknown".
    const valid = Reflect.get(results.workload, "valid?") === true;
    expect(checkHistory(history, { model, compat: true }).valid, name).toBe(valid);
    return checkHistory(history, { model }).valid === valid ? [] : [name];
  });
  expect(changed).toEqual(["bc-5-dup", "bc-5-phantom"]);
});
