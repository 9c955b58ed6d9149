/**
 * The invariant of a mesh that a counter never counts anything twice, and misses nothing once all have come
 * together: neither when nodes begin again, nor while they take over what earlier lives have counted.
 *
 * @module
 */
import type { MeshCounter } from "../../../../robots/mesh/merged_map.ts";
import type { Invariant } from "./system.ts";

/** How often a node was asked to count in one life. */
export interface Counts {
  readonly made: number;
  readonly acknowledged: number;
}

interface Counting {
  readonly votes: MeshCounter;
  readonly counts: Counts;
}

export function countedOnce(): Invariant<Counting, unknown> {
  const generations = new Set<Counts>();
  /** The highest value that each life has shown. */
  const shown = new WeakMap<Counting, number>();
  const sum = (what: keyof Counts): number =>
    [...generations].reduce((total, counts) => total + counts[what], 0);
  const wrong = (value: number, least: number, of: string): string | undefined =>
    value >= least && value <= sum("made")
      ? undefined
      : `a counter must show ${of} ${least} to ${sum("made")}: it shows ${value}`;
  return {
    name: "counted_once",
    operated({ node }) {
      generations.add(node.counts);
      const { value } = node.votes;
      const before = shown.get(node) ?? 0;
      shown.set(node, value);
      return wrong(value, before, "what it has shown, so");
    },
    ended(nodes) {
      const found = nodes.map(({ node }) =>
        wrong(node.votes.value, sum("acknowledged"), "all that was acknowledged, so"),
      );
      return found.find((each) => each !== undefined);
    },
  };
}
