/**
 * Tests that merging into a `SecretReplica` is monotonic, idempotent, commutative and atomic.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Bitset } from "../../../robots/secret/bitset.ts";
import { robotId } from "../../../lib/ids.ts";
import { InvariantViolation } from "../../../robots/engine/replica.ts";
import { encodeUpdate } from "../../../robots/secret/codec.ts";
import {
  SecretReplica,
  type SecretUpdate,
  type Word,
  UPDATE_BYTES_MAX,
} from "../../../robots/secret/secret_replica.ts";

const ROBOT = robotId("r1");
const SOURCE = { from: robotId("r2"), generation: 3, seq: 4 };
const WORD_COUNT = 24;

/** Returns the secret's word at `index`. */
function word(index: number): { index: number; value: Uint8Array } {
  return { index, value: Buffer.from(`word${index} `.repeat(1 + (index % 3))) };
}

function updateOf(indexes: Iterable<number>): SecretUpdate {
  return [...new Set(indexes)].sort((a, b) => a - b).map(word);
}

function replicaOf(indexes: Iterable<number>, words = WORD_COUNT): SecretReplica {
  const replica = new SecretReplica(ROBOT, words);
  replica.merge(updateOf(indexes), SOURCE);
  return replica;
}

/** Serializes the observable state of a replica. */
function stateOf(replica: SecretReplica): string {
  const all = replica.missing(new Bitset(WORD_COUNT)) ?? [];
  return JSON.stringify({
    read: Buffer.from(replica.read()).toString("hex"),
    words: Buffer.from(encodeUpdate(all)).toString("hex"),
    known: [...replica.summarize().values()],
    progress: replica.progress(),
  });
}

const indexes = fc.uniqueArray(fc.nat(WORD_COUNT - 1));
const updates = fc.array(indexes, { maxLength: 8 });

test("reaches the same state regardless of update order and duplication", async () => {
  /** Two random delivery orders, each containing every update at least once. */
  const histories = updates.chain((list) => {
    const all = list.map((_, i) => i);
    const repeats = fc.array(fc.nat(Math.max(0, list.length - 1)), {
      maxLength: list.length === 0 ? 0 : 8,
    });
    const order = repeats.chain((again) => {
      const deliveries = [...all, ...again];
      return fc.shuffledSubarray(deliveries, { minLength: deliveries.length });
    });
    return fc.record({ list: fc.constant(list), one: order, other: order });
  });
  await fc.assert(
    fc.property(histories, ({ list, one, other }) => {
      const [a, b] = [one, other].map((order) => {
        const replica = new SecretReplica(ROBOT, WORD_COUNT);
        for (const i of order) replica.merge(updateOf(list[i]!), SOURCE);
        return replica;
      });
      expect(stateOf(a!)).toBe(stateOf(b!));
      const union = [...new Set(list.flat())].sort((x, y) => x - y);
      expect(Buffer.from(a!.read())).toEqual(Buffer.concat(union.map((i) => word(i).value)));
    }),
  );
});

test("reaches the same state from direct and relayed updates", async () => {
  await fc.assert(
    fc.property(fc.array(indexes, { minLength: 1, maxLength: 5 }), fc.nat(), (shares, rotation) => {
      const relays = shares.map((share) => replicaOf(share));
      const order = relays.map((_, i) => relays[(i + rotation) % relays.length]!);
      const last = new SecretReplica(ROBOT, WORD_COUNT);
      let before: SecretReplica | undefined;
      for (const relay of [...order, last]) {
        const update = before?.missing(relay.summarize());
        if (update !== undefined) relay.merge(update, SOURCE);
        before = relay;
      }
      expect(stateOf(last)).toBe(stateOf(replicaOf(shares.flat())));
    }),
  );
});

test("never loses a known word of the secret during a merge", async () => {
  await fc.assert(
    fc.property(updates, (list) => {
      const replica = new SecretReplica(ROBOT, WORD_COUNT);
      let before: number[] = [];
      for (const update of list) {
        const outcome = replica.merge(updateOf(update), SOURCE);
        const now = [...replica.summarize().values()];
        expect(now).toEqual(expect.arrayContaining(before));
        const added = now.length - before.length;
        expect(outcome).toEqual(added > 0 ? { kind: "applied", items: added } : { kind: "known" });
        expect(replica.progress()).toEqual({ known: now.length, total: WORD_COUNT });
        before = now;
      }
    }),
  );
});

test("returns 'known' for a repeated update and leaves the state unchanged", async () => {
  await fc.assert(
    fc.property(indexes, indexes, (first, second) => {
      const replica = replicaOf(first);
      replica.merge(updateOf(second), SOURCE);
      const before = stateOf(replica);
      expect(replica.merge(updateOf(second), SOURCE)).toEqual({ kind: "known" });
      expect(stateOf(replica)).toBe(before);
    }),
  );
});

