/**
 * Tests that totally available transactions have no dirty reads, fractured reads or cycles despite
 * network faults and clock skew.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { robotId } from "../../../lib/ids.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { GossipReplica } from "../../../crdt/gossip/gossip_replica.ts";
import txnNode from "../../../apps/glomers/txn/read_committed.ts";
import { type TxnStep, parseTransaction, TxnReplica } from "../../../apps/glomers/txn/replica.ts";
import {
  BAD_LINKS,
  KILLS_AND_PAUSES,
  nodes,
  PARTITIONS,
  type Plan,
  trial,
} from "../../workbench/maelstrom/parts/trial.ts";
import { NodeHarness } from "../../workbench/node/fixture.ts";
import { seeds } from "../../support/runs.ts";

const SEEDS = seeds(1, 4);

function valuesOf(operations: readonly TxnStep[]): unknown[] {
  return operations.map(([, , value]) => value);
}

describe("TxnReplica", () => {
  it("lets a transaction read both committed values and its own writes", () => {
    const replica = new TxnReplica("a");
    replica.execute([["w", 1, 10]], 0);
    const results = replica.execute(
      [
        ["r", 1, null],
        ["w", 1, 11],
        ["r", 1, null],
        ["w", 1, 12],
        ["r", 1, null],
        ["r", 2, null],
      ],
      0,
    );
    expect(valuesOf(results)).toEqual([10, 11, 11, 12, 12, null]);
    expect(valuesOf(replica.execute([["r", 1, null]], 0))).toEqual([12]);
  });

  it("distinguishes keys and values of different JSON types", () => {
    const replica = new TxnReplica("a");
    const pairs: [unknown, unknown][] = [
      [1, "one"],
      ["1", 1],
      [null, { a: [1] }],
      [[1], null],
      ["ä", "ö"],
    ];
    replica.execute(
      pairs.map(([key, value]): TxnStep => ["w", key, value]),
      0,
    );
    const read = replica.execute(
      pairs.map(([key]): TxnStep => ["r", key, null]),
      0,
    );
    expect(valuesOf(read)).toEqual(pairs.map(([, value]) => value));
  });

  it("stores nothing for a read-only transaction", () => {
    const replica = new TxnReplica("a");
    replica.execute([["r", 1, null]], 0);
    replica.execute([], 0);
    expect(replica.registers.size).toBe(0);
  });

  it("parseTransaction() rejects anything but an array of read and write operations", () => {
    expect(parseTransaction([["r", 1, null]])).toEqual([["r", 1, null]]);
    for (const txn of [undefined, {}, [1], [["r", 1]], [["append", 1, 2]], [["w", 1, 2, 3]]]) {
      expect(parseTransaction(txn)).toBeUndefined();
    }
  });
});

const NAMES = ["n0", "n1", "n2"].map(robotId);

/** Creates three replicas with their gossip state. */
function createReplicas() {
  return NAMES.map((name) => {
    const replica = new TxnReplica(name);
    return { name, replica, gossip: new GossipReplica(replica.registers) };
  });
}

