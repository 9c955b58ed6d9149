/**
 * Tests that the `exchange` checker accepts real robots and detects tampered messages.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { SecretMessage } from "../../../lab/invariants/checker.ts";
import { ExchangeModel } from "../../../lab/invariants/exchange.ts";
import { seededRandom } from "../../../lib/random.ts";
import { EXCHANGES } from "../../../robots/protocols/anti_entropy.ts";
import { violationMessages, setOf } from "./fixtures.ts";
import { TestCluster } from "./test_cluster.ts";

/**
 * The words are large so that they do not all fit in one update. Together, the 45,000-byte and
 * 45,084-byte words fill an update exactly.
 */
const WORDS = [40_000, 6, 50_000, 1, 0, 30_000, 20, 33_000, 90_113, 45_000, 45_084, 12].map(
  (length, index) => new Uint8Array(length).fill(index),
);

/**
 * A random cluster with a schedule of ticks, reordered deliveries, drops, duplicates and crashes.
 */
const anyCluster = fc.record({
  exchange: fc.constantFrom(...EXCHANGES),
  fanout: fc.integer({ min: 1, max: 3 }),
  shares: fc.array(fc.uniqueArray(fc.nat(WORDS.length - 1)), { minLength: 2, maxLength: 4 }),
  seed: fc.string({ maxLength: 4 }),
  actions: fc.array(fc.record({ kind: fc.nat(11), which: fc.nat(99) }), {
    minLength: 30,
    maxLength: 90,
    size: "max",
  }),
});

test("reports no violation for real robots under random faults", async () => {
  await fc.assert(
    fc.property(anyCluster, ({ exchange, fanout, shares, seed, actions }) => {
      const cluster = new TestCluster({ words: WORDS, exchange, fanout, shares });
      const checker = new ExchangeModel(cluster.truth);
      cluster.startAll([checker], seededRandom(seed));
      for (const { kind, which } of actions) cluster.act(kind, which);
      expect(violationMessages(checker)).toEqual([]);
    }),
    { numRuns: 500 },
  );
});

/** Ways to tamper with an outgoing message. */
const CHANGES: Record<string, (message: SecretMessage) => Partial<SecretMessage> | undefined> = {
  "suppressed message": () => undefined,
  "flipped request flag": ({ wantsUpdate }) => ({ wantsUpdate: !wantsUpdate }),
  "flipped offer flag": ({ offersUpdate }) => ({ offersUpdate: !offersUpdate }),
  "modified summary": ({ summary }) => ({
    summary: summary && setOf([...summary.values()].slice(1), WORDS.length),
  }),
  "modified update": ({ update }) => ({ update: update?.slice(1) }),
};

test.each(Object.entries(CHANGES))("detects every %s", async (_name, change) => {
  let changed = 0;
  const anyTarget = fc.integer({ min: 1, max: 3 });
  await fc.assert(
    fc.property(anyCluster, anyTarget, ({ exchange, fanout, shares, seed, actions }, target) => {
      const cluster = new TestCluster({ words: WORDS, exchange, fanout, shares });
      const checker = new ExchangeModel(cluster.truth);
      let candidates = 0;
      cluster.tamper = (message) => {
        const content = change(message);
        const other = content && { ...message, ...content };
        if (other !== undefined && contentOf(other) === contentOf(message)) return message;
        candidates += 1;
        return candidates === target ? other : message;
      };
      cluster.startAll([checker], seededRandom(seed));
      for (const { kind, which } of actions) cluster.act(kind, which);
      if (candidates >= target) changed += 1;
      expect(violationMessages(checker)).toHaveLength(candidates >= target ? 1 : 0);
    }),
    { numRuns: 200 },
  );
  expect(changed).toBeGreaterThan(100);
});

function contentOf({ wantsUpdate, offersUpdate, summary, update }: SecretMessage): string {
  return [wantsUpdate, offersUpdate, summary?.count, update?.length].join();
}
