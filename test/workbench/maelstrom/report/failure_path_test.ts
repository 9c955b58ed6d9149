/**
 * Tests tracing a value through the message log.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import type { EnvelopeLossReason } from "../../../../workbench/maelstrom/network/envelope.ts";
import type { MessageEvent } from "../../../../workbench/maelstrom/record/record.ts";
import { pathOf } from "../../../../workbench/maelstrom/report/failure_path.ts";
import { messageEvents } from "../fixtures.ts";

const broadcast = (value: Json) => ({ type: "broadcast", msg_id: 1, message: value });
const gossip = (seen: Json, more: { readonly [field: string]: Json } = {}) => ({
  type: "gossip",
  seen,
  ...more,
});

const trace = (events: readonly (readonly MessageEvent[])[], value: Json = 7) => {
  const { learned, legs } = pathOf(value, events.flat());
  return {
    learned: learned.map(({ from, node }) => `${from} ${node}`),
    legs: legs.map(({ from, to, sent, received }) => `${from} ${to} ${sent} ${received}`),
  };
};

test("traces a value's propagation from the client through the nodes", () => {
  const events = [
    messageEvents(0, "c1", "n0", 10, broadcast(7)),
    messageEvents(1, "n0", "n1", 20, gossip([5, 7])),
    messageEvents(2, "n1", "n2", 30, gossip([7])),
    messageEvents(3, "n0", "n2", 40, gossip([7])),
    messageEvents(4, "n2", "c2", 50, { type: "read_ok", messages: [7] }),
  ];
  expect(trace(events)).toEqual({
    learned: ["c1 n0", "n0 n1", "n1 n2"],
    legs: ["n0 n1 1 1", "n1 n2 1 1", "n0 n2 1 1"],
  });
});

test("counts dropped messages by cause, including dropped duplicates", () => {
  const lost = (id: number, atMs: number, reason: EnvelopeLossReason) =>
    messageEvents(id, "n0", "n1", atMs, gossip([7]), reason);
  const duplicated = messageEvents(4, "n0", "n2", 50, gossip([7]));
  const events = [
    messageEvents(0, "c1", "n0", 10, broadcast(7)),
    lost(1, 20, "cut"),
    lost(2, 30, "cut"),
    lost(3, 40, "loss"),
    [
      duplicated[0]!,
      { ...duplicated[0]!, event: "duplicated" as const },
      duplicated[1]!,
      duplicated[1]!,
    ],
  ];
  const [toOne, toTwo] = pathOf(7, events.flat()).legs;
  expect(toOne).toMatchObject({
    sent: 3,
    received: 0,
    lost: [
      { reason: "cut", count: 2, firstNs: 21e6 },
      { reason: "loss", count: 1, firstNs: 41e6 },
    ],
  });
  expect(toTwo).toMatchObject({ sent: 2, received: 2, lost: [] });
});

test("traces a value of any type, even if it is nested in a message or used as an object key", () => {
  const payloads: Json[] = [{ deep: [{ deeper: 7 }] }, { set: { "7": true } }, { pairs: [[0, 7]] }];
  for (const payload of payloads)
    expect(
      trace([
        messageEvents(0, "c1", "n0", 1, broadcast(7)),
        messageEvents(1, "n0", "n1", 9, gossip(payload)),
      ]).legs,
    ).toEqual(["n0 n1 1 1"]);
  const texts = [
    messageEvents(0, "c1", "n0", 1, broadcast("7")),
    messageEvents(1, "n0", "n1", 9, gossip([7])),
  ];
  expect(trace(texts, "7").legs).toEqual([]);
  const long = 2n ** 60n;
  const other = 2n ** 60n + 1n;
  const ids = [
    messageEvents(0, "c1", "n0", 1, broadcast(long)),
    messageEvents(1, "n0", "n1", 9, gossip([other])),
    messageEvents(2, "n0", "n2", 9, gossip({ set: { [String(long)]: true } })),
  ];
  expect(trace(ids, long).legs).toEqual(["n0 n2 1 1"]);
  const records = [
    messageEvents(0, "c1", "n0", 1, broadcast({ a: 1, b: 2 })),
    messageEvents(1, "n0", "n1", 9, gossip([{ b: 2, a: 1 }])),
  ];
  expect(trace(records, { a: 1, b: 2 }).legs).toEqual(["n0 n1 1 1"]);
});

test("ignores counters and message IDs that happen to equal the value being traced", () => {
  const events = [
    messageEvents(0, "n2", "n1", 1, gossip([5], { round: 7 })),
    messageEvents(1, "c1", "n0", 10, broadcast(7)),
    messageEvents(2, "n0", "n1", 20, gossip([7], { round: 3 })),
    messageEvents(3, "n1", "n2", 30, gossip([5], { round: 7 })),
    messageEvents(4, "n1", "n2", 40, { type: "ack", msg_id: 7, in_reply_to: 7 }),
  ];
  expect(trace(events)).toEqual({ learned: ["c1 n0", "n0 n1"], legs: ["n0 n1 1 1"] });
});

test("ignores nested fields of client requests when tracing a value", () => {
  const poll = { type: "poll", offsets: { "3": 7 } };
  expect(trace([messageEvents(0, "c1", "n0", 10, poll)])).toEqual({ learned: [], legs: [] });
});

test("does not overflow the stack on a deeply nested message body", () => {
  let deep: Json = 7;
  for (let depth = 0; depth < 20_000; depth++) deep = [deep];
  for (const value of [7, "7", null])
    expect(
      trace(
        [
          messageEvents(0, "c1", "n0", 1, broadcast(value)),
          messageEvents(1, "n0", "n1", 9, gossip(deep)),
        ],
        value,
      ),
    ).toEqual({ learned: ["c1 n0"], legs: [] });
});
