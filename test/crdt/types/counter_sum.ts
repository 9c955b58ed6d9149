/**
 * Convergence property shared by the counter CRDT tests.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Entries, encodeState, joinState } from "../../../crdt/types/entries.ts";

/**
 * Registers a test in which three replicas sync randomly and must converge to the sum of all
 * deltas.
 */
export function testCounterSum<C extends Entries & { readonly value: number }>(
  create: (node: string) => C,
  deltas: fc.Arbitrary<number>,
  add: (delta: number) => (counter: C) => void,
): void {
  test("counts each update once regardless of sync order and duplication", async () => {
    const steps = fc.array(
      fc.record({
        at: fc.nat(2),
        by: deltas,
        syncPeer: fc.option(fc.nat(2), { nil: undefined }),
      }),
    );
    await fc.assert(
      fc.property(steps, (list) => {
        const replicas = ["a", "b", "c"].map((node) => create(node));
        let sum = 0;
        for (const { at, by, syncPeer } of list) {
          const before = replicas[at]!.value;
          add(by)(replicas[at]!);
          expect(replicas[at]!.value).toBe(before + by);
          sum += by;
          if (syncPeer !== undefined) joinState(replicas[syncPeer]!, encodeState(replicas[at]!), 0);
        }
        for (const to of replicas) {
          for (const from of replicas) joinState(to, encodeState(from), 0);
          expect(to.value).toBe(sum);
        }
      }),
    );
  });
}
