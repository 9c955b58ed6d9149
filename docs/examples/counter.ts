/**
 * A counter that all nodes share, as a system of the simulated world (docs/systems.md). Each node
 * counts its own additions and sends its counts to the others. Unless it writes them to its disk
 * before it answers, additions are lost when it dies.
 *
 * @module
 */
import type { Invariant, System, SystemNode } from "hearsay/simulation";

/** By node. */
type Counts = Readonly<Record<string, number>>;

interface Counter extends SystemNode<Counts, "add"> {
  readonly counts: ReadonlyMap<string, number>;
}

const GOSSIP_MS = 100;

export function counterSystem(writesDown: boolean): System<Counts, "add", Counter> {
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
        receive(theirs) {
          for (const [node, count] of Object.entries(theirs))
            counts.set(node, Math.max(count, counts.get(node)!));
        },
        operate() {
          counts.set(id, counts.get(id)! + 1);
          if (writesDown) disk.write("own", [String(counts.get(id))]);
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
    operated: () => void (added += 1),
    ended: ([first]) => {
      const value = [...first!.node.counts.values()].reduce((sum, count) => sum + count, 0);
      if (value === added) return undefined;
      return `the value must be ${added}, one for each addition: it is ${value}`;
    },
  };
}

/** With the bug; `counterSystem(true)` is correct. */
export default counterSystem(false);
