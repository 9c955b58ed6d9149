/**
 * Tests the data model of the results page: message decoding, search, lanes, timeline and zoom.
 */
import { describe, expect, test } from "vitest";

import { Messages } from "../../../../ui/web/client/messages.ts";
import type { OperationRow } from "../../../../workbench/maelstrom/page/client/operation_row.ts";
import { search, stepThrough } from "../../../../ui/web/client/message_search.ts";
import { lanesOf } from "../../../../ui/web/client/diagram.ts";
import { timelineOf } from "../../../../workbench/maelstrom/page/client/timeline.ts";
import { View, ticks } from "../../../../ui/web/client/view.ts";
import { messageBlocks, TEXT_MAX } from "../../../../workbench/maelstrom/page/blocks.ts";
import type { Json } from "../../../../workbench/checkers/history.ts";
import type { MessageEvent } from "../../../../workbench/maelstrom/record/record.ts";
import { event } from "./outcome.ts";

async function read(events: readonly MessageEvent[], endS = 5): Promise<Messages> {
  const messages = new Messages();
  for await (const block of messageBlocks(events)) messages.add(block.messages);
  messages.end(endS);
  return messages;
}

function row(client: number, fromUs: number, toUs: number): OperationRow {
  return [client, "n0", "read", "ok", fromUs, toUs, "", "", "", 0, 0];
}

describe("Messages", () => {
  test("records the times and outcome of each delivery", async () => {
    const { deliveries } = await read([
      event(7, 1, "sent"),
      event(9, 1.25, "sent"),
      event(7, 1.5, "received"),
      event(9, 2, "lost"),
      event(11, 3, "sent"),
    ]);
    expect(deliveries.list()).toEqual([
      { message: 0, fromS: 1, toS: 1.5, outcome: "received", isCopy: false },
      { message: 1, fromS: 1.25, toS: 2, outcome: "cut", isCopy: false },
      { message: 2, fromS: 3, toS: 5, outcome: "in flight", isCopy: false },
    ]);
  });

  test("records a separate delivery for each copy of a duplicated message", async () => {
    const { deliveries } = await read([
      event(0, 1, "sent"),
      event(0, 1.25, "duplicated"),
      event(0, 1.5, "received"),
      event(0, 2, "received"),
    ]);
    expect(deliveries.list().map(({ fromS, toS, isCopy }) => [fromS, toS, isCopy])).toEqual([
      [1, 1.5, false],
      [1.25, 2, true],
    ]);
  });

  test("pairs send and receive events across data blocks", async () => {
    const count = 30_000;
    const events = [
      ...Array.from({ length: count }, (_, i) => event(i, i / 1000, "sent")),
      ...Array.from({ length: count }, (_, i) => event(i, 40 + i / 1000, "received")),
    ];
    const messages = await read(events, 80);
    expect(messages.deliveries.count).toBe(count);
    expect(messages.deliveries.at(12_345)).toEqual({
      message: 12_345,
      fromS: 12.345,
      toS: 52.345,
      outcome: "received",
      isCopy: false,
    });
    expect(messages.bodies[29_999]).toBe('{"type":"gossip","value":29999}');
  });

  test("searches messages by node, type and body, ignoring case", async () => {
    const messages = await read([
      event(0, 1, "sent", { type: "read_ok", value: "Straße" }),
      event(1, 1, "sent", { type: "gossip" }),
    ]);
    expect(search(messages, " ")).toBeUndefined();
    expect([...search(messages, "N0 straße")!]).toEqual([1, 0]);
    expect([...search(messages, "gossip")!]).toEqual([0, 1]);
    expect([...search(messages, "n0 n1")!]).toEqual([1, 1]);
  });

  test("a search that starts with = matches exact values and ignores message IDs", async () => {
    const bodies: Json[] = [
      { type: "broadcast", message: 10, msg_id: 3 },
      { type: "broadcast", message: 100, msg_id: 10 },
      { type: "broadcast_ok", in_reply_to: 10, msg_id: 4 },
      { type: "gossip", msg_id: 10, messages: [1, 10, { deep: "ten" }] },
      { type: "gossip", messages: ["10", "1,10,1", -10], "10": [null] },
      { type: "gossip", messages: [...Array.from({ length: 2000 }, () => 1), 10] },
      { type: "gossip", messages: [10, ...Array.from({ length: 2000 }, () => 1)] },
      { messages: "x".repeat(TEXT_MAX - 27), value: 1_234_567 },
      { type: "generate_ok", id: 2n ** 60n + 1n },
    ];
    expect(JSON.stringify(bodies[7]).slice(0, TEXT_MAX)).toMatch(/1234$/);
    const messages = await read(bodies.map((body, i) => event(i, 1, "sent", body)));
    const found = (query: string): number[] =>
      [...search(messages, query)!].flatMap((each, i) => (each === 1 ? [i] : []));
    // The truncated part of a long body is not searchable.
    expect(found("=10")).toEqual([0, 3, 6]);
    expect(found("=1")).toEqual([3, 5, 6]);
    expect(found('="10"')).toEqual([4]);
    expect(found('="1,10,1"')).toEqual([4]);
    expect(found("=ten")).toEqual([3]);
    expect(found("=null")).toEqual([4]);
    expect(found('=[1,10,{"deep":"ten"}]')).toEqual([3]);
    expect([found(`=${2n ** 60n + 1n}`), found(`=${2n ** 60n}`)]).toEqual([[8], []]);
    // Truncation appends the original length to a message body and may cut a number short (1234567
    // becomes 1234). The search must not match either artifact.
    expect(found("=1234")).toEqual([]);
    expect(found(`=${JSON.stringify(bodies[6]).length}`)).toEqual([]);
  });

  test("steps through messages in the order they were sent and wraps around at the end", async () => {
    const { deliveries } = await read([
      event(0, 1, "sent"),
      event(1, 2, "sent"),
      event(1, 3, "received"),
      event(0, 4, "received"),
    ]);
    const walk = (selected: number | undefined, by: 1 | -1): number =>
      deliveries.messages[stepThrough(deliveries, deliveries.within(0, 5), selected, 1.5, by)!]!;
    expect(walk(undefined, 1)).toBe(1);
    expect(walk(undefined, -1)).toBe(0);
    expect(walk(0, 1)).toBe(0);
    expect(stepThrough(deliveries, [], undefined, 0, 1)).toBeUndefined();
  });
});

