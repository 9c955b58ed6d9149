/**
 * Operation generators shared by the workloads.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import type { Invocation, OperationGenerator } from "../workload.ts";

/** Generates operations of a single type. */
export type InvocationFactory = (random: Random) => Invocation;

/** Generates an endless, uniformly random mix of operation types. */
export function mixOf(kinds: readonly InvocationFactory[]): OperationGenerator {
  return { next: (_, random) => kinds[randomBelow(random, kinds.length)]!(random) };
}

/** Generates the same operation once per thread. */
export function oncePerThread(invocation: Invocation): OperationGenerator {
  const served = new Set<number>();
  return {
    next({ thread }) {
      if (served.has(thread)) return "done";
      served.add(thread);
      return invocation;
    },
  };
}

/** Generates operations with the values 0, 1, 2 and so on. */
export function withIncreasingValues(f: string): InvocationFactory {
  let next = 0;
  return () => ({ f, value: next++ });
}

/** Generates a regular (non-final) read. */
export const read: InvocationFactory = () => ({ f: "read", value: null });

/** The read performed after all faults have healed. */
export const FINAL_READ: Invocation = { f: "read", value: null, final: true };
