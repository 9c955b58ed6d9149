/**
 * Tests that the Kafka checker detects each anomaly and agrees with Jepsen's recorded verdicts.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { HistoryEvent, Json, CheckMode } from "../../../../workbench/checkers/history.ts";
import { kafka } from "../../../../workbench/checkers/kafka/kafka.ts";
import { loadCases, done, tally } from "../oracle.ts";

interface ReferenceResult {
  readonly valid: boolean | "error";
  readonly error?: string;
  readonly error_types: readonly string[];
  readonly bad_error_types: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

const sent = (value: Json, offset: number | null, process = 0, key = "k") =>
  done(process, "send", [["send", key, value]], [["send", key, [offset, value]]]);
const unsent = (value: Json, type: "fail" | "info", process = 0) =>
  done(process, "send", [["send", "k", value]], [["send", "k", value]], type);
const polled = (pairs: readonly Json[], process = 9, key = "k") =>
  done(process, "poll", [["poll"]], [["poll", { [key]: pairs }]]);
const assigned = (keys: readonly string[], process = 9) => done(process, "assign", keys);
/** Converts letters to [offset, letter] pairs, using the alphabet position as the offset. */
const letters = (text: string): Json[] =>
  text.split("").map((letter) => ["abcdefgh".indexOf(letter), letter]);
const allSent = (text: string) =>
  letters(text).flatMap((pair) => sent((pair as Json[])[1]!, (pair as number[])[0]!));

function errors(mode: CheckMode, ...history: readonly HistoryEvent[][]): string[] {
  const { errorTypes, badErrorTypes, valid } = kafka(history.flat(), mode);
  expect(valid).toBe(badErrorTypes.length === 0);
  return [...errorTypes];
}

test("matches Jepsen's verdicts and anomaly counts on all recorded histories", () => {
  const cases = loadCases<ReferenceResult>("kafka");
  expect(cases).toHaveLength(125);
  for (const { id, results, history } of cases) {
    if (results.valid === "error") continue;
    const { valid, errorTypes, badErrorTypes, anomalies, remarks } = kafka(history, "compat");
    // Jepsen counts the `unseen` anomaly once per history, whereas this checker counts it once per
    // key.
    const counts = Object.entries(anomalies).map(([name, { count }]) => [
      name,
      name === "unseen" ? 1 : count,
    ]);
    expect({
      id,
      valid,
      error_types: errorTypes,
      bad_error_types: badErrorTypes,
      counts: Object.fromEntries(counts) as unknown,
    }).toEqual({ id, ...results });
    expect(remarks).toEqual([]);
  }
});

test("handles histories that crash Jepsen's checker", () => {
  const verdicts: string[] = [];
  for (const { results, history } of loadCases<ReferenceResult>("kafka")) {
    if (results.valid !== "error") continue;
    const { valid, errorTypes, remarks } = kafka(history, "compat");
    expect(results.error).toContain("IndexOutOfBoundsException");
    expect(remarks).toEqual([
      expect.stringMatching(
        /^Jepsen's checker would throw because all polls of "\d+"(, "\d+")* were empty/,
      ),
    ]);
    verdicts.push(`${valid}: ${errorTypes.join(" ")}`);
  }
  expect(tally(verdicts)).toEqual({
    "true: ": 14,
    "false: unseen": 6,
    "false: inconsistent-offsets": 1,
    "false: lost-write unseen": 1,
    "false: duplicate int-nonmonotonic-poll int-poll-skip poll-skip": 1,
  });
});

test("strict mode finds more skipped and unseen messages than compat mode, and passes no more histories", () => {
  const more: string[] = [];
  for (const { source, history } of loadCases<ReferenceResult>("kafka")) {
    const compat = kafka(history, "compat");
    const strict = kafka(history, "strict");
    for (const [name, { count }] of Object.entries(strict.anomalies))
      if (count !== compat.anomalies[name]?.count) more.push(`${source} ${name}`);
    if (strict.valid !== compat.valid) more.push(`${source} ${strict.valid}`);
  }
  expect(tally(more)).toEqual({
    "dup poll-skip": 1,
    "lose poll-skip": 1,
    "overwrite unseen": 1,
    "rndmut poll-skip": 1,
    "sendback unseen": 1,
    "skip unknown": 1,
  });
});

