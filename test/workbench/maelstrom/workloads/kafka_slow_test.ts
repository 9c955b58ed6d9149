/**
 * Tests the kafka workload's generator and client, and compares its verdicts with Maelstrom's.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Content } from "../../../../workbench/node/node.ts";
import type { HistoryEvent, Json, CheckMode } from "../../../../workbench/checkers/history.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import { MalformedResponseError } from "../../../../workbench/maelstrom/workload.ts";
import { kafka } from "../../../../workbench/maelstrom/workloads/kafka.ts";
import { done } from "../../checkers/oracle.ts";
import { perform, workerOf } from "../../../support/perform.ts";
import { play } from "./play.ts";
import type { StubNode } from "./play.ts";
import { expectWellFormed, runsOf } from "./recorded.ts";
import type { Results } from "./recorded.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  workload: "kafka",
  concurrency: 4,
  maxWritesPerKey: 7,
  checkMode: "compat",
};
const SEEDS = ["1", "2", "3", "4"];
const MODES = ["compat", "strict"] as const;

describe.each(runsOf("kf-"))("$name", ({ run, expected }) => {
  const { valid, results, problems } = kafka(PLAN).check(run.history);
  const actual = results as Results;

  test("matches Maelstrom's verdict, or still reaches a verdict if Maelstrom's checker crashed", () => {
    if (expected["error"] !== undefined) {
      expect(valid).not.toBe("unknown");
      expect(actual["remarks"]).not.toEqual([]);
      return;
    }
    expect(valid).toBe(expected["valid?"]);
    expect(actual["error-types"]).toEqual(expected["error-types"]);
    expect(actual["bad-error-types"]).toEqual(expected["bad-error-types"]);
    for (const name of expected["error-types"] as string[]) {
      const reported = actual[name] as Results;
      const original = expected[name] as Results;
      expect(reported["count"]).toBe(original["count"]);
      expect(reported["unseen"]).toEqual(original["unseen"]);
    }
  });

  test("reports the same maximum consumer lag as Maelstrom", () => {
    const lag = expected["worst-realtime-lag"] as Results | undefined;
    if (lag === undefined) return;
    const own = actual["worst-realtime-lag"] as Results;
    expect(own["lag"]).toBeCloseTo(lag["lag"] as number, 9);
  });

  test("caps the problems reported per anomaly and cites only events that exist in the history", () => {
    expect(new Set(problems.map(({ anomaly }) => anomaly))).toEqual(
      new Set(actual["bad-error-types"] as string[]),
    );
    expectWellFormed(problems, run.history);
  });
});

describe.each(SEEDS)("generator with seed %s", (seed) => {
  test.each(MODES)(
    "sends unique messages and finishes once all of them have been polled (%s mode)",
    (checkMode) => {
      const plan = { ...PLAN, seed, checkMode };
      const workload = kafka(plan);
      const { history, isOver } = play(workload, plan, 3000, logNode());
      expect(isOver).toBe(true);
      expect(workload.check(history)).toMatchObject({ valid: true, problems: [] });
      const sent = history.filter(({ f, type }) => f === "send" && type === "invoke");
      const names = sent.map(({ value }) => JSON.stringify(value));
      expect(new Set(names).size).toBe(sent.length);
      expect(sent.length).toBeGreaterThan(900);
      const writes = sent.map(({ value }) => (value as [[string, string, number]])[0]);
      expect(Math.max(...writes.map(([, , message]) => message))).toBe(PLAN.maxWritesPerKey);
      const kinds = new Set(history.map(({ f }) => f));
      const own = checkMode === "strict" ? ["commit_offsets", "list_committed_offsets"] : [];
      expect(kinds).toEqual(new Set(["crash", "assign", "poll", "send", ...own]));
    },
  );
});

test("the same seed gives the same operations", () => {
  const [one, other] = [1, 2].map(() => play(kafka(PLAN), PLAN, 500, logNode()).history);
  expect(one).toEqual(other);
});

test("reports a lost write when repeated polls never return an acknowledged message", () => {
  const lossy = logNode();
  const node: StubNode = (content) => {
    const response = lossy(content);
    if (content.type !== "poll") return response;
    const all = Object.entries(response["msgs"] as Record<string, [number, Json][]>);
    const kept = all.map(([key, pairs]) => [key, pairs.filter(([offset]) => offset !== 3)]);
    return { ...response, msgs: Object.fromEntries(kept) };
  };
  const workload = kafka(PLAN);
  const { history, isOver } = play(workload, PLAN, 2000, node);
  const { valid, problems } = workload.check(history);
  expect({ isOver, valid }).toEqual({ isOver: false, valid: false });
  expect(problems[0]!.anomaly).toBe("lost-write");
  expect(problems[0]!.what).toMatch(
    /^key "\d+": message 4 at offset 3 was sent \(process \d+ at .* s\) but never polled, although/,
  );
});

describe("committed offsets", () => {
  test("strict mode rejects committed offsets that move backward", () => {
    const { valid, problems } = runAndCheck(
      misreportingNode(() => []),
      "strict",
    );
    expect(valid).toBe(false);
    const problem = problems.find(({ anomaly }) => anomaly === "committed-backwards")!;
    expect(problem.what).toMatch(/was committed and acknowledged .* the listing showed nothing/);
    expect(problem.events).toHaveLength(2);
  });

  test("strict mode fails if a committed offset is higher than that of any sent message", () => {
    const { valid, problems } = runAndCheck(
      misreportingNode((key, offset) => [[key, offset + 100]]),
      "strict",
    );
    expect(valid).toBe(false);
    expect(problems.map(({ anomaly }) => anomaly)).toContain("committed-unsent");
  });

  test("like Maelstrom, compat mode does not check committed offsets", () => {
    expect(
      runAndCheck(
        misreportingNode(() => []),
        "compat",
      ).valid,
    ).toBe(true);
    expect(
      runAndCheck(
        misreportingNode((key, offset) => [[key, offset + 100]]),
        "compat",
      ).valid,
    ).toBe(true);
  });
});

describe("LogClient", () => {
  const assign = { f: "assign", value: ["a", "b"] };
  const poll = { f: "poll", value: [["poll"]] };
  const send = { f: "send", value: [["send", "a", 1]] };

  test("compat mode always starts at offset 0 and commits after each poll", () => {
    expect(requestsFor("compat", assign, poll, poll)).toEqual([
      { type: "list_committed_offsets", keys: ["a", "b"] },
      { type: "poll", offsets: { a: 0, b: 0 } },
      { type: "commit_offsets", offsets: { a: 7 } },
      { type: "poll", offsets: { a: 8, b: 0 } },
      { type: "commit_offsets", offsets: { a: 7 } },
    ]);
  });

  test("polls from one past the committed offset in strict mode", () => {
    const listed = { f: "list_committed_offsets", value: ["a", "b"] };
    expect(requestsFor("strict", listed, assign, poll)).toEqual([
      { type: "list_committed_offsets", keys: ["a", "b"] },
      { type: "poll", offsets: { a: 5, b: 0 } },
    ]);
  });

  test("preserves a key's poll offset if the new assignment still includes that key", () => {
    const other = { f: "assign", value: ["a", "c"] };
    expect(requestsFor("strict", assign, poll, other, poll).at(-1)).toEqual({
      type: "poll",
      offsets: { a: 8, c: 0 },
    });
  });

  test("polls from offset 0 after an assign operation with the 'from the beginning' hint", () => {
    const again = { ...assign, hint: "from the beginning" };
    expect(requestsFor("compat", assign, poll, again, poll).at(-2)).toEqual({
      type: "poll",
      offsets: { a: 0, b: 0 },
    });
  });

  test("treats null in a poll response as an empty message list, as Maelstrom does", () => {
    const response = { type: "poll_ok", msgs: { a: null } };
    expect(perform(clientOf("compat"), poll, () => response)).toMatchObject({
      requests: [{ type: "poll" }],
      done: { type: "ok", value: [["poll", { a: [] }]] },
    });
  });

  test("the client sends no request for a 'crash' operation", () => {
    expect(perform(clientOf("compat"), { f: "crash" }, stubNode)).toEqual({
      requests: [],
      done: { type: "info", value: null },
    });
  });

  test.each<[string, Content, { f: string; value: Json }]>([
    ["a poll with an incomplete pair", { type: "poll_ok", msgs: { a: [[5]] } }, poll],
    ["a poll with a string offset", { type: "poll_ok", msgs: { a: [["5", 1]] } }, poll],
    ["a poll whose msgs is an array", { type: "poll_ok", msgs: [] }, poll],
    ["a send without an offset", { type: "send_ok" }, send],
    ["an extra field", { type: "send_ok", offset: 1, key: "a" }, send],
    [
      "a committed offset that is a string",
      { type: "list_committed_offsets_ok", offsets: { a: "4" } },
      assign,
    ],
  ])("rejects %s", (_, response, invocation) => {
    expect(() => perform(clientOf("compat"), invocation, () => response)).toThrow(
      MalformedResponseError,
    );
  });
});

test("lists a poll timeout in the info-txn-causes field of the results", () => {
  const history: HistoryEvent[] = [
    ...done(0, "send", [["send", "a", 1]], [["send", "a", [0, 1]]]),
    ...done(1, "poll", [["poll"]], [["poll", { a: [[0, 1]] }]]),
    { process: 1, type: "invoke", f: "poll", value: [["poll"]] },
    { process: 1, type: "info", f: "poll", value: [["poll"]], error: "net-timeout" },
  ];
  expect(kafka(PLAN).check(history)).toMatchObject({
    valid: true,
    results: { "info-txn-causes": ["net-timeout"] },
  });
});

test("returns the verdict 'unknown' and a reason when the history is malformed", () => {
  const { valid, problems } = kafka(PLAN).check(done(0, "send", "nonsense"));
  expect(valid).toBe("unknown");
  expect(problems[0]!.what).toContain("invalid history");
});

function runAndCheck(node: StubNode, checkMode: CheckMode) {
  const plan = { ...PLAN, checkMode };
  const workload = kafka(plan);
  return workload.check(play(workload, plan, 2000, node).history);
}

/** Creates a node that misreports its committed offsets. */
function misreportingNode(change: (key: string, offset: number) => [string, number][]): StubNode {
  const node = logNode();
  return (content) => {
    const response = node(content);
    if (content.type !== "list_committed_offsets") return response;
    const offsets = Object.entries(response["offsets"] as Record<string, number>);
    const changed = Object.fromEntries(offsets.flatMap((one) => change(...one)));
    return { ...response, offsets: changed };
  };
}

