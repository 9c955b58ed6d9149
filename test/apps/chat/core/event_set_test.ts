/** Tests that the event set accepts only genuine events, and that none can be hidden from a sync. */
import { expect, it } from "vitest";

import {
  type ChatEvent,
  DEPENDENCIES_MAX,
  type ChatMessage,
} from "../../../../apps/chat/core/event.ts";
import { encodeEntry, EventSet, HASH_BYTES } from "../../../../apps/chat/core/event_set.ts";
import { Identity, verifyEvent } from "../../../../apps/chat/core/identity.ts";
import { encodeRecord } from "../../../../apps/chat/core/record.ts";
import { Sha256RangeSession } from "../../../../apps/chat/replication/sha256_range_session.ts";
import { entryId } from "../../../../lib/entry_id.ts";
import { hexOf, stateDigest } from "../../../support/crdt_laws.ts";
import { generationName } from "../../../../lib/generation_name.ts";
import { Reconcilable } from "../../../../crdt/reconcile/reconcilable.ts";

const alice = Identity.create((count) => new Uint8Array(count).fill(1));
const mallory = Identity.create((count) => new Uint8Array(count).fill(2));
const HELLO = signed(alice);

function signed(by: Identity, fields: Partial<ChatMessage> = {}): ChatMessage {
  const author = generationName({ id: by.id, generation: 1 });
  const header = { author, seq: 1, seen: {}, orderMs: 1, wallMs: 1, signature: "" };
  return by.sign({ kind: "message", ...header, text: "hello", ...fields });
}

function setOf(events: readonly ChatEvent[]): EventSet {
  const set = new EventSet(() => {});
  for (const event of events) set.add(event);
  return set;
}

/**
 * Uses Gaussian elimination to find an odd number of the attacker's events whose IDs XOR to the ID
 * of `target`. The leading bit of each row tracks the parity.
 */
function cancelingEvents(target: ChatEvent): ChatEvent[] {
  const candidates = Array.from({ length: 100 }, (_, i) => signed(mallory, { seq: i + 1 }));
  const rows: { bits: bigint; subset: bigint }[] = [];
  for (const [i, event] of [...candidates, target].entries()) {
    let row = { bits: BigInt(`0x1${hexOf(entryId(encodeEntry(event)))}`), subset: 1n << BigInt(i) };
    for (const { bits, subset } of rows)
      if ((row.bits ^ bits) < row.bits)
        row = { bits: row.bits ^ bits, subset: row.subset ^ subset };
    rows.push(row);
  }
  return candidates.filter((_, i) => ((rows.at(-1)!.subset >> BigInt(i)) & 1n) === 1n);
}

const EXCESSIVE_HEADS = Object.fromEntries(
  Array.from({ length: DEPENDENCIES_MAX + 1 }, (_, generation) => [
    generationName({ id: alice.id, generation }),
    1,
  ]),
);

it.each<[string, Uint8Array]>([
  ["an altered text", encodeEntry({ ...HELLO, text: "goodbye" })],
  ["another key's signature", encodeEntry(mallory.sign(HELLO))],
  ["a respelled signature", encodeEntry({ ...HELLO, signature: `${HELLO.signature}==` })],
  [
    "another event's hash",
    Buffer.concat([encodeRecord(signed(mallory)), encodeEntry(HELLO).subarray(-HASH_BYTES)]),
  ],
  ["an invalid text", encodeEntry(signed(mallory, { text: "a\u202eb" }))],
  [
    "an invalid name",
    encodeEntry(mallory.sign({ ...signed(mallory, { text: "a#b" }), kind: "joined", name: "a#b" })),
  ],
  [
    "an overlong author",
    encodeEntry(signed(mallory, { author: `${mallory.id}.${"0".repeat(99)}` })),
  ],
  [
    "a sequence number that the journal cannot store",
    encodeEntry(signed(mallory, { seq: 2 ** 32 + 1 })),
  ],
  ["too many dependencies", encodeEntry(signed(mallory, { seen: EXCESSIVE_HEADS }))],
  ["a name binding", encodeEntry({ kind: "binding", name: "alice", id: mallory.id } as never)],
  ["invalid protobuf", new Uint8Array(99).fill(255)],
])("rejects an entry with %s and still accepts the genuine event once", (_, forged) => {
  const received: ChatEvent[] = [];
  const set = new EventSet((event) => received.push(event));
  const outcomes = [forged, encodeEntry(HELLO), encodeEntry(HELLO)].map((entry) => set.join(entry));
  expect(outcomes).toEqual(["malformed", "added", "known"]);
  expect(received).toEqual([HELLO]);
});

it("reconciles sets that an attacker has given the same size and XOR digest", () => {
  const events = [HELLO, ...cancelingEvents(HELLO)];
  const a = setOf(events.slice(0, events.length / 2));
  const b = setOf(events.slice(events.length / 2));
  expect([a.size, stateDigest(a)]).toEqual([b.size, stateDigest(b)]);
  const limits = { messageBytesMax: 32_768, burstMessagesMax: 16 };
  const sessions = [a, b].map((set) => new Sha256RangeSession(new Reconcilable(set), limits));
  for (let messages = sessions[0]!.begin(); messages.length > 0; sessions.reverse()) {
    const results = messages.map((message) => sessions[1]!.receive(message, 0));
    messages = results.flatMap((result) => (result.kind === "accepted" ? result.replies : []));
  }
  expect([a.size, b.size]).toEqual([events.length, events.length]);
});

it("restores an identity from its PEM private key", () => {
  const restored = Identity.from(alice.pem);
  expect(restored.id).toBe(alice.id);
  expect(verifyEvent(signed(restored))).toBe(true);
});
