/**
 * Factories and random operations for every CRDT, for tests that cover all types.
 *
 * @module
 */
import type { Entries } from "../../crdt/types/entries.ts";
import { GCounter } from "../../crdt/types/g_counter.ts";
import { GSet } from "../../crdt/types/g_set.ts";
import { LwwMap } from "../../crdt/types/lww_map.ts";
import { LwwRegister } from "../../crdt/types/lww_register.ts";
import { PnCounter } from "../../crdt/types/pn_counter.ts";
import { TxnRegister } from "../../crdt/types/txn_register.ts";
import { type Random, randomBelow } from "../../lib/random.ts";

export interface AnyType {
  readonly name: string;
  /** Creates an empty replica and a function that applies a random operation to it. */
  make(node: string): { state: Entries; act: (random: Random, nowMs: number) => void };
}

const KEYS = ["a", "b", "c", "d", "e"];

function anyKey(random: Random): string {
  return KEYS[randomBelow(random, KEYS.length)]!;
}

function anyBytes(random: Random): Uint8Array {
  return Uint8Array.from({ length: randomBelow(random, 20) }, () => randomBelow(random, 256));
}

export const ANY_TYPE: readonly AnyType[] = [
  {
    name: "g_set",
    make() {
      const state = new GSet();
      return { state, act: (random) => state.add(`${anyKey(random)}${randomBelow(random, 50)}`) };
    },
  },
  {
    name: "lww_register",
    make(node) {
      const state = new LwwRegister(node);
      return { state, act: (random, nowMs) => state.set(anyBytes(random), nowMs) };
    },
  },
  {
    name: "lww_map",
    make(node) {
      const state = new LwwMap(node);
      return {
        state,
        act(random, nowMs) {
          if (random() < 0.3) state.delete(anyKey(random), nowMs);
          else state.set(anyKey(random), anyBytes(random), nowMs);
        },
      };
    },
  },
  {
    name: "g_counter",
    make(node) {
      const state = new GCounter(node);
      return { state, act: (random) => state.increment(1 + randomBelow(random, 9)) };
    },
  },
  {
    name: "pn_counter",
    make(node) {
      const state = new PnCounter(node);
      return { state, act: (random) => state.add(randomBelow(random, 19) - 9) };
    },
  },
  {
    name: "txn_register",
    make(node) {
      const state = new TxnRegister(node);
      return {
        state,
        act(random, nowMs) {
          const count = 1 + randomBelow(random, 3);
          const writes = Array.from({ length: count }, () => [anyKey(random), anyBytes(random)]);
          state.commit(new Map(writes as [string, Uint8Array][]), nowMs);
        },
      };
    },
  },
];