describe("transaction replication", () => {
  // Each transaction writes the same new value to x and y, and sometimes to a unique key.
  it("transactions become visible atomically and replicas converge", async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const random = seededRandom(String(seed));
        const all = createReplicas();
        const inFlight: { to: number; from: number; message: Uint8Array }[] = [];
        const send = (from: number, to: number, messages: readonly Uint8Array[]): void => {
          for (const message of messages) {
            if (random() < 0.2) continue;
            inFlight.push({ to, from, message });
            if (random() < 0.2) inFlight.push({ to, from, message });
          }
        };
        for (let step = 1; step <= 150; step++) {
          const at = randomBelow(random, all.length);
          const { replica, gossip } = all[at]!;
          // Clocks jump arbitrarily.
          const nowMs = 1000 * randomBelow(random, 10);
          const roll = random();
          if (roll < 0.4) {
            const writes: TxnStep[] = [
              ["w", "x", step],
              ["w", "y", step],
            ];
            // Vary the write order. If each write had its own timestamp, x and y could end up with
            // values from different transactions.
            if (random() < 0.5) writes.reverse();
            replica.execute(random() < 0.5 ? writes : [...writes, ["w", `z${step}`, step]], nowMs);
          } else if (roll < 0.6) {
            if (gossip.pushNext()) {
              for (const to of all.keys()) {
                if (to !== at) send(at, to, gossip.begin(all[to]!.name, nowMs));
              }
            }
          } else if (roll < 0.7) {
            const to = (at + 1 + randomBelow(random, all.length - 1)) % all.length;
            gossip.syncNext(0);
            send(at, to, gossip.begin(all[to]!.name, nowMs));
          } else if (inFlight.length > 0) {
            const nth = randomBelow(random, inFlight.length);
            const [{ to, from, message }] = inFlight.splice(nth, 1) as [(typeof inFlight)[0]];
            const source = { from: all[from]!.name, generation: 1, seq: step };
            const merged = all[to]!.gossip.merge(message, source, nowMs);
            if ("replies" in merged) send(to, from, merged.replies ?? []);
            expect(merged.kind).not.toBe("refused");
          }
          const seen = valuesOf(
            replica.execute(
              [
                ["r", "x", null],
                ["r", "y", null],
              ],
              nowMs,
            ),
          );
          expect(seen[0]).toBe(seen[1]);
        }
        for (let round = 0; round < 3; round++) syncAll(all);
        const ends = all.map(({ replica }) => valuesOf(replica.execute([["r", "x", null]], 0))[0]);
        expect(new Set(ends).size).toBe(1);
      }),
      { numRuns: 30 },
    );
  });

  it("orders a write after all locally known writes despite clock skew", async () => {
    await fc.assert(
      fc.property(fc.nat(100_000), fc.nat(50_000), (firstMs, laterMs) => {
        const [a, b] = createReplicas() as [
          ReturnType<typeof createReplicas>[0],
          ReturnType<typeof createReplicas>[0],
        ];
        a.replica.execute([["w", 1, "first"]], firstMs);
        a.gossip.pushNext();
        for (const message of a.gossip.begin(b.name, 0)) {
          b.gossip.merge(message, { from: a.name, generation: 1, seq: 1 }, firstMs);
        }
        b.replica.execute(
          [
            ["r", 1, null],
            ["w", 1, "second"],
          ],
          laterMs,
        );
        syncAll([a, b]);
        for (const { replica } of [a, b]) {
          expect(valuesOf(replica.execute([["r", 1, null]], 0))).toEqual(["second"]);
        }
      }),
    );
  });

  it("discards overwritten transactions to bound memory use", () => {
    const replica = new TxnReplica("a");
    const gossip = new GossipReplica(replica.registers);
    const random = seededRandom("memory");
    for (let n = 0; n < 5000; n++) {
      const keys = [randomBelow(random, 50), randomBelow(random, 50)];
      replica.execute(
        keys.map((key): TxnStep => ["w", key, n]),
        n,
      );
    }
    expect(replica.registers.size).toBeLessThanOrEqual(50);
    expect(gossip.pendingCount).toBeLessThanOrEqual(50);
  });
});

describe("txnNode", () => {
  it("orders writes correctly between nodes started hours apart", async () => {
    const early = startNode("n1", 8 * 3600_000);
    const late = startNode("n2", 0);
    expect(transact(early, [["w", 1, "early"]])).toEqual([["w", 1, "early"]]);
    await exchange(early, late);
    expect(transact(late, [["r", 1, null]])).toEqual([["r", 1, "early"]]);
    // The later write wins even though its transaction does not read the key.
    expect(transact(late, [["w", 1, "late"]])).toEqual([["w", 1, "late"]]);
    await exchange(late, early);
    expect(transact(early, [["r", 1, null]])).toEqual([["r", 1, "late"]]);
    expect([...early.logged, ...late.logged]).toEqual([]);
  });

  it("resolves concurrent writes using the shared cluster clock", async () => {
    const early = startNode("n1", 8 * 3600_000);
    const late = startNode("n2", 0);
    await exchange(early, late);
    transact(early, [["w", 1, "early"]]);
    await late.advance(1000);
    transact(late, [["w", 1, "late"]]);
    await exchange(late, early);
    await exchange(early, late);
    for (const node of [early, late]) {
      expect(transact(node, [["r", 1, null]])).toEqual([["r", 1, "late"]]);
    }
  });

  it("replicates writes from a node that restarted with empty state", async () => {
    const other = startNode("n2", 0);
    for (const [generation, randomValue] of [0.1, 0.2, 0.3].entries()) {
      const node = startNode("n1", 1000 * generation, randomValue);
      transact(node, [["w", 1, generation]]);
      await exchange(node, other);
      expect(transact(other, [["r", 1, null]])).toEqual([["r", 1, generation]]);
    }
    expect(other.logged).toEqual([]);
  });

  it("rejects a malformed transaction without crashing", () => {
    const node = startNode("n1", 0);
    node.receive({ type: "txn", msg_id: 1, txn: [["append", 1, 2]] });
    expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    expect(node.errors).toEqual([]);
  });
});