test("reports a lost write when polls skip a message", () => {
  const history = [allSent("abc"), polled(letters("a"), 8), polled(letters("c"))].flat();
  const { anomalies, badErrorTypes } = kafka(history, "compat");
  expect(badErrorTypes).toEqual(["lost-write", "unseen"]);
  expect(anomalies["lost-write"]?.shown).toEqual([
    { key: "k", operations: [3, 9], values: ["b"], offsets: [1, 2] },
  ]);
  expect(anomalies["unseen"]?.shown).toEqual([{ key: "k", operations: [3], values: ["b"] }]);
});

test("reports 'unseen' only for acknowledged messages", () => {
  expect(errors("compat", allSent("ab"), polled(letters("a")))).toEqual(["unseen"]);
  expect(errors("compat", allSent("a"), unsent("b", "info"), polled(letters("a")))).toEqual([]);
});

test("reports 'inconsistent-offsets' when two messages have the same offset", () => {
  const history = [sent("a", 0), sent("b", 0, 1), polled(letters("a"))].flat();
  const { errorTypes, anomalies } = kafka(history, "compat");
  expect(errorTypes).toContain("inconsistent-offsets");
  expect(anomalies["inconsistent-offsets"]?.shown).toMatchObject([
    { key: "k", values: ["a", "b"], offsets: [0], operations: [1, 3, 5] },
  ]);
  // Each key has its own log.
  expect(
    errors(
      "compat",
      sent("a", 0),
      sent("b", 0, 1, "l"),
      polled(letters("a")),
      polled([[0, "b"]], 9, "l"),
    ),
  ).toEqual([]);
});

test("reports a duplicate when one message appears at two offsets", () => {
  const { anomalies, badErrorTypes } = kafka([...sent("a", 0), ...polled([[3, "a"]])], "compat");
  expect(badErrorTypes).toEqual(["duplicate"]);
  expect(anomalies["duplicate"]?.shown).toMatchObject([
    { key: "k", values: ["a"], offsets: [0, 3], operations: [1, 3] },
  ]);
});

test("reports skipped and out-of-order messages within a poll", () => {
  const all = [allSent("abcd"), polled(letters("abcd"), 8)];
  const { anomalies } = kafka([...all, polled(letters("ad"))].flat(), "compat");
  expect(Object.keys(anomalies)).toEqual(["int-poll-skip"]);
  expect(anomalies["int-poll-skip"]?.shown).toMatchObject([
    { key: "k", operations: [11], values: ["a", "d"], offsets: [0, 3], skipped: ["b", "c"] },
  ]);
  expect(errors("compat", ...all, polled(letters("ba")))).toEqual(["int-nonmonotonic-poll"]);
  expect(errors("compat", ...all, polled(letters("aa")))).toEqual(["int-nonmonotonic-poll"]);
});

test("reports a poll that skips ahead or rewinds, unless the key was unassigned since the last poll", () => {
  const all = [allSent("abcd"), polled(letters("abcd"), 8)];
  const skip = [...all, polled(letters("a")), polled(letters("c"))];
  expect(errors("compat", ...skip)).toEqual(["poll-skip"]);
  expect(kafka(skip.flat(), "compat").anomalies["poll-skip"]?.shown).toMatchObject([
    { key: "k", operations: [11, 13], values: ["a", "c"], offsets: [0, 2], skipped: ["b"] },
  ]);
  const back = (between: HistoryEvent[]) =>
    errors("compat", ...all, polled(letters("ab")), between, polled(letters("b")));
  expect(back([])).toEqual(["nonmonotonic-poll"]);
  expect(back(assigned(["k", "l"]))).toEqual(["nonmonotonic-poll"]);
  expect(back(assigned(["l"]))).toEqual([]);
  expect(back(done(9, "assign", ["l"], ["l"], "fail"))).toEqual(["nonmonotonic-poll"]);
});

test("only strict mode detects a skipped message after an empty poll", () => {
  const history = [
    allSent("abc"),
    polled(letters("abc"), 8),
    polled(letters("a")),
    polled([]),
    polled(letters("c")),
  ];
  expect(errors("compat", ...history)).toEqual([]);
  expect(errors("strict", ...history)).toEqual(["poll-skip"]);
});

