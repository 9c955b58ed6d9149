/**
 * Tests all checkers together against real robots: correct runs pass and broken runs fail.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { secretCheckers } from "../../../lab/invariants/checkers.ts";
import { CheckerSet } from "../../../lab/invariants/checker_set.ts";
import { seededRandom } from "../../../lib/random.ts";
import { EXCHANGES } from "../../../robots/protocols/anti_entropy.ts";
import { entriesOf, violationMessages, messageFrom, wordAt } from "./fixtures.ts";
import { TestCluster, type TestClusterOptions } from "./test_cluster.ts";

const GOSSIP_MS = 10;

function indexes(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

/**
 * Returns the initial words of three robots. The three sets overlap and together cover the secret.
 * If `withComplete` is true, a fourth robot with the whole secret is added.
 */
function shares(words: number, withComplete = false): number[][] {
  const three = [0, 1, 2].map((robot) =>
    indexes(words).filter((word) => word % 3 === robot || word % 5 === robot),
  );
  return withComplete ? [...three, indexes(words)] : three;
}

function createLayout(count: number, of: number[][]) {
  return { words: indexes(count).map(wordAt), shares: of };
}

/**
 * Initial word assignments to test. Words are tracked in bitsets, so the cases cover one 32-bit
 * block, several blocks, and a difference in the last block only.
 */
const LAYOUTS = [
  createLayout(12, shares(12)),
  createLayout(12, shares(12, true)),
  createLayout(100, shares(100)),
  createLayout(100, shares(100, true)),
  createLayout(
    100,
    [70, 80, 99].map((missing) => indexes(100).filter((word) => word !== missing)),
  ),
];

/** Starts a cluster (three robots by default) with all checkers attached. */
function setup(options: Partial<TestClusterOptions> = {}) {
  const cluster = new TestCluster({ ...LAYOUTS[0]!, ...options });
  const { all, honesty } = secretCheckers(cluster.truth);
  const checkers = new CheckerSet(all);
  cluster.startAll([checkers], seededRandom("7"));
  /** Ticks every robot once and delivers all messages. */
  const round = () => {
    cluster.nowMs += GOSSIP_MS;
    for (const { index } of cluster.members) cluster.tick(index);
    cluster.settle();
  };
  const rounds = (count: number) => {
    for (let i = 0; i < count; i++) round();
  };
  return { cluster, checkers, honesty, rounds };
}

/** Makes the first robot take the winner key and write the output file. */
function write({ cluster, checkers }: ReturnType<typeof setup>) {
  const winner = cluster.members[0]!;
  checkers.claimed(winner, "won", cluster.nowMs);
  checkers.wrote(winner, winner.replica.read(), cluster.nowMs);
}

test("reports no violation for a run with crashes, a rejected message and a lost winner key", () => {
  const run = setup();
  const { cluster, checkers, honesty, rounds } = run;
  const [a, b, c] = cluster.members;
  rounds(2);
  cluster.crash(1);
  rounds(0);
  cluster.start(1);
  checkers.refused(b!, cluster.nowMs);
  rounds(20);
  write(run);
  checkers.claimed(b!, "lost", cluster.nowMs);
  checkers.storeForgot(cluster.nowMs);
  checkers.claimed(a!, "won", cluster.nowMs);
  cluster.crash(0);
  cluster.start(0);
  checkers.healed(cluster.nowMs);
  rounds(20);
  checkers.claimed(a!, "resumed", cluster.nowMs);
  checkers.claimed(c!, "lost", cluster.nowMs);
  checkers.wrote(a!, a!.replica.read(), cluster.nowMs);
  checkers.ended(cluster.members, cluster.nowMs);
  expect(checkers.violations).toEqual([]);
  expect(checkers.failed).toBe(false);
  expect(honesty).toMatchObject({ doneCount: 4 });
});

test("reports no violation for real robots under random faults", async () => {
  // Keep crashes and clock jumps rare, so that robots can finish.
  const anyKind = fc.oneof(
    { weight: 40, arbitrary: fc.nat(8) },
    { weight: 1, arbitrary: fc.constantFrom(9, 10, 11) },
  );
  const anyRun = fc.record({
    exchange: fc.constantFrom(...EXCHANGES),
    fanout: fc.integer({ min: 1, max: 3 }),
    quietMs: fc.nat(200),
    layout: fc.constantFrom(...LAYOUTS),
    actions: fc.array(fc.record({ kind: anyKind, which: fc.nat(99) }), {
      size: "max",
      maxLength: 400,
    }),
  });
  let done = 0;
  await fc.assert(
    fc.property(anyRun, ({ actions, layout, ...options }) => {
      const { cluster, checkers, honesty } = setup({ ...layout, ...options });
      for (const { kind, which } of actions) cluster.act(kind, which);
      expect(checkers.violations).toEqual([]);
      done += honesty.doneCount;
    }),
    { numRuns: 200 },
  );
  // Ensure that enough robots reported done for the test to cover that code path.
  expect(done).toBeGreaterThan(50);
});

/** For each checker, an action that violates its invariant. */
const VIOLATIONS: Record<string, (run: ReturnType<typeof setup>) => void> = {
  monotone: ({ cluster }) => {
    cluster.members[1]!.replica.merge(entriesOf(0), messageFrom(0));
  },
  immutable: ({ cluster, checkers }) =>
    checkers.generationEnded(cluster.members[1]!, true, cluster.nowMs),
  exchange: ({ cluster }) => (cluster.tamper = () => undefined),
  lamport_order: ({ cluster }) => (cluster.tamper = (message) => ({ ...message, lamport: 1 })),
  message_ids: ({ cluster }) =>
    (cluster.tamper = (message) => ({ ...message, seq: message.seq + 1 })),
  premature_winner: ({ cluster, checkers }) => checkers.claimed(cluster.members[1]!, "lost", 0),
  single_winner: ({ cluster, checkers }) =>
    checkers.wrote(cluster.members[1]!, new Uint8Array(), 0),
  right_file: ({ cluster, checkers }) => checkers.wrote(cluster.members[1]!, new Uint8Array(), 0),
  no_lost_word: ({ cluster, checkers }) => {
    checkers.forgot(1, 0);
    cluster.crash(1);
  },
  bounded_inbox: ({ checkers }) => checkers.queued(1, 1001, 0),
  supervision: ({ checkers }) => checkers.ended([], 0),
  quiescence_honesty: ({ cluster, checkers }) => checkers.done(cluster.members[1]!, 0),
  convergence: ({ checkers }) => checkers.ended([], 0),
};

test("every checker has a test case that violates its invariant", () => {
  const { all } = secretCheckers(setup().cluster.truth);
  expect(all.map(({ name }) => name).toSorted()).toEqual(Object.keys(VIOLATIONS).toSorted());
});

test.each(Object.entries(VIOLATIONS))(
  "the %s checker detects a violation of its invariant",
  (name, violate) => {
    const run = setup();
    expect(run.checkers.failed).toBe(false);
    violate(run);
    run.rounds(2);
    if (name === "supervision" || name === "convergence") run.cluster.crash(1);
    run.checkers.ended(run.cluster.members.slice(0, 1), run.cluster.nowMs);
    expect(run.checkers.failed).toBe(true);
    expect(run.checkers.violations.map(({ checker }) => checker)).toContain(name);
    expect(violationMessages(run.checkers).join()).not.toMatch(/undefined|NaN|object/);
  },
);
