/**
 * Tests that each acknowledged addition counts exactly once despite lost, late or duplicated store
 * requests and node restarts.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { SeqKv } from "../../../workbench/maelstrom/services/seq_kv.ts";
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import { LocalCount, parseStoredCount } from "../../../apps/glomers/local_count.ts";
import { SharedReads } from "../../../apps/glomers/shared_reads.ts";
import { keyValue } from "../../../workbench/node/key_value.ts";
import type { Body } from "../../../workbench/node/message.ts";
import { RpcError } from "../../../workbench/node/message.ts";
import type { Content, KeyValue } from "../../../workbench/node/node.ts";
import { nextTurn } from "../../workbench/node/fixture.ts";

const KEY = "count";

/** Simulates a `seq-kv` store that is accessed over an unreliable network. */
class World {
  readonly #service = new SeqKv();
  readonly #random: Random;
  /** Probability that a request is delayed or duplicated, or its response is lost. */
  readonly #faultRate: number;
  #generation = 0;
  #tokens = 0;

  constructor(seed: number, faultRate: number) {
    this.#random = seededRandom(String(seed));
    this.#faultRate = faultRate;
  }

  /** Restarts the node. The old instance sends nothing more, but its requests remain in flight. */
  newGeneration(): LocalCount {
    const generation = (this.#generation += 1);
    const store = keyValue((content) =>
      generation === this.#generation ? this.#request(content) : new Promise(() => {}),
    );
    return createCounter(store, () => `token ${this.#tokens++}`, this.#random);
  }

  /** Returns the counter value currently stored in seq-kv. */
  sum(): number {
    this.#apply({ type: "write", key: "now", value: this.#tokens++ });
    return parseStoredCount(this.#apply({ type: "read", key: KEY }).value)?.[0] ?? 0;
  }

  #apply(content: Content): Body {
    const message = { src: "n1", dest: "seq-kv", body: { ...content, msg_id: 1 } };
    return this.#service.handle(message, this.#random);
  }

  async #request(content: Content): Promise<Body> {
    if (this.#shouldFail()) void this.#later(30).then(() => this.#apply(content));
    const isLate = this.#shouldFail();
    if (isLate) void this.#later(60).then(() => this.#apply(content));
    await this.#later(5);
    const response = isLate ? undefined : this.#apply(content);
    await this.#later(5);
    if (response === undefined || this.#shouldFail()) throw new RpcError("timeout");
    if (response.type === "error") throw new RpcError(response["code"] as number);
    return response;
  }

  #shouldFail(): boolean {
    return this.#random() < this.#faultRate;
  }

  async #later(turnsMax: number): Promise<void> {
    for (let left = randomBelow(this.#random, turnsMax); left > 0; left--) await nextTurn();
  }
}

function createCounter(store: KeyValue, token: () => string, random: Random): LocalCount {
  return new LocalCount({
    store,
    key: KEY,
    token,
    refresh: () => store.write("fresh", token()),
    async sleep() {
      for (let left = randomBelow(random, 20); left > 0; left--) await nextTurn();
    },
  });
}

/**
 * Increments the counter `count` times and returns how many increments were acknowledged. If
 * `isKilled` is set, it returns early to simulate a crash.
 */
async function addMany(counter: LocalCount, count: number, isKilled: boolean): Promise<number> {
  let acknowledged = 0;
  const all = Array.from({ length: count }, async () => {
    const added = counter.add(1);
    if (added === false) return;
    await added;
    acknowledged += 1;
  });
  if (!isKilled) await Promise.all(all);
  else for (let left = 40; left > 0; left--) await nextTurn();
  return acknowledged;
}

describe("LocalCount", () => {
  it("counts each acknowledged addition once despite restarts and network faults", async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.constantFrom(0, 0.2, 0.5), async (seed, faultRate) => {
        const world = new World(seed, faultRate);
        let acknowledged = 0;
        let requested = 0;
        for (const isKilled of [true, true, true, false]) {
          const counter = world.newGeneration();
          void counter.start();
          requested += 7;
          acknowledged += await addMany(counter, 7, isKilled);
          if (isKilled) continue;
          // Wait for the delayed requests to arrive. They must have no effect.
          for (let left = 100; left > 0; left--) await nextTurn();
          expect(world.sum()).toBe(counter.sum);
        }
        expect(world.sum()).toBeGreaterThanOrEqual(acknowledged);
        expect(world.sum()).toBeLessThanOrEqual(requested);
      }),
      { numRuns: 40 },
    );
  });

  it("stores the exact sum despite an unreliable network if the node never restarts", async () => {
    for (let seed = 0; seed < 15; seed++) {
      const world = new World(seed, 0.4);
      const counter = world.newGeneration();
      const rounds = [3, 1, 4];
      for (const count of rounds) await addMany(counter, count, false);
      expect({ seed, sum: world.sum() }).toEqual({ seed, sum: 8 });
    }
  });

  it("recovers the stored sum after a restart", async () => {
    const world = new World(1, 0);
    await addMany(world.newGeneration(), 3, false);
    const next = world.newGeneration();
    expect(next.sum).toBeUndefined();
    await next.start();
    expect(next.sum).toBe(3);
  });

  it("batches additions that arrive during a write", async () => {
    const world = new World(1, 0);
    let tokens = 0;
    const store = keyValue(async (content) => {
      await nextTurn();
      if (content.type === "read") throw new RpcError("key-does-not-exist");
      return { type: "cas_ok" };
    });
    const counter = createCounter(
      store,
      () => String(tokens++),
      () => 0,
    );
    await counter.start();
    const before = tokens;
    await addMany(counter, 50, false);
    // Expect two writes to the store: one for the first addition, and one batch for the other 49.
    expect(tokens - before).toBe(2);
    expect(counter.sum).toBe(50);
    expect(world.sum()).toBe(0);
  });

  it("add() returns false when 10,000 additions are already pending", () => {
    const never = keyValue(() => new Promise(() => {}));
    const counter = createCounter(
      never,
      () => "",
      () => 0,
    );
    for (let n = 0; n < 10_000; n++) expect(counter.add(1)).not.toBe(false);
    expect(counter.add(1)).toBe(false);
  });
});

describe("SharedReads", () => {
  it("calls made while a read is in flight share a single follow-up read", async () => {
    let started = 0;
    const reads = new SharedReads(async () => {
      started += 1;
      const nth = started;
      await nextTurn();
      return nth;
    });
    const first = reads.get();
    await Promise.resolve();
    await Promise.resolve();
    const later = [reads.get(), reads.get(), reads.get()];
    expect(await Promise.all([first, ...later])).toEqual([1, 2, 2, 2]);
    expect(await reads.get()).toBe(3);
  });

  it("reports a failed read only to the callers that were waiting for it", async () => {
    let started = 0;
    const reads = new SharedReads(async () => {
      started += 1;
      const nth = started;
      await nextTurn();
      if (nth === 1) throw new RpcError("timeout");
      return nth;
    });
    const first = reads.get();
    await Promise.resolve();
    await Promise.resolve();
    const second = reads.get();
    await expect(first).rejects.toThrow(RpcError);
    expect(await second).toBe(2);
  });
});