test("allows gaps between offsets", () => {
  const history = [
    sent("a", 3),
    sent("b", 70),
    polled([
      [3, "a"],
      [70, "b"],
    ]),
  ];
  expect(errors("strict", ...history)).toEqual([]);
});

test("the offsets of a client's sends must increase but may have gaps", () => {
  expect(
    errors(
      "compat",
      sendTwo(1, 0),
      polled([
        [0, "c"],
        [1, "a"],
      ]),
    ),
  ).toEqual(["int-nonmonotonic-send"]);
  const between = [
    sendTwo(0, 2),
    sent("b", 1, 1),
    polled([
      [0, "a"],
      [1, "b"],
      [2, "c"],
    ]),
  ];
  expect(errors("compat", ...between)).toEqual(["int-send-skip"]);
  expect(kafka(between.flat(), "compat")).toMatchObject({ valid: true, badErrorTypes: [] });
  const apart = (meanwhile: HistoryEvent[]) => [
    sent("b", 1),
    meanwhile,
    sent("a", 0),
    polled([
      [0, "a"],
      [1, "b"],
    ]),
  ];
  expect(errors("compat", ...apart([]))).toEqual(["nonmonotonic-send"]);
  expect(errors("compat", ...apart(assigned(["l"], 0)))).toEqual([]);
  expect(errors("strict", ...apart(assigned(["l"], 0)))).toEqual(["nonmonotonic-send"]);
});

test("reports an aborted read (G1a) when a poll returns a message whose send failed", () => {
  const history = [unsent("a", "fail"), polled(letters("a"))].flat();
  const { badErrorTypes, anomalies } = kafka(history, "compat");
  expect(badErrorTypes).toEqual(["G1a"]);
  expect(anomalies["G1a"]?.shown).toEqual([{ key: "k", operations: [1, 3], values: ["a"] }]);
});

test("reports 'precommitted-read' when a transaction polls its own message", () => {
  expect(errors("compat", txn(0, "a", letters("a")), polled(letters("a")))).toEqual([
    "precommitted-read",
  ]);
});

test("reports a dependency cycle (G1c) when two transactions read each other's messages", () => {
  const [firstBegin, firstEnd] = txn(0, "a", letters("b"));
  const [secondBegin, secondEnd] = txn(1, "b", letters("a"));
  expect(errors("compat", [firstBegin!, secondBegin!, firstEnd!, secondEnd!])).toEqual([
    "G1c",
    "PL-2-cycle-exists",
  ]);
});

test("reports 'G1c-realtime' when a poll returns a message that has not been sent yet", () => {
  const { badErrorTypes, anomalies } = kafka([...polled(letters("a")), ...allSent("a")], "compat");
  expect(badErrorTypes).toEqual(["G1c-realtime", "strong-PL-2-cycle-exists"]);
  expect(anomalies["G1c-realtime"]?.shown).toEqual([
    { key: "k", operations: [1, 3], values: ["a"] },
  ]);
  const [begin, end] = polled(letters("a"));
  expect(errors("compat", [begin!], allSent("a"), [end!])).toEqual([]);
});

test("reports a phantom when a poll returns a message that was never sent", () => {
  const { valid, badErrorTypes, remarks } = kafka(
    [...allSent("a"), ...polled(letters("ab"))],
    "compat",
  );
  expect([valid, badErrorTypes]).toEqual([false, ["phantom"]]);
  expect(remarks).toEqual([
    "Jepsen's checker would throw because a poll returned a message that was never sent; this is an anomaly",
  ]);
});

test("accepts a key whose polls are all empty, a case that crashes Jepsen's checker", () => {
  const history = [...allSent("a"), ...polled(letters("a")), ...polled([], 9, "l")];
  const { valid, remarks } = kafka(history, "compat");
  expect(valid).toBe(true);
  expect(remarks).toEqual([
    'Jepsen\'s checker would throw because all polls of "l" were empty; this is not an anomaly',
  ]);
});