describe("transaction workloads", () => {
  const fast: Partial<Plan> = { rate: 1000, availability: "total", concurrency: 4 };
  const cases: readonly (readonly [file: string, label: string, plan: Partial<Plan>])[] = [
    [
      "txn/single",
      "strict serializability on one node at a high rate",
      {
        ...fast,
        nodes: nodes(1),
        concurrency: 2,
        consistencyModels: ["strict-serializable"],
      },
    ],
    [
      "txn/read_uncommitted",
      "at a high rate under partitions",
      {
        ...fast,
        ...PARTITIONS,
        nodes: nodes(2),
        consistencyModels: ["read-uncommitted"],
      },
    ],
    [
      "txn/read_committed",
      "at a high rate under partitions",
      {
        ...fast,
        ...PARTITIONS,
        nodes: nodes(2),
        consistencyModels: ["read-committed"],
      },
    ],
    [
      "txn/read_committed",
      "under network faults and pauses",
      {
        ...BAD_LINKS,
        rate: 500,
        nemesis: { faults: ["partition", "one-way", "pause"], intervalMs: 500 },
        consistencyModels: ["read-committed"],
      },
    ],
    [
      "txn/read_committed",
      "when nodes are killed",
      {
        ...KILLS_AND_PAUSES,
        consistencyModels: ["read-committed"],
      },
    ],
  ];

  it.each(cases)("%s passes %s", async (file, _, plan) => {
    for (const seed of SEEDS) {
      const { outcome } = await trial(`../../../apps/glomers/${file}`, {
        workload: "txn-rw-register",
        ...plan,
        seed,
      });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
      expect(outcome.valid).toBe(true);
    }
  });

  it("uses fewer than 0.1 messages per transaction", async () => {
    const { outcome } = await trial("../../../apps/glomers/txn/read_committed", {
      workload: "txn-rw-register",
      ...fast,
      nodes: nodes(2),
      timeLimitMs: 10_000,
      consistencyModels: ["read-committed"],
    });
    expect(outcome.problems).toEqual([]);
    expect(outcome.net.servers.msgCount / outcome.stats.count).toBeLessThan(0.1);
  });
});

/** Syncs every pair of replicas over a reliable network. */
function syncAll(all: ReturnType<typeof createReplicas>): void {
  for (const [i, a] of all.entries()) {
    for (const b of all.slice(i + 1)) {
      a.gossip.syncNext(0);
      let to = b;
      let from = a;
      let waiting = a.gossip.begin(b.name, 0);
      for (let turns = 0; turns < 20 && waiting.length > 0; turns++) {
        const replies: Uint8Array[] = [];
        for (const message of waiting) {
          const source = { from: from.name, generation: 1, seq: 1 };
          const merged = to.gossip.merge(message, source, 100_000);
          if ("replies" in merged) replies.push(...(merged.replies ?? []));
        }
        [to, from, waiting] = [from, to, replies];
      }
    }
  }
}

function startNode(id: string, nowMs: number, randomValue = 0): NodeHarness {
  const node = new NodeHarness(txnNode, { random: randomValue });
  node.nowMs = nowMs;
  node.receive({ type: "init", msg_id: 1, node_id: id, node_ids: ["n1", "n2"] }, "c0");
  node.bodies();
  return node;
}

function transact(node: NodeHarness, txn: readonly TxnStep[]): unknown {
  node.receive({ type: "txn", msg_id: 1, txn });
  return node.bodies().find(({ type }) => type === "txn_ok")?.["txn"];
}

/**
 * Advances the sender's clock past its push interval and delivers the resulting gossip to the
 * receiver.
 */
async function exchange(from: NodeHarness, to: NodeHarness): Promise<void> {
  await from.advance(60);
  for (const body of from.bodies()) if (body.type === "gossip") to.receive(body, from.node.id);
}
