/**
 * Tests the merkle strategy.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { type EntryId, entryId } from "../../../lib/entry_id.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { merkle } from "../../../crdt/reconcile/merkle.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { type ReceiveResult, STRATEGY_CODES } from "../../../crdt/reconcile/strategy.ts";
import { NARROW, testRangeHashStrategy, pairOf, setOf } from "../../support/narrowing.ts";
import { runExchange } from "../../support/sync_exchange.ts";

/**
 * An exchange takes seven network hops: the root hash, three levels of child hashes, the ID lists,
 * the request and the entries.
 */
testRangeHashStrategy(merkle, 7);

const ROOT = 3;
const HASHES = 4;
const IDS = 5;

function header(kind: number): ByteWriter {
  return new ByteWriter().fixed(STRATEGY_CODES.merkle, 1).fixed(kind, 1);
}

function stateOf(names: readonly string[]): Reconcilable {
  const set = new GSet();
  for (const name of names) set.add(name);
  return new Reconcilable(set);
}

/** Returns the entry ID that a GSet assigns to the element `name`. */
function idOf(name: string): EntryId {
  return entryId(new ByteWriter().text(name).finish());
}

/** Finds `count` names whose IDs satisfy `predicate`. */
function findNames(count: number, predicate: (id: EntryId) => boolean): string[] {
  const names: string[] = [];
  for (let i = 0; names.length < count; i++) if (predicate(idOf(`${i}`))) names.push(`${i}`);
  return names;
}

function repliesOf(result: ReceiveResult): readonly Uint8Array[] {
  if (result.kind === "refused") throw new Error(result.reason);
  return result.replies;
}

/** Appends 16 fake child hashes that do not match any real tree node. */
function appendFakeHashes(writer: ByteWriter): ByteWriter {
  return writer.raw(new Uint8Array(16 * 8).fill(7));
}

test("sends one message per tree level, even when many subtrees differ", () => {
  const [a, b] = pairOf({ both: 3000, a: 30, b: 30 });
  const limits = { messageBytesMax: 128 * 1024, burstMessagesMax: 16 };
  const stats = runExchange(merkle.createSession(a, limits), merkle.createSession(b, limits));
  expect(stats.messages).toBeLessThanOrEqual(stats.hops + 1);
});

test("sends an empty ID list to request an entire missing subtree", () => {
  const names = findNames(2000, () => true);
  const some = names.filter((name) => idOf(name).high >>> 28 !== 0xf);
  const a = stateOf(some);
  const b = stateOf(names);
  const one = merkle.createSession(a, NARROW);
  const other = merkle.createSession(b, NARROW);
  const [root] = one.begin(0);
  const hashesOfAll = repliesOf(other.receive(root!, 0))[0]!;
  const request = repliesOf(one.receive(hashesOfAll, 0));
  const prefix = 0xf0;
  const none = 0;
  expect(a.trie.depth).toBe(2);
  expect(request.map((message) => [...message])).toEqual([
    [STRATEGY_CODES.merkle, IDS, 1, prefix, none],
  ]);
  for (const entries of repliesOf(other.receive(request[0]!, 0))) one.receive(entries, 0);
  expect(a.index.digest).toEqual(b.index.digest);
});

test("subdivides a leaf bucket that holds more IDs than fit in one message", () => {
  // Simulate a malicious writer that fills one bucket with more IDs than a message can hold.
  const names = findNames(150, ({ high }) => high >>> 24 === 0xab);
  const a = stateOf(names.slice(0, 100));
  const b = stateOf(names.slice(50));
  const stats = runExchange(merkle.createSession(a, NARROW), merkle.createSession(b, NARROW));
  expect(stats.largestBytes).toBeLessThanOrEqual(NARROW.messageBytesMax);
  expect([a.index.count, b.index.count]).toEqual([150, 150]);
  expect(a.trie.depth).toBe(1);
});

describe("merkle message validation", () => {
  test.each([
    ["with an unknown kind", header(IDS + 1)],
    ["with a truncated hash", header(ROOT).fixed(1)],
    ["with an empty hash list", header(HASHES).fixed(0, 1)],
    ["with an empty list of ID nodes", header(IDS).fixed(0, 1)],
    [
      "with hashes below the deepest tree level",
      appendFakeHashes(header(HASHES).fixed(16, 1).raw(new Uint8Array(8))),
    ],
    ["with IDs below the last level", header(IDS).fixed(17, 1).raw(new Uint8Array(9)).number(0)],
    ["with nonzero prefix padding", appendFakeHashes(header(HASHES).fixed(1, 1).fixed(0x11, 1))],
    ["with a duplicate root", appendFakeHashes(appendFakeHashes(header(HASHES).fixed(0, 1)))],
    [
      "with unsorted prefixes",
      appendFakeHashes(appendFakeHashes(header(HASHES).fixed(2, 1).fixed(2, 1)).fixed(1, 1)),
    ],
    ["with only half of a node's child hashes", header(HASHES).fixed(0, 1).raw(new Uint8Array(64))],
    ["with duplicate IDs", header(IDS).fixed(0, 1).number(2).fixed(1).fixed(1).fixed(1).fixed(1)],
  ])("rejects a message %s", (_, writer) => {
    const state = setOf(["x", 100]);
    const result = merkle.createSession(state, NARROW).receive(writer.finish(), 0);
    expect(result).toEqual({ kind: "refused", reason: "malformed" });
  });

  test("accepts well-formed ROOT, HASHES and IDS messages", () => {
    const state = setOf(["x", 100]);
    const valid = [
      header(ROOT).fixed(1).fixed(2),
      appendFakeHashes(header(HASHES).fixed(0, 1)),
      appendFakeHashes(header(HASHES).fixed(1, 1).fixed(0x10, 1)),
      appendFakeHashes(appendFakeHashes(header(HASHES).fixed(2, 1).fixed(1, 1)).fixed(2, 1)),
      appendFakeHashes(header(HASHES).fixed(15, 1).raw(new Uint8Array(8))),
      header(IDS).fixed(16, 1).raw(new Uint8Array(8)).number(1).fixed(0, 1),
      header(IDS).fixed(0, 1).number(2).fixed(1).fixed(1).fixed(1).fixed(2),
    ];
    for (const writer of valid) {
      expect(merkle.createSession(state, NARROW).receive(writer.finish(), 0).kind).toBe("accepted");
    }
  });
});