test("a poll may return a message whose send was indeterminate or returned no offset", () => {
  expect(errors("compat", unsent("a", "info"), allSent("b"), polled(letters("ab")))).toEqual([]);
  expect(errors("compat", sent("a", null), polled([[5, "a"]]))).toEqual([]);
  // The outcome of the first send is unknown, but a poll returns its message, so it must be in the
  // log.
  const passed = [unsent("a", "info"), sent("b", 1), polled(letters("a")), polled(letters("b"))];
  expect(errors("compat", ...passed)).toEqual([]);
});

test("failed sends do not add log entries and failed polls do not advance the consumer", () => {
  const failed = done(0, "send", [["send", "k", "x"]], [["send", "k", [0, "x"]]], "fail");
  expect(errors("compat", failed, allSent("a"), polled(letters("a")))).toEqual([]);
  const missed = done(9, "poll", [["poll"]], [["poll", { k: letters("b") }]], "fail");
  const again = [allSent("ab"), polled(letters("a")), missed, polled(letters("b"))];
  expect(errors("compat", ...again)).toEqual([]);
  const retried = [sent("b", 1), unsent("a", "fail"), sent("a", 0, 1), polled(letters("ab"))];
  expect(errors("compat", ...retried)).toEqual(["G1a"]);
});

test("treats an indeterminate send as committed only if a successful poll observes it", () => {
  const two = done(0, "send", [], [...(sendTwo(0, 1)[1]!.value as Json[])], "info");
  expect(errors("compat", two, polled([[1, "c"]]))).toEqual(["lost-write"]);
  const failedPoll = done(8, "poll", [["poll"]], [["poll", { k: letters("a") }]], "fail");
  expect(
    errors("compat", unsent("a", "info"), failedPoll, sent("b", 1), polled(letters("b"))),
  ).toEqual([]);
});

test("ignores negative offsets", () => {
  const history = [
    sent("a", -1),
    sent("b", -1, 1),
    polled([
      [5, "a"],
      [6, "b"],
    ]),
  ];
  expect(errors("compat", ...history)).toEqual([]);
});

test("an empty dependency graph is 'invalid' in compat mode and 'unknown' in strict mode", () => {
  const history = sent("a", 0).slice(0, 1);
  expect(errors("compat", history)).toEqual(["empty-transaction-graph"]);
  expect(kafka(history, "strict")).toMatchObject({
    valid: "unknown",
    gap: "no poll returned any messages",
  });
  expect(kafka([], "compat").valid).toBe(true);
});

test("counts all anomalies but lists at most 32", () => {
  const history = [
    allSent("a"),
    Array.from({ length: 50 }, () => polled(letters("a"))).flat(),
  ].flat();
  const { count, shown } = kafka(history, "compat").anomalies["nonmonotonic-poll"]!;
  expect([count, shown.length]).toEqual([49, 32]);
});

test("throws on malformed operation values", () => {
  const bad: [string, Json][] = [
    ["poll", "all"],
    ["poll", [["poll", { k: 3 }]]],
    ["poll", [["poll", { k: [3] }]]],
    ["poll", [["poll", { k: [["x", 3]] }]]],
    ["send", [["fetch", "k"]]],
    ["assign", ["k", 3]],
    ["commit_offsets", { k: "x" }],
  ];
  for (const [f, value] of bad)
    expect(() => kafka(done(0, f, value), "compat")).toThrow(
      "invalid history at event 1: expected",
    );
});

/** Builds an operation that sends two messages. */
function sendTwo(first: number, second: number): HistoryEvent[] {
  return done(
    0,
    "send",
    [
      ["send", "k", "a"],
      ["send", "k", "c"],
    ],
    [
      ["send", "k", [first, "a"]],
      ["send", "k", [second, "c"]],
    ],
  );
}

/**
 * Builds a transaction that sends the letter `value` and polls the messages in `seen`. The letter's
 * position in the alphabet is used as its offset.
 */
function txn(process: number, value: string, seen: Json[]): HistoryEvent[] {
  return done(
    process,
    "txn",
    [["send", "k", value], ["poll"]],
    [
      ["send", "k", ["ab".indexOf(value), value]],
      ["poll", { k: seen }],
    ],
  );
}
