/**
 * Generates random partitions: the standard Jepsen shapes, plus one-way partitions.
 *
 * @module
 */
import { type Random, randomBelow, shuffle } from "../../../lib/random.ts";
import { describeRule } from "../../../lib/faults/describe.ts";
import type { PartitionRule } from "../../../lib/faults/plan.ts";
import { firstSideSize, isSeparated, type Shape } from "../../../lib/faults/shapes.ts";

/** A directed link on which all messages are dropped. */
export type BlockedLink = readonly [sender: string, receiver: string];

export interface NetworkPartition {
  readonly cuts: readonly BlockedLink[];
  /** Human-readable description of the partition type and the groups of nodes. */
  readonly what: string;
}

/** Partition types that split the cluster into two groups. */
const SPLITS: readonly Shape[] = ["isolate", "third", "halves"];

/**
 * Minimum cluster size for a ring of overlapping majorities. With two nodes, the only majority is
 * the whole cluster.
 */
const RING_MIN = 3;

/**
 * Picks a random partition type: one node isolated, a third of the nodes isolated, an even split,
 * or a ring of overlapping majorities.
 */
export function randomPartition(
  nodes: readonly string[],
  oneWay: boolean,
  random: Random,
): NetworkPartition {
  const order = shuffle([...nodes], random);
  const { length } = nodes;
  if (length < 2) return { cuts: [], what: "too few nodes to partition" };
  const shapes: readonly Shape[] =
    oneWay || length < RING_MIN ? SPLITS : [...SPLITS, "majorities-ring"];
  const shape = shapes[randomBelow(random, shapes.length)]!;
  const describe = (rule: PartitionRule): string => `${shape}: ${describeRule(rule)}`;
  if (shape === "majorities-ring") {
    const cuts = order.flatMap((receiver, to) =>
      order
        .filter((_, from) => isSeparated(shape, from, to, length))
        .map((sender): BlockedLink => [sender, receiver]),
    );
    return { cuts, what: describe({ kind: shape, robots: order }) };
  }
  const chosen = new Set(order.slice(0, firstSideSize(shape, length)));
  // Keep the original node order for readable output.
  const minority = nodes.filter((node) => chosen.has(node));
  const majority = nodes.filter((node) => !chosen.has(node));
  const inbound = pairs(majority, minority);
  const outbound = pairs(minority, majority);
  if (!oneWay)
    return {
      cuts: [...inbound, ...outbound],
      what: describe({ kind: "partition", groups: [minority] }),
    };
  return random() < 0.5
    ? { cuts: inbound, what: describe({ kind: "cut", from: majority, to: minority }) }
    : { cuts: outbound, what: describe({ kind: "cut", from: minority, to: majority }) };
}

function pairs(senders: readonly string[], receivers: readonly string[]): BlockedLink[] {
  return senders.flatMap((sender) => receivers.map((receiver): BlockedLink => [sender, receiver]));
}
