/**
 * Tests Kafka on lin-kv: readers derive identical logs, and acknowledged records appear exactly
 * once despite lost responses and kills.
 */
import { describe, expect, it } from "vitest";

import { seededRandom } from "../../../../lib/random.ts";
import { Chain } from "../../../../apps/glomers/kafka/chain.ts";
import { ChainReplica, READ_AHEAD_MAX } from "../../../../apps/glomers/kafka/chain_replica.ts";
import type { KeyValue } from "../../../../workbench/node/node.ts";
import {
  BAD_LINKS,
  KILLS_AND_PAUSES,
  NO_MESSAGE_FAULTS,
  nodes,
  type Plan,
  trial,
} from "../../../workbench/maelstrom/parts/trial.ts";
import { nextTurn } from "../../../workbench/node/fixture.ts";
import { runs } from "../../../support/runs.ts";

describe("Chain", () => {
  it("assigns consecutive offsets and rejects commits of offsets that do not exist", () => {
    const chain = new Chain();
    const first = chain.apply({
      id: "1",
      records: [
        ["k", "a"],
        ["k", "b"],
        ["l", "c"],
      ],
      commits: [{ k: 1 }, { k: 2 }, { l: 0, k: 5 }],
    });
    expect(first).toEqual({ offsets: [0, 1, 0], committed: [true, false, false] });
    const second = chain.apply({ id: "2", records: [["k", "d"]], commits: [{ k: 2, l: 0 }] });
    expect(second).toEqual({ offsets: [2], committed: [true] });
    expect(chain.logs.committedOf(["k", "l"])).toEqual({ k: 2, l: 0 });
  });
});

/** Creates a store that drops some requests and some responses. */
function createUnreliableStore(random: () => number): KeyValue {
  const values = new Map<unknown, unknown>();
  const loses = (): boolean => random() < 0.2;
  return {
    async read(key, otherwise) {
      await nextTurn();
      if (loses()) throw new Error("no response");
      return values.get(key) ?? otherwise;
    },
    write: () => Promise.reject(new Error("not used")),
    async compareAndSet(key, _from, to) {
      await nextTurn();
      if (loses()) throw new Error("no response");
      const isFree = !values.has(key);
      if (isFree) values.set(key, to);
      if (loses()) throw new Error("no response");
      return isFree;
    },
  };
}

function createReplica(store: KeyValue, name: string): ChainReplica {
  return new ChainReplica({
    store,
    periodMs: 0,
    name,
    now: () => 0,
    after: (_, action) => setImmediate(action),
    sleep: nextTurn,
    isFailure: () => true,
  });
}

describe("ChainReplica", () => {
  it("writes each record exactly once and converges even if responses from the store are lost", async () => {
    for (let seed = 0; seed < runs(5, 20); seed++) {
      const store = createUnreliableStore(seededRandom(String(seed)));
      const replicas = ["n0", "n1", "n2"].map((name) => createReplica(store, name));
      const acknowledged = await Promise.all(
        Array.from({ length: 60 }, async (_, n) => {
          for (let wait = 0; wait < n; wait++) await nextTurn();
          return [await replicas[n % 3]!.send("k", n), n] as const;
        }),
      );
      await Promise.all(replicas.map((replica) => replica.upToDate()));
      const log = acknowledged.toSorted(([a], [b]) => a - b);
      expect(log.map(([offset]) => offset)).toEqual(Array.from({ length: 60 }, (_, n) => n));
      for (const { chain } of replicas)
        expect(chain.logs.poll(new Map([["k", 0]]))).toEqual({ k: log });
    }
  });

  it("a lagging replica catches up by reading blocks in parallel", async () => {
    let reads = 0;
    let inFlight = 0;
    let inFlightMax = 0;
    const store = createUnreliableStore(() => 1);
    const writer = createReplica(store, "n0");
    for (let n = 0; n < 500; n++) await writer.send("k", n);
    const read: KeyValue["read"] = async (...args) => {
      reads += 1;
      inFlightMax = Math.max(inFlightMax, ++inFlight);
      const value = await store.read(...args);
      inFlight -= 1;
      return value;
    };
    const reader = createReplica({ ...store, read }, "n1");
    await reader.upToDate();
    expect(reader.chain.length).toBe(500);
    expect(reads).toBeLessThan(600);
    expect(inFlightMax).toBe(READ_AHEAD_MAX);
    expect(await reader.commit({ k: 500 })).toBe(false);
    expect(await reader.commit({ k: 499 })).toBe(true);
    await writer.upToDate();
    expect(writer.chain.logs.committed("k")).toBe(499);
  });
});

const SCENARIOS: readonly (readonly [label: string, plan: Partial<Plan>])[] = [
  ["without faults", { rate: 500 }],
  [
    "under network faults and pauses",
    { ...BAD_LINKS, nemesis: { faults: ["partition", "one-way", "pause"], intervalMs: 500 } },
  ],
  ["when nodes are killed", { ...KILLS_AND_PAUSES, ...BAD_LINKS }],
];

describe("Kafka on lin-kv", () => {
  it.each(SCENARIOS)("passes the kafka workload %s", async (_, plan) => {
    for (const checkMode of ["compat", "strict"] as const)
      for (const seed of ["1", "2", "3", "4"]) {
        const given = {
          workload: "kafka",
          checkMode,
          seed,
          ...plan,
          ...NO_MESSAGE_FAULTS,
        } as const;
        const { outcome } = await trial("../../../apps/glomers/kafka/lin_kv", given);
        expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
        expect(outcome.valid).toBe(true);
      }
  });

  it("stores each batch of requests as a single block", async () => {
    expect(await messagesPerOperation("0")).toBeGreaterThan(3);
    expect(await messagesPerOperation("10")).toBeLessThan(1.5);
  });
});

async function messagesPerOperation(periodMs: string): Promise<number> {
  const { outcome } = await trial("../../../apps/glomers/kafka/lin_kv", {
    workload: "kafka",
    nodes: nodes(2),
    rate: 1000,
    concurrency: 4,
    args: ["--batch-interval", `${periodMs}ms`],
  });
  expect(outcome.valid).toBe(true);
  return outcome.net.servers.msgCount / outcome.stats.count;
}