describe("lanesOf", () => {
  const metadata = { endS: 1, nodes: ["n0", "n1"], services: ["lin-kv"], faults: [] };
  const names = ["c10", "n1", "lin-kv", "c9", "n0"];

  test("orders the lanes for each client mode: separate, shared and hidden", () => {
    expect(lanesOf(names, metadata, "separate").names).toEqual(["n0", "n1", "lin-kv", "c9", "c10"]);
    expect(lanesOf(names, metadata, "shared")).toEqual({
      names: ["n0", "n1", "lin-kv", "clients"],
      of: [3, 1, 2, 3, 0],
    });
    expect(lanesOf(names, metadata, "hidden").of).toEqual([-1, 1, 2, -1, 0]);
  });
});

describe("timelineOf", () => {
  test("reuses a timeline row once the client process occupying it has finished", () => {
    const { rows, bars } = timelineOf([row(0, 0, 10), row(1, 5, 10), row(2, 20, 30)], 1);
    expect(rows).toEqual([[0, 2], [1]]);
    expect(bars.map((bar) => bar.row)).toEqual([0, 1, 0]);
  });
});

describe("View", () => {
  test("zooms around an anchor point and clamps the visible range to the run's duration", () => {
    const view = new View(10);
    view.zoom(0.5, 1);
    expect([view.fromS, view.toS]).toEqual([5, 10]);
    view.pan(1);
    expect([view.fromS, view.toS]).toEqual([5, 10]);
    view.zoom(100);
    expect([view.fromS, view.toS]).toEqual([0, 10]);
    view.show(4, 4);
    expect(view.widthS).toBeGreaterThan(0);
  });

  test("places axis ticks at round values", () => {
    expect(ticks(0.3, 4.2, 5)).toEqual([1, 2, 3, 4]);
  });
});
