/**
 * A replicated counter for the simulator (docs/simulator/systems.md). Each node counts its own
 * additions and gossips all counts to its peers. Unless a node persists its count before replying,
 * a crash can lose additions.
 *
 * @module
 */
import type { Invariant, System, SystemNode } from "hearsay/simulation";

/** Number of additions by node ID. */
type Counts = Readonly<Record<string, number>>;

interface Counter extends SystemNode<Counts, "add"> {
  readonly counts: ReadonlyMap<string, number>;
}

const GOSSIP_MS = 100;

export function counterSystem(persists: boolean): System<Counts, "add", Counter> {
  return {
    create({ id, ids, disk, after, send }) {
      const counts = new Map(ids.map((node) => [node, 0]));
      const [own = "0"] = disk.texts("own");
      counts.set(id, Number(own));
      const gossip = (): void => {
        for (const peer of ids) send(peer, Object.fromEntries(counts));
        after(GOSSIP_MS, gossip);
      };
      gossip();
      return {
        counts,
        receive(remote) {
          for (const [node, count] of Object.entries(remote))
            counts.set(node, Math.max(count, counts.get(node)!));
        },
        operate() {
          counts.set(id, counts.get(id)! + 1);
          if (persists) disk.write("own", [String(counts.get(id))]);
          return counts.get(id);
        },
      };
    },
    operation: () => "add",
    invariants: () => [everyAdditionCounts()],
    converged: (nodes) => {
      const [first, ...others] = nodes.map(({ counts }) => JSON.stringify([...counts]));
      return others.every((each) => each === first);
    },
  };
}

function everyAdditionCounts(): Invariant<Counter, "add"> {
  let added = 0;
  return {
    name: "every_addition_counts",
    afterOperation: () => void (added += 1),
    atEnd: ([first]) => {
      const value = [...first!.node.counts.values()].reduce((sum, count) => sum + count, 0);
      if (value === added) return undefined;
      return `value must be ${added} (the number of additions), got ${value}`;
    },
  };
}

/** The default export is deliberately buggy; `counterSystem(true)` is correct. */
export default counterSystem(false);