test("throws a detailed error on a conflicting update and leaves the state unchanged", async () => {
  const conflicts = fc
    .tuple(
      fc.uniqueArray(fc.nat(WORD_COUNT - 1), { minLength: 1 }),
      indexes,
      fc.uint8Array({ maxLength: 9 }),
    )
    .chain(([known, others, forged]) =>
      fc.record({
        known: fc.constant(known),
        others: fc.constant(others),
        forged: fc.constant(forged),
        culprit: fc.constantFrom(...known),
      }),
    );
  await fc.assert(
    fc.property(conflicts, ({ known, others, forged, culprit }) => {
      fc.pre(Buffer.compare(forged, word(culprit).value) !== 0);
      const replica = replicaOf(known);
      const before = stateOf(replica);
      const update = updateOf([...others, culprit]).map((item) =>
        item.index === culprit ? { index: culprit, value: forged } : item,
      );
      const violation = captureViolation(() => replica.merge(update, SOURCE));
      expect(stateOf(replica)).toBe(before);
      const { knownValue, givenValue, ...rest } = violation.evidence;
      expect(rest).toEqual({
        what: "a word must never change",
        robot: ROBOT,
        index: culprit,
        messageId: "r2-3-4",
      });
      expect(Buffer.from(knownValue)).toEqual(word(culprit).value);
      expect(Buffer.from(givenValue)).toEqual(Buffer.from(forged));
    }),
  );
});

test("rejects the whole update if its last item conflicts with a known word", () => {
  const replica = replicaOf([WORD_COUNT - 1]);
  const before = stateOf(replica);
  const update = [
    ...updateOf(Array(WORD_COUNT - 1).keys()),
    { index: WORD_COUNT - 1, value: Buffer.from("?") },
  ];
  captureViolation(() => replica.merge(update, SOURCE));
  expect(stateOf(replica)).toBe(before);
  expect(replica.progress().known).toBe(1);
});

test("reports a conflict when a known word of the secret arrives truncated or extended", () => {
  const replica = replicaOf([0]);
  const value = word(0).value;
  for (const given of [value.subarray(0, -1), Buffer.concat([value, Buffer.from("x")])]) {
    const violation = captureViolation(() => replica.merge([{ index: 0, value: given }], SOURCE));
    expect(Buffer.from(violation.evidence.givenValue)).toEqual(given);
  }
});

test("copies received words out of the message buffer", () => {
  const replica = new SecretReplica(ROBOT, 1);
  const message = Buffer.from("..hello..");
  replica.merge([{ index: 0, value: message.subarray(2, 7) }], SOURCE);
  message.fill(0);
  expect(Buffer.from(replica.read()).toString()).toBe("hello");
});

test("shares words between in-process replicas without copying", () => {
  const words = updateOf([1, 2]).map((each) => ({ ...each, value: new Uint8Array(each.value) }));
  const sender = replicaOf([]);
  const receiver = replicaOf([]);
  sender.merge(words, SOURCE);
  receiver.merge(sender.missing(receiver.summarize())!, SOURCE);
  const forwarded = receiver.missing(new Bitset(WORD_COUNT))!;
  expect(forwarded).toHaveLength(2);
  for (const [i, each] of forwarded.entries()) expect(each).toBe(words[i]);
});

test("replicas that share storage behave like independent replicas", async () => {
  const anyMerges = fc.array(fc.tuple(fc.nat(2), fc.nat(5), fc.constantFrom("true", "forged")), {
    maxLength: 30,
  });
  await fc.assert(
    fc.property(anyMerges, (merges) => {
      const common: (Word | undefined)[] = [];
      const sharing = [0, 1, 2].map(() => new SecretReplica(ROBOT, WORD_COUNT, common));
      const alone = [0, 1, 2].map(() => new SecretReplica(ROBOT, WORD_COUNT));
      for (const [to, index, text] of merges) {
        const update = [{ index, value: Buffer.from(text) }];
        const results = [sharing, alone].map((replicas) => {
          try {
            return replicas[to]!.merge(update, SOURCE);
          } catch (error) {
            return (error as InvariantViolation).evidence;
          }
        });
        expect(results[0]).toEqual(results[1]);
        expect(sharing.map(stateOf)).toEqual(alone.map(stateOf));
      }
    }),
  );
});

test("replicas with shared storage store each word only once", () => {
  const common: (Word | undefined)[] = [];
  const a = new SecretReplica(ROBOT, 1, common);
  const b = new SecretReplica(ROBOT, 1, common);
  for (const replica of [a, b]) {
    const message = Buffer.from("..hello..");
    replica.merge([{ index: 0, value: message.subarray(2, 7) }], SOURCE);
    message.fill(0);
  }
  expect(b.word(0)).toBe(a.word(0));
  expect(Buffer.from(b.read()).toString()).toBe("hello");
});

