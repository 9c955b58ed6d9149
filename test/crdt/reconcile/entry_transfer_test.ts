/** Tests the packing, limits and validation of entry transfers and requests. */
import { expect, test } from "vitest";
import { ByteReader } from "../../../lib/bytes.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import {
  entryMessages,
  receiveMessage,
  readEntries,
  refused,
  NO_REPLY,
  requestMessages,
} from "../../../crdt/reconcile/entry_transfer.ts";

const CODE = 7;

function setOf(...elements: string[]): Reconcilable {
  const set = new GSet();
  for (const element of elements) set.add(element);
  return new Reconcilable(set);
}

function many(count: number, length: number): Reconcilable {
  return setOf(...Array.from({ length: count }, (_, i) => String(i).padEnd(length, "x")));
}

function entriesIn(message: Uint8Array): number {
  return readEntries(new ByteReader(message.subarray(2))).length;
}

function slotsOf(state: Reconcilable): number[] {
  return Array.from({ length: state.index.slotsEnd }, (_, slot) => slot);
}

test("packs entries into as few messages as possible", () => {
  const state = many(100, 40);
  const limits = { messageBytesMax: 512, burstMessagesMax: 100 };
  const messages = entryMessages(state, CODE, slotsOf(state), limits);
  expect(messages.map(({ length }) => length).every((length) => length <= 512)).toBe(true);
  expect(messages.map(entriesIn).reduce((sum, each) => sum + each)).toBe(100);
  // Twelve 42-byte entries fit in a message; thirteen do not.
  expect(entriesIn(messages[0]!)).toBe(12);
  const other = setOf();
  for (const message of messages) {
    const result = receiveMessage(other, CODE, message, limits, 0, () => refused("malformed"));
    expect(result.kind).toBe("accepted");
  }
  expect(other.index.digest).toEqual(state.index.digest);
});

test("packs entries into at most burstMessagesMax messages", () => {
  const state = many(100, 40);
  const limits = { messageBytesMax: 512, burstMessagesMax: 3 };
  expect(entryMessages(state, CODE, slotsOf(state), limits).map(entriesIn)).toEqual([12, 12, 12]);
});

test("skips an oversized entry and sends the rest", () => {
  const state = setOf("a", "b".repeat(600), "c");
  const limits = { messageBytesMax: 512, burstMessagesMax: 3 };
  expect(entryMessages(state, CODE, slotsOf(state), limits).map(entriesIn)).toEqual([2]);
});

test("returns the matching entries when a peer requests them by truncated ID", () => {
  const state = many(300, 10);
  const limits = { messageBytesMax: 512, burstMessagesMax: 50 };
  const requested = slotsOf(state).filter((slot) => slot % 2 === 0);
  const requests = requestMessages(
    CODE,
    requested.map((slot) => state.index.low[slot]!),
    limits,
  );
  expect(requests).toHaveLength(2);
  const other = setOf();
  for (const request of requests) {
    const result = receiveMessage(state, CODE, request, limits, 0, () => refused("malformed"));
    if (result.kind === "refused") throw new Error(result.reason);
    for (const reply of result.replies) {
      receiveMessage(other, CODE, reply, limits, 0, () => refused("malformed"));
    }
  }
  expect([...other.entries.keys()]).toEqual(
    requested.map((slot) => state.index.keyAt(slot)!).sort((a, b) => (a < b ? -1 : 1)),
  );
});

test.each([
  ["an empty message", [], "malformed"],
  ["a message for another strategy", [6, 1, 0], "malformed"],
  ["a message without a kind", [7], "malformed"],
  ["an invalid message kind", [7, 0], "malformed"],
  ["an entry count that exceeds the input", [7, 1, 200, 1], "malformed"],
  ["trailing bytes after the last entry", [7, 1, 0, 0], "malformed"],
  ["a truncated request", [7, 2, 1, 0, 0], "malformed"],
  ["an oversized message", Array.from({ length: 600 }, () => 7), "oversized"],
] as const)("rejects %s", (_label, bytes, reason) => {
  const state = setOf("a");
  const limits = { messageBytesMax: 512, burstMessagesMax: 3 };
  const result = receiveMessage(state, CODE, Uint8Array.from(bytes), limits, 0, () => NO_REPLY);
  expect(result).toEqual({ kind: "refused", reason });
});
