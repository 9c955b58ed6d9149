/**
 * Checks that a mesh counter never double-counts and eventually includes every acknowledged
 * increment. This must hold even while a restarted node compacts its old increments.
 *
 * @module
 */
import type { MeshCounter } from "../../../../robots/mesh/merged_map.ts";
import type { Invariant } from "./system.ts";

/** Tracks how many times a node has incremented the counter since it last started. */
export interface Counts {
  readonly made: number;
  readonly acknowledged: number;
}

interface CounterNode {
  readonly votes: MeshCounter;
  readonly counts: Counts;
}

export function countedOnce(): Invariant<CounterNode, unknown> {
  const allCounts = new Set<Counts>();
  /** Highest counter value read from each node instance. */
  const lastRead = new WeakMap<CounterNode, number>();
  const sum = (field: keyof Counts): number =>
    [...allCounts].reduce((total, counts) => total + counts[field], 0);
  const checkRange = (value: number, min: number, minLabel: string): string | undefined =>
    value >= min && value <= sum("made")
      ? undefined
      : `counter must be between ${min} (${minLabel}) and ${sum("made")}, got ${value}`;
  return {
    name: "counted_once",
    afterOperation({ node }) {
      allCounts.add(node.counts);
      const { value } = node.votes;
      const before = lastRead.get(node) ?? 0;
      lastRead.set(node, value);
      return checkRange(value, before, "previously read");
    },
    atEnd(nodes) {
      const found = nodes.map(({ node }) =>
        checkRange(node.votes.value, sum("acknowledged"), "acknowledged"),
      );
      return found.find((each) => each !== undefined);
    },
  };
}
