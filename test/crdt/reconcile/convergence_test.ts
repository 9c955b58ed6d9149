/**
 * Tests that every data type converges to identical bytes under every strategy despite
 * message loss, duplication and reordering. Each seed selects the replica count, operations and
 * fault rates. Writes then stop while faults continue, and the replicas must converge within a
 * bounded number of rounds.
 */
import { describe, expect, test } from "vitest";
import { encodeState } from "../../../crdt/types/entries.ts";
import { stateDigest } from "../../support/crdt_laws.ts";
import { type Random, randomBelow, seededRandom, shuffle } from "../../../lib/random.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { strategyOf } from "../../../tools/reconciliation/strategy_of.ts";
import {
  type SyncSession,
  STRATEGY_NAMES,
  type StrategyName,
} from "../../../crdt/reconcile/strategy.ts";
import { ANY_TYPE, type AnyType } from "../../support/any_type.ts";
import { type Link, runExchange } from "../../support/sync_exchange.ts";
import { runs } from "../../support/runs.ts";

const SEED_COUNT = Number(process.env["HEARSAY_TEST_SEEDS"] ?? runs(4, 12));

/**
 * Limit on gossip rounds. It is high because, at 50% message loss, an exchange of 12 consecutive
 * messages succeeds only once in 4,096 attempts.
 */
const ROUNDS_MAX = 5000;

const LIMITS = { messageBytesMax: 512, burstMessagesMax: 4 };

class World {
  readonly replicas: { state: Reconcilable; act: (random: Random, nowMs: number) => void }[];
  readonly random: Random;
  readonly #link: Link;
  readonly #sessions: SyncSession[][];
  #nowMs = 1_000_000;
  readonly refusals: string[] = [];
  largestBytes = 0;

  constructor(type: AnyType, strategy: StrategyName, seed: number) {
    this.random = seededRandom(`${type.name} ${strategy} ${seed}`);
    const count = 2 + randomBelow(this.random, 4);
    this.replicas = Array.from({ length: count }, (_, i) => {
      const { state, act } = type.make(`n${i}`);
      return { state: new Reconcilable(state), act };
    });
    this.#link = {
      random: this.random,
      loss: this.random() * 0.5,
      duplicate: this.random() * 0.5,
      reorder: this.random() * 0.5,
    };
    this.#sessions = this.replicas.map(({ state }) =>
      this.replicas.map(() => strategyOf(strategy).createSession(state, LIMITS)),
    );
  }

  get bytes(): string[] {
    return this.replicas.map(({ state }) =>
      Buffer.from(encodeState(state.entries)).toString("hex"),
    );
  }

  /** Applies a few random operations to each replica, with clock skew. */
  write(): void {
    this.#nowMs += randomBelow(this.random, 50);
    for (const { act } of this.replicas) {
      for (let times = randomBelow(this.random, 12); times > 0; times--) {
        act(this.random, this.#nowMs + randomBelow(this.random, 20_000) - 10_000);
      }
    }
  }

  /** Syncs each replica with a random peer. */
  gossip(): void {
    const order = shuffle([...this.replicas.keys()], this.random);
    for (const a of order) {
      const b = (a + 1 + randomBelow(this.random, this.replicas.length - 1)) % this.replicas.length;
      const stats = runExchange(
        this.#sessions[a]![b]!,
        this.#sessions[b]![a]!,
        this.#link,
        this.#nowMs,
      );
      this.largestBytes = Math.max(this.largestBytes, stats.largestBytes);
      this.refusals.push(...stats.refusals);
    }
  }
}

for (const type of ANY_TYPE) {
  describe(`replicated ${type.name}`, () => {
    test.each(STRATEGY_NAMES)("converges with %s", (strategy) => {
      for (let seed = 1; seed <= SEED_COUNT; seed++) {
        const world = new World(type, strategy, seed);
        for (let round = 0; round < 6; round++) {
          world.write();
          if (world.random() < 0.7) world.gossip();
        }
        let rounds = 0;
        while (new Set(world.bytes).size > 1 && rounds < ROUNDS_MAX) {
          world.gossip();
          rounds += 1;
        }
        expect(new Set(world.bytes).size, `seed ${seed}, ${rounds} rounds`).toBe(1);
        const digests = world.replicas.map(({ state }) => stateDigest(state.entries));
        expect(new Set(digests).size).toBe(1);
        expect(world.largestBytes).toBeLessThanOrEqual(LIMITS.messageBytesMax);
        // Network faults must never cause a correct peer's message to be refused.
        expect(world.refusals, `seed ${seed}`).toEqual([]);
      }
    });
  });
}
