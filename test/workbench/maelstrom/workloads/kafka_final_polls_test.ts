/** Tests that kafka reports tell unsuccessful final polls from lost messages. */
import { describe, expect, test } from "vitest";
import kafkaSingle from "../../../../apps/glomers/kafka/single.ts";
import type { NodeProgram } from "../../../../workbench/node/node.ts";
import { checkHistory, type HistoryEvent, testNode } from "../../../../workbench/testing/mod.ts";
import kafkaLoses from "../broken/kafka_loses.ts";
import kafkaTruncates from "../broken/kafka_truncates.ts";
import { interceptRequests, mapResponses } from "../parts/intercept.ts";

const OPTIONS = {
  workload: "kafka",
  nodeCount: 1,
  concurrency: 2,
  timeLimitMs: 3000,
  rate: 200,
  seed: 1,
} as const;

/** Returns a correct log that ignores the first `count` polls after the main phase. */
function ignoringFinalPolls(count: number): NodeProgram {
  return (node) => {
    const endMs = node.now() + 2 * OPTIONS.timeLimitMs;
    let ignoredCount = 0;
    kafkaSingle(
      interceptRequests(node, "poll", async (request, handle) =>
        node.now() > endMs && ignoredCount++ < count ? undefined : handle(request),
      ),
    );
  };
}

/** A correct log that returns one message per poll, too few to be read in the final phase. */
const oneMessagePerPoll: NodeProgram = (node) =>
  kafkaSingle(
    mapResponses(node, "poll", (response) => {
      const [first] = Object.entries(response["msgs"] as Record<string, unknown[]>);
      return { ...response, msgs: first === undefined ? {} : { [first[0]]: [first[1][0]] } };
    }),
  );

describe.each([false, true])("a test with compat: %s", (compat) => {
  const options = { ...OPTIONS, compat };

  test("says that the final polls timed out, as does a check of its history", async () => {
    const tested = await testNode(ignoringFinalPolls(Infinity), options);
    const checked = checkHistory(tested.history, { model: "kafka", compat });
    for (const { valid, anomalies, explanation } of [tested, checked]) {
      expect(valid).toBe(false);
      expect(explanation).toContain("4 of 4 final polls timed out");
      const { what, events } = anomalies[0]!;
      expect(what).toMatch(/never polled.*; 4 of 4 final polls timed out$/);
      expect(tested.history[events.at(-1)!]).toMatchObject({ f: "poll", error: "net-timeout" });
    }
  });

  test("passes and mentions the timeout if later polls return every message", async () => {
    const { valid, explanation } = await testNode(ignoringFinalPolls(1), options);
    expect(valid).toBe(true);
    expect(explanation).toContain("1 of 3 final polls timed out");
  });

  test("says that the final polls ended before they had read the logs", async () => {
    const { valid, explanation } = await testNode(oneMessagePerPoll, options);
    expect(valid).toBe(false);
    expect(explanation).toContain("the final polls ended while still returning messages");
  });

  test("does not mention the final polls if the node loses messages", async () => {
    for (const program of [kafkaTruncates, kafkaLoses]) {
      const { valid, explanation } = await testNode(program, options);
      expect(valid).toBe(false);
      expect(explanation).not.toContain("final polls");
    }
  });
});

describe("a recorded history", () => {
  const send: HistoryEvent[] = [
    { process: 0, type: "invoke", f: "send", value: [["send", "k", 1]] },
    { process: 0, type: "ok", f: "send", value: [["send", "k", [0, 1]]] },
  ];
  const crash: HistoryEvent[] = [
    { process: 0, type: "invoke", f: "crash", value: null },
    { process: 0, type: "info", f: "crash", value: null },
  ];
  const timeout = { type: "info", error: "net-timeout" } as const;
  const refusal = { type: "fail", error: ["abort", "busy"] } as const;

  test.each([
    ["1 of 1 final poll timed out", [poll(1, timeout), send, poll(2, timeout)]],
    ["1 of 1 final poll never completed", [send, poll(1, timeout), crash, poll(2)]],
    ['1 of 1 final poll ended with error 14 abort: "busy"', [send, poll(1, refusal)]],
    [
      "1 of 3 final polls timed out, and 2 more did not succeed",
      [send, poll(1, refusal), poll(2, refusal), poll(3, timeout)],
    ],
  ])("is inconclusive and says: %s", (text, operations) => {
    const { valid, explanation } = checkHistory(operations.flat(), { model: "kafka" });
    expect(valid).toBe("unknown");
    expect(explanation).toContain(text);
  });
});

function poll(process: number, completion?: Partial<HistoryEvent>): HistoryEvent[] {
  const invocation: HistoryEvent = { process, type: "invoke", f: "poll", value: [["poll"]] };
  return completion === undefined ? [invocation] : [invocation, { ...invocation, ...completion }];
}