function clientOf(checkMode: CheckMode) {
  return kafka({ ...PLAN, checkMode }).newClient(workerOf());
}

function requestsFor(
  checkMode: CheckMode,
  ...invocations: { f: string; value?: Json; hint?: Json }[]
) {
  const client = clientOf(checkMode);
  return invocations.flatMap((invocation) => perform(client, invocation, stubNode).requests);
}

/** Stub node that always returns the same messages. */
function stubNode({ type }: Content): Content {
  if (type === "list_committed_offsets") return { type: `${type}_ok`, offsets: { a: 4 } };
  if (type === "commit_offsets") return { type: `${type}_ok` };
  const a = [
    [5, "x"],
    [7, "y"],
  ];
  return { type: "poll_ok", msgs: { a, b: [] } };
}

/** Maximum messages per key in a poll response. */
const POLLED_MAX = 5;

function logNode(): StubNode {
  const logs = new Map<string, Json[]>();
  const committed: Record<string, number> = {};
  return (content) => {
    switch (content.type) {
      case "send": {
        const key = content["key"] as string;
        const log = logs.get(key) ?? [];
        logs.set(key, log);
        return { type: "send_ok", offset: log.push(content["msg"] as Json) - 1 };
      }
      case "poll": {
        const offsets = Object.entries(content["offsets"] as Record<string, number>);
        const msgs = offsets.map(([key, from]) => {
          const log = logs.get(key) ?? [];
          const pairs = log.map((message, offset) => [offset, message]);
          return [key, pairs.slice(from, from + POLLED_MAX)];
        });
        return { type: "poll_ok", msgs: Object.fromEntries(msgs) };
      }
      case "commit_offsets":
        for (const [key, offset] of Object.entries(content["offsets"] as Record<string, number>))
          committed[key] = Math.max(offset, committed[key] ?? 0);
        return { type: "commit_offsets_ok" };
      default: {
        const keys = (content["keys"] as string[]).filter((key) => Object.hasOwn(committed, key));
        const offsets = Object.fromEntries(keys.map((key) => [key, committed[key]]));
        return { type: "list_committed_offsets_ok", offsets };
      }
    }
  };
}