test("summarize() returns a snapshot and `known` is a live view", async () => {
  await fc.assert(
    fc.property(updates, (list) => {
      const replica = replicaOf([]);
      const { known } = replica;
      const snapshots: { summary: Bitset; words: number[] }[] = [];
      for (const update of list) {
        replica.merge(updateOf(update), SOURCE);
        snapshots.push({ summary: replica.summarize(), words: [...known.values()] });
        for (const { summary, words } of snapshots) expect([...summary.values()]).toEqual(words);
      }
      expect([...known.values()]).toEqual([...new Set(list.flat())].sort((a, b) => a - b));
    }),
  );
});

test("word(i) returns the word at index i, or undefined if that word is missing", async () => {
  await fc.assert(
    fc.property(indexes, (some) => {
      const replica = replicaOf(some);
      for (let index = 0; index < WORD_COUNT + 2; index++) {
        const given = replica.word(index);
        const expected = some.includes(index) ? Buffer.from(word(index).value) : undefined;
        expect(given && Buffer.from(given)).toEqual(expected);
      }
    }),
  );
});

test("detects missing words of the secret and converges after a two-way exchange", async () => {
  await fc.assert(
    fc.property(indexes, indexes, (left, right) => {
      const a = replicaOf(left);
      const b = replicaOf(right);
      const missingIndexes = left.filter((index) => !right.includes(index)).sort((x, y) => x - y);
      const missing = a.missing(b.summarize());
      expect((missing ?? []).map(({ index }) => index)).toEqual(missingIndexes);
      expect(b.lacks(a.summarize())).toBe(missing !== undefined);
      expect(missing === undefined).toBe(missingIndexes.length === 0);
      if (missing !== undefined) b.merge(missing, SOURCE);
      const back = b.missing(a.summarize());
      if (back !== undefined) a.merge(back, SOURCE);
      expect(stateOf(a)).toBe(stateOf(b));
    }),
  );
});

test("keeps updates within UPDATE_BYTES_MAX for any number and size of words", async () => {
  const lengths = fc.oneof(
    fc.array(fc.nat(8), { minLength: 5000, maxLength: 9000 }),
    fc.array(fc.nat(4096), { minLength: 1, maxLength: 200 }),
    fc.array(fc.nat(65_536), { minLength: 1, maxLength: 6 }),
  );
  await fc.assert(
    fc.property(lengths, (sizes) => {
      const replica = new SecretReplica(ROBOT, sizes.length);
      replica.merge(
        sizes.map((size, index) => ({ index, value: new Uint8Array(size) })),
        SOURCE,
      );
      const peer = new SecretReplica(ROBOT, sizes.length);
      for (let rounds = 0; peer.lacks(replica.summarize()); rounds++) {
        expect(rounds, "rounds without progress").toBeLessThan(sizes.length);
        const update = replica.missing(peer.summarize())!;
        expect(update.length).toBeGreaterThan(0);
        expect(encodeUpdate(update).length).toBeLessThanOrEqual(UPDATE_BYTES_MAX);
        expect(peer.merge(update, SOURCE)).toEqual({ kind: "applied", items: update.length });
      }
      expect(replica.missing(peer.summarize())).toBeUndefined();
    }),
    { numRuns: 20 },
  );
});

test("keeps an update of one-byte words within UPDATE_BYTES_MAX", () => {
  const words = 60_000;
  const replica = new SecretReplica(ROBOT, words);
  const all = Array.from({ length: words }, (_, index) => ({ index, value: Uint8Array.of(1) }));
  replica.merge(all, SOURCE);
  const update = replica.missing(new Bitset(words))!;
  expect(update.length).toBeGreaterThan(1000);
  expect(encodeUpdate(update).length).toBeLessThanOrEqual(UPDATE_BYTES_MAX);
});

test("suspend() throws if shared storage holds a different value for a word", () => {
  const common: Word[] = [];
  const one = new SecretReplica(ROBOT, 2, common);
  const other = new SecretReplica(ROBOT, 2, common);
  one.merge([{ index: 0, value: Uint8Array.of(1) }], SOURCE);
  other.merge([{ index: 0, value: Uint8Array.of(2) }], SOURCE);
  const memory = new Int32Array(1);
  one.suspend(memory, 0);
  expect(memory[0]).toBe(1);
  expect(() => other.suspend(memory, 0)).toThrow("cannot save the map as a bitmap");
});

/** Returns the `InvariantViolation` that `act` is expected to throw. */
function captureViolation(act: () => unknown): InvariantViolation {
  try {
    act();
  } catch (error) {
    if (error instanceof InvariantViolation) return error;
    throw error;
  }
  throw new Error("expected an InvariantViolation");
}
